#include "search/neighbours.hpp"

#include <algorithm>
#include <cfloat>
#include <functional>
#include <map>
#include <utility>

#include "search/best.hpp"
#include "search/vectors.hpp"

namespace holdfast::search {
namespace {

// Codes are used only where they can save clearly more than they cost. That takes this many
// candidates in a block, this many such blocks, and this many candidates for each wanted neighbour.
constexpr std::uint32_t kCandidatesInBlockMin = 3;
constexpr std::size_t kGroupsMin = 16;
constexpr std::uint64_t kCandidatesPerNeighbourMin = 16;

}  // namespace

Neighbours::Neighbours(const Corpus& corpus, const Scope& scope, const NearVector& near,
                       const Hits* within, Budget& budget)
    : corpus_(corpus),
      scope_(scope),
      near_(near),
      within_(within),
      budget_(budget),
      vectors_(corpus.field(near.field).vectors()) {}

std::vector<Neighbours::Group> Neighbours::groups_with_codes() const {
  const auto count = static_cast<std::uint32_t>(candidate_count());
  std::vector<Group> groups;
  budget_.spend((within_ ? count : count / kCodesInBlock) * price::kStep);
  for (std::uint32_t begin = 0, end = 0; begin < count; begin = end) {
    const DocumentId number = candidate(begin).id / kCodesInBlock;
    end = within_ ? begin + 1 : std::min(begin + DocumentId{kCodesInBlock}, count);
    while (end < count && candidate(end).id / kCodesInBlock == number) ++end;
    if (end - begin < kCandidatesInBlockMin) continue;
    if (const CodeBlock* block = vectors_.block(number)) groups.push_back({block, begin, end});
  }
  return groups;
}

void Neighbours::compute_bounds() {
  const VectorSpace* space = vectors_.space();
  const std::vector<Group> groups = space ? groups_with_codes() : std::vector<Group>();
  if (groups.size() < kGroupsMin) return;
  budget_.spend(groups.size() * (price::kValue + groups[0].block->bytes() / 8));
  const std::optional<Point> query = space->point_of(near_.vector);
  if (!query) return;
  bounds_.assign(candidate_count(), -HUGE_VALF);
  std::map<const Point*, DistanceBounds> by_centre;
  for (std::size_t i = 0; i < groups.size(); ++i) {
    const auto ahead = [&](std::size_t steps) {
      return groups[std::min(i + steps, groups.size() - 1)].block;
    };
    __builtin_prefetch(ahead(4));
    const auto& [block, begin, end] = groups[i];
    const Point* centre = block->centre();
    const auto [entry, is_new] = by_centre.try_emplace(centre, *query, *centre, space->metric());
    if (is_new) budget_.spend(8 * query->size() * price::kStep);
    const CodeBlock::Floats bounds = entry->second.of(*block, *ahead(2));
    if (end - begin == kCodesInBlock) {
      std::ranges::copy(bounds, &bounds_[begin]);
      continue;
    }
    for (std::size_t at = begin; at < end; ++at)
      bounds_[at] = bounds[candidate(at).id % kCodesInBlock];
  }
}

// Returns the candidates with the lowest bounds, and excludes them from measure_up_to().
Hits Neighbours::take_most_promising(std::uint64_t count) {
  Best<std::pair<float, std::size_t>, std::less<>> lowest(count, {}, budget_);
  float limit = HUGE_VALF;
  for (std::size_t i = 0; i < bounds_.size(); ++i) {
    if (bounds_[i] >= limit || bounds_[i] == -HUGE_VALF || !is_visible(i)) continue;
    lowest.offer({bounds_[i], i});
    if (const auto* last = lowest.last_if_full()) limit = last->first;
  }
  Hits hits;
  for (const auto& [bound, i] : lowest.take_sorted()) {
    hits.push_back(candidate(i));
    bounds_[i] = HUGE_VALF;
  }
  return hits;
}

template <class Visit>
void Neighbours::measure_up_to(double limit, const Visit& visit) {
  if (bounds_.empty() && within_ != nullptr) return measure(*within_, visit);
  Hits hits;
  if (bounds_.empty()) {
    hits = corpus_.all(scope_, budget_);
  } else {
    const auto highest = static_cast<float>(std::min<double>(limit, FLT_MAX));
    for (std::size_t i = 0; i < bounds_.size(); ++i) {
      if (bounds_[i] <= highest && is_visible(i)) hits.push_back(candidate(i));
    }
  }
  measure(hits, visit);
}

// Calls visit(hit, distance) for each hit that has a vector.
template <class Visit>
void Neighbours::measure(const Hits& hits, const Visit& visit) {
  const std::string_view query = near_.vector;
  budget_.spend((hits.size() + 1) * distance_work(query));
  const Distances distances(corpus_.definition().fields[near_.field].vector, query, budget_);
  const std::size_t ahead = 1 + 4096 / (query.size() + 256);
  for (std::size_t i = 0; i < hits.size(); ++i) {
    const std::string_view vectors = vectors_[hits[i].id];
    if (vectors.empty()) continue;
    if (vectors.size() > query.size())
      budget_.spend(vectors.size() / query.size() * distance_work(query));
    visit(hits[i], distances.to(vectors, vectors_[hits[std::min(i + ahead, hits.size() - 1)].id]));
  }
}

Hits Neighbours::in_radius() {
  compute_bounds();
  Hits hits;
  measure_up_to(near_.radius, [&](const Hit& hit, double distance) {
    if (distance <= near_.radius) hits.push_back(hit);
  });
  return hits;
}

// First measures the candidates with the lowest bounds. The last of the `count` nearest among them
// gives a limit, and the bounds of most other candidates are above it.
Hits Neighbours::nearest(std::uint64_t count) {
  using Neighbour = std::pair<double, Hit>;
  const auto is_nearer = [&](const Neighbour& a, const Neighbour& b) {
    return a.first != b.first ? a.first < b.first
                              : corpus_.key(a.second.id) < corpus_.key(b.second.id);
  };
  Best<Neighbour, decltype(is_nearer)> best(count, is_nearer, budget_);
  const auto offer = [&](const Hit& hit, double distance) { best.offer({distance, hit}); };
  if (count > 0 && count < candidate_count() / kCandidatesPerNeighbourMin) compute_bounds();
  if (!bounds_.empty()) measure(take_most_promising(2 * count + 32), offer);
  const Neighbour* last = best.last_if_full();
  measure_up_to(last != nullptr ? last->first : HUGE_VAL, offer);
  Hits hits;
  for (const Neighbour& neighbour : best.take_sorted()) hits.push_back(neighbour.second);
  return in_order(std::move(hits), nullptr, budget_);
}

}  // namespace holdfast::search
