#include "frontend/shared/index_pace.hpp"

#include <algorithm>
#include <ranges>

#include "kv/index/indexer.hpp"

namespace holdfast::frontend {

IndexPace::Lane& IndexPace::lane_of(const kv::IndexDemand::Place& place) {
  return lanes_[Place(place.database, place.prefix)];
}

bool IndexPace::has_room(const kv::Indexer& indexer, const Lane& lane) const {
  const std::uint64_t reserved = indexer.backlog_work_max() / (4 * (lanes_.size() + 1));
  return is_cut_off_ || lane.work < reserved ||
         std::max(work_, unapplied_work_ + indexer.backlog_work()) < indexer.backlog_work_max();
}

bool IndexPace::admits(const kv::Indexer& indexer, std::uint64_t client,
                       const kv::IndexDemand& demand) {
  if (!demand.place) return true;
  Lane& lane = lane_of(*demand.place);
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
  Lane& lane = lane_of(*demand.place);
  if (lane.charges.empty() || lane.charges.back().last_write) lane.charges.emplace_back();
  Charge& charge = lane.charges.back();
  const auto is_first = [&](std::uint64_t id) {
    const bool is_new = lane.ids.insert(id).second;
    if (is_new) charge.ids.push_back(id);
    return is_new;
  };
  std::uint64_t document_work = 0;
  for (const auto& document : demand.documents)
    document_work += is_first(document.id) ? document.work : 0;
  std::uint64_t work = demand.work + document_work;
  // The value may come from writes that were not applied yet when its size was looked up.
  if (demand.moves_value) work += kv::work_of_bytes(std::exchange(outside_bytes_, 0));
  // The second call of a new script fills the limit, so further ones wait until its work is known.
  for (const std::uint64_t script : demand.new_scripts)
    work += is_first(script) ? 0 : indexer.backlog_work_max();
  charge.document_work += document_work;
  lane.document_work += document_work;
  for (std::uint64_t* sum : {&charge.work, &lane.work, &work_, &unapplied_work_}) *sum += work;
  has_new_charges_ = true;
}

void IndexPace::settle(const kv::Indexer& indexer, const WriteProgress& progress) {
  is_cut_off_ = progress.is_cut_off;
  has_new_charges_ = false;
  if (progress.finished == progress.submitted) outside_bytes_ = 0;
  for (auto& [place, lane] : lanes_) settle(indexer, progress, place, lane);
  std::erase_if(lanes_, [](const auto& placed) {
    return placed.second.charges.empty() && placed.second.writers.empty();
  });
}

void IndexPace::settle(const kv::Indexer& indexer, const WriteProgress& progress,
                       const Place& place, Lane& lane) {
  for (Charge& charge : lane.charges) {
    if (!charge.last_write) charge.last_write = progress.submitted;
    if (charge.applied_at || *charge.last_write > progress.finished) continue;
    charge.applied_at = indexer.turn();
    unapplied_work_ -= charge.work;
  }
  const auto is_read = [&](std::uint64_t turn) {
    if (place.first) return indexer.have_read(*place.first, place.second, turn);
    return std::ranges::all_of(
        indexer.by_database() | std::views::keys,
        [&](std::uint32_t database) { return indexer.have_read(database, std::nullopt, turn); });
  };
  for (; !lane.charges.empty(); lane.charges.pop_front()) {
    const Charge& oldest = lane.charges.front();
    if (!oldest.applied_at || !is_read(*oldest.applied_at)) return;
    for (const std::uint64_t id : oldest.ids) lane.ids.erase(id);
    lane.document_work -= oldest.document_work;
    lane.work -= oldest.work;
    work_ -= oldest.work;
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
