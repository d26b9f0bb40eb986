#include "search/neighbours.hpp"

#include <algorithm>
#include <bit>
#include <cfloat>
#include <cstring>
#include <functional>
#include <map>
#include <utility>

#include "search/best.hpp"
#include "search/vectors.hpp"

namespace holdfast::search {
namespace {

// Reading a block of codes takes about as long as measuring this many distances.
constexpr std::uint32_t kDistancesPerBlock = 2;
// Preparing the bounds takes about as long as measuring this many distances.
constexpr std::size_t kDistancesPerQuery = 256;
// If a larger share of the candidates is wanted, codes can exclude too few.
constexpr std::uint64_t kCandidatesPerNeighbourMin = 16;

// Returns a bit for each of kCodesInBlock bounds, which is set if the bound is at most `limit`.
std::uint32_t bits_of_those_within(const float* bounds, float limit) {
  using Bits = std::uint32_t __attribute__((vector_size(sizeof(Quad))));
  Bits bits{};
#pragma GCC unroll 8
  for (std::size_t i = 0; i < kCodesInBlock; i += 4) {
    Quad four;
    std::memcpy(&four, bounds + i, sizeof(four));
    bits |= std::bit_cast<Bits>(four <= limit) & (Bits{1, 2, 4, 8} << i);
  }
  return (bits[0] | bits[1]) | (bits[2] | bits[3]);
}

}  // namespace

Neighbours::Neighbours(const Corpus& corpus, const Scope& scope, const NearVector& near,
                       const Hits* within, Budget& budget)
    : corpus_(corpus),
      scope_(scope),
      near_(near),
      within_(within),
      budget_(budget),
      vectors_(corpus.field(near.field).vectors()) {}

// Returns nothing if a filter leaves only a few candidates in most blocks. Codes could save little
// then, and would cost much for data whose bounds exclude few vectors.
std::vector<Neighbours::Group> Neighbours::groups_with_codes() const {
  const auto count = static_cast<std::uint32_t>(candidate_count());
  if (vectors_.space() == nullptr || count < kDistancesPerQuery) return {};
  budget_.spend((within_ ? count : count / kCodesInBlock) * price::kStep);
  std::vector<Group> groups;
  groups.reserve(std::min(count / kDistancesPerBlock, corpus_.end() / DocumentId{kCodesInBlock}) +
                 1);
  std::size_t saved = 0;
  for (std::uint32_t begin = 0, end = 0; begin < count; begin = end) {
    const DocumentId number = candidate(begin).id / kCodesInBlock;
    end = within_ ? begin + 1 : std::min(begin + DocumentId{kCodesInBlock}, count);
    while (end < count && candidate(end).id / kCodesInBlock == number) ++end;
    const CodeBlock* block = end - begin > kDistancesPerBlock ? vectors_.block(number) : nullptr;
    if (block == nullptr) continue;
    groups.push_back({block, begin, end});
    saved += end - begin - kDistancesPerBlock;
  }
  if (saved < std::max<std::size_t>(kDistancesPerQuery, within_ ? count / 4 * 3 : 0))
    groups.clear();
  return groups;
}

void Neighbours::compute_bounds() {
  const std::vector<Group> groups = groups_with_codes();
  if (groups.empty()) return;
  const VectorSpace* space = vectors_.space();
  budget_.spend(groups.size() * (price::kValue + groups[0].block->bytes() / 8));
  const std::optional<Point> query = space->point_of(near_.vector);
  if (!query) return;
  bounds_.reserve(candidate_count() + kCodesInBlock);
  bounds_.assign(candidate_count(), -HUGE_VALF);
  bounds_.resize(bounds_.size() + kCodesInBlock, HUGE_VALF);  // pads the last block
  std::map<const Point*, DistanceBounds> by_centre;
  auto entry = by_centre.end();
  for (std::size_t i = 0; i < groups.size(); ++i) {
    const auto ahead = [&](std::size_t steps) {
      return groups[std::min(i + steps, groups.size() - 1)].block;
    };
    __builtin_prefetch(ahead(4));
    const auto& [block, begin, end] = groups[i];
    const Point* centre = block->centre();
    if (entry == by_centre.end() || entry->first != centre) {
      if (!by_centre.contains(centre)) budget_.spend(8 * query->size() * price::kStep);
      entry = by_centre.try_emplace(centre, *query, *centre, space->metric()).first;
    }
    const CodeBlock::Floats bounds = entry->second.of(*block, *ahead(2));
    if (end - begin == kCodesInBlock) {
      std::memcpy(&bounds_[begin], bounds.data(), sizeof(bounds));
      continue;
    }
    for (std::size_t at = begin; at < end; ++at)
      bounds_[at] = bounds[candidate(at).id % kCodesInBlock];
  }
}

// Calls visit(i) for each visible candidate whose bound is at most `limit`, which visit() may
// lower.
template <class Visit>
void Neighbours::for_each_within(const float& limit, const Visit& visit) const {
  const bool are_all_visible =
      within_ != nullptr || (corpus_.hides_none(scope_) && corpus_.erased().size() == 0);
  for (std::size_t first = 0; first < candidate_count(); first += kCodesInBlock) {
    for (auto bits = bits_of_those_within(&bounds_[first], limit); bits != 0; bits &= bits - 1) {
      const std::size_t i = first + std::countr_zero(bits);
      if (are_all_visible || corpus_.is_visible(static_cast<DocumentId>(i), scope_)) visit(i);
    }
  }
}

// Returns the candidates with the lowest bounds, and excludes them from measure_up_to().
Hits Neighbours::take_most_promising(std::uint64_t count) {
  Best<std::pair<float, std::size_t>, std::less<>> lowest(count, {}, budget_);
  float limit = FLT_MAX;
  for_each_within(limit, [&](std::size_t i) {
    if (bounds_[i] == -HUGE_VALF) return;
    lowest.offer({bounds_[i], i});
    if (const auto* last = lowest.last_if_full()) limit = last->first;
  });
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
    for_each_within(static_cast<float>(std::min<double>(limit, FLT_MAX)),
                    [&](std::size_t i) { hits.push_back(candidate(i)); });
  }
  measure(hits, visit);
}

// Calls visit(hit, distance) for each hit that has a vector.
template <class Visit>
void Neighbours::measure(const Hits& hits, const Visit& visit) {
  constexpr std::size_t kLookahead = 24;
  const std::string_view query = near_.vector;
  budget_.spend((hits.size() + 1) * distance_work(query));
  const Distances distances(corpus_.definition().fields[near_.field].vector, query, budget_);
  const std::size_t ahead = 1 + 4096 / (query.size() + 256);
  for (std::size_t i = 0; i < hits.size(); ++i) {
    if (i + kLookahead < hits.size()) vectors_.prefetch(hits[i + kLookahead].id);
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
  if (!bounds_.empty()) measure(take_most_promising(4 * count + 64), offer);
  const Neighbour* last = best.last_if_full();
  measure_up_to(last != nullptr ? last->first : HUGE_VAL, offer);
  Hits hits;
  for (const Neighbour& neighbour : best.take_sorted()) hits.push_back(neighbour.second);
  return in_order(std::move(hits), nullptr, budget_);
}

}  // namespace holdfast::search
