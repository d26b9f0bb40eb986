#include "frontend/shared/index_pace.hpp"

#include <algorithm>
#include <ranges>

namespace holdfast::frontend {

namespace {

// These are fractions of the limit for the backlog.
constexpr std::uint64_t kFirstWindowDivisor = 8;
constexpr std::uint64_t kNewScriptDivisor = 32;  // what such a script takes of the window

}  // namespace

IndexPace::Lane& IndexPace::lane_of(const kv::Indexer& indexer, const kv::IndexPlace& place) {
  const auto [placed, is_new] = lanes_.try_emplace(Place(place.database, place.prefix));
  if (is_new) placed->second.window = indexer.backlog_work_max() / kFirstWindowDivisor + 1;
  return placed->second;
}

bool IndexPace::has_room(const kv::Indexer& indexer, const Lane& lane) const {
  if (is_cut_off_ || lane.charges.empty()) return true;
  const std::uint64_t limit = indexer.backlog_work_max();
  if (lane.window_work >= lane.window || lane.backlog_work > 2 * limit) return false;
  const std::uint64_t reserved = std::min(lane.window, limit / (4 * (lanes_.size() + 1)));
  return lane.work < reserved || std::max(work_, unapplied_work_ + indexer.backlog_work()) < limit;
}

bool IndexPace::admits(const kv::Indexer& indexer, std::uint64_t client,
                       const kv::IndexDemand& demand) {
  if (!demand.place) return true;
  Lane& lane = lane_of(indexer, *demand.place);
  if (chosen_ == client) {
    chosen_.reset();
    return true;
  }
  // An index reads a document once per batch. So a further change to a charged document is admitted
  // even if such documents fill the limit.
  const auto is_charged = [&](const auto& document) { return lane.ids.contains(document.id); };
  const bool repeats = !demand.documents.empty() &&
                       std::ranges::all_of(demand.documents, is_charged) &&
                       lane.work - lane.document_work < indexer.backlog_work_max();
  if (lane.writers.empty() && (repeats || has_room(indexer, lane))) return true;
  if (waiting_.insert(client).second) lane.writers.push_back(client);
  return false;
}

void IndexPace::charge(const kv::Indexer& indexer, const kv::IndexDemand& demand) {
  outside_bytes_ += demand.outside_bytes;
  if (!demand.place) return;
  Lane& lane = lane_of(indexer, *demand.place);
  if (lane.charges.empty() || lane.charges.back().last_write) lane.charges.emplace_back();
  Charge& charge = lane.charges.back();
  std::uint64_t document_work = 0;
  for (const auto& document : demand.documents) {
    if (!lane.ids.insert(document.id).second) continue;
    charge.ids.push_back(document.id);
    document_work += document.work;
  }
  std::uint64_t work = demand.work + document_work;
  // The value may come from writes that were not applied yet when its size was looked up.
  if (demand.moves_value) work += kv::work_of_bytes(std::exchange(outside_bytes_, 0));
  const std::uint64_t window_work =
      work + demand.new_scripts * (indexer.backlog_work_max() / kNewScriptDivisor);
  charge.window_work += window_work;
  lane.window_work += window_work;
  charge.document_work += document_work;
  lane.document_work += document_work;
  for (std::uint64_t* sum : {&charge.work, &lane.work, &work_, &unapplied_work_}) *sum += work;
  has_new_charges_ = true;
}

void IndexPace::settle(const kv::Indexer& indexer, const WriteProgress& progress) {
  is_cut_off_ = progress.is_cut_off;
  has_new_charges_ = false;
  if (progress.finished == progress.submitted) outside_bytes_ = 0;
  for (auto& [place, lane] : lanes_) settle(indexer, progress, {place.first, place.second}, lane);
  std::erase_if(lanes_, [](const auto& placed) {
    return placed.second.charges.empty() && placed.second.writers.empty();
  });
}

void IndexPace::settle(const kv::Indexer& indexer, const WriteProgress& progress,
                       const kv::IndexPlace& place, Lane& lane) {
  std::uint64_t applied_work = 0;
  for (Charge& charge : lane.charges) {
    if (!charge.last_write) charge.last_write = progress.submitted;
    if (charge.applied_at || *charge.last_write > progress.finished) continue;
    charge.applied_at = indexer.turn();
    unapplied_work_ -= charge.work;
    applied_work += charge.window_work;
  }
  lane.window_work -= applied_work;
  lane.backlog_work = indexer.backlog_work(place);
  if (applied_work > 0) adapt_window(lane, applied_work, indexer.backlog_work_max());
  for (; !lane.charges.empty(); lane.charges.pop_front()) {
    const Charge& oldest = lane.charges.front();
    if (!oldest.applied_at || !indexer.have_read(place, *oldest.applied_at)) return;
    for (const std::uint64_t id : oldest.ids) lane.ids.erase(id);
    lane.document_work -= oldest.document_work;
    lane.work -= oldest.work;
    work_ -= oldest.work;
  }
}

// The window doubles with each round trip while writers wait and the backlog stays short.
void IndexPace::adapt_window(Lane& lane, std::uint64_t applied_work, std::uint64_t limit) {
  if (lane.backlog_work > 2 * limit) {
    lane.window = lane.window / (2 * lane.backlog_work / limit) + 1;
  } else if (lane.backlog_work <= limit / 2 && !lane.writers.empty()) {
    lane.window = std::min(lane.window + applied_work, limit);
  }
}

std::optional<std::uint64_t> IndexPace::take_next(const kv::Indexer& indexer) {
  chosen_.reset();
  for (Lane& lane : lanes_ | std::views::values) {
    if (lane.writers.empty() || !has_room(indexer, lane)) continue;
    chosen_ = lane.writers.front();
    lane.writers.pop_front();
    waiting_.erase(*chosen_);
    break;
  }
  return chosen_;
}

}  // namespace holdfast::frontend
