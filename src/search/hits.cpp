#include "search/hits.hpp"

#include <algorithm>
#include <span>

namespace holdfast::search {
namespace {

// Looks up ids in Hits by galloping search. REQUIRES: find() is called with ascending ids.
class HitFinder {
 public:
  explicit HitFinder(const Hits& hits) : rest_(hits) {}

  const Hit* find(DocumentId id) {
    std::size_t end = 1;
    while (end < rest_.size() && rest_[end - 1].id < id) end *= 2;
    const auto head = rest_.first(std::min(end, rest_.size()));
    rest_ = rest_.subspan(std::ranges::lower_bound(head, id, {}, &Hit::id) - head.begin());
    return !rest_.empty() && rest_.front().id == id ? &rest_.front() : nullptr;
  }

 private:
  std::span<const Hit> rest_;
};

}  // namespace

Hits in_order(Hits hits, const Hits* within, Budget& budget) {
  budget.spend(hits.size() * price::kStep);
  if (!std::ranges::is_sorted(hits, {}, &Hit::id)) {
    budget.spend_on_sorting(hits.size(), price::kStep);
    // The sort is stable, so that all nodes add a document's scores in the same order, and thus get
    // the same floating-point sum.
    std::ranges::stable_sort(hits, {}, &Hit::id);
  }
  std::size_t size = 0;
  for (const Hit hit : hits) {
    if (size > 0 && hits[size - 1].id == hit.id) {
      hits[size - 1].score += hit.score;
    } else {
      hits[size++] = hit;
    }
  }
  hits.resize(size);
  if (within == nullptr) return hits;
  HitFinder finder(*within);
  std::erase_if(hits, [&](const Hit& hit) { return finder.find(hit.id) == nullptr; });
  return hits;
}

void add_scores(Hits& hits, const Hits& other, Budget& budget) {
  budget.spend(hits.size() * price::kStep);
  HitFinder finder(other);
  for (Hit& hit : hits) {
    if (const Hit* same = finder.find(hit.id)) hit.score += same->score;
  }
}

void round_scores(Hits& hits) {
  for (Hit& hit : hits) hit.score = static_cast<float>(std::min(hit.score, 1e38));
}

void remove_hits(Hits& hits, const Hits& unwanted, Budget& budget) {
  budget.spend(hits.size() * price::kStep);
  HitFinder finder(unwanted);
  std::erase_if(hits, [&](const Hit& hit) { return finder.find(hit.id) != nullptr; });
}

}  // namespace holdfast::search
