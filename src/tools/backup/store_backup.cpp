#include "tools/backup/store_backup.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

#include "base/checksum.hpp"
#include "kv/shards/move_metadata.hpp"
#include "kv/store/shifted_times.hpp"
#include "tools/backup/returned_pops.hpp"

namespace holdfast::tools {
namespace {

// Chooses the slots to take from this shard's backup, and stores them in `part.slots`. A slot is
// taken if the map `newest` assigns it to the shard, and the backup has the slot's keys. This
// mirrors kv::learn_slots().
void choose_slots_of(StoreBackup::Part& part, const kv::SlotMap& newest) {
  const kv::ShardState& shards = part.shards;
  const ShardId own = std::max(shards.own, kHomeShard);
  SlotSet absent = newest.gained_since(shards.slots, own);
  if (const auto& step = shards.moves.incoming;
      step && step->is_sealed && absent.covers(step->span)) {
    absent.remove(step->span);
    part.has_arrival = true;
  }
  part.slots = newest.slots_of(own);
  part.slots.remove(absent);
  part.slots.remove(shards.moves.lost);
  if (own == kHomeShard) part.slots.add({kHomeSlot, kHomeSlot});
}

SlotSet settled_slots_of(const StoreBackup::Part& part) {
  SlotSet slots = part.slots;
  if (part.has_arrival) slots.remove(part.shards.moves.incoming.value().span);
  return slots;
}

// Adds the part's holds to `holds`, with those of the slots that are arriving.
kv::Testimonies read_pops(const StoreBackup::Part& part, kv::Holds& holds) {
  const kv::StateHeader& state = part.head.state;
  Reader in(state.pops);
  kv::Testimonies testimonies = in.at_end() ? kv::Testimonies() : kv::Testimonies::decode(in);
  bool is_valid = in.ok() && holds.adopt(in.raw(in.remaining()));
  if (part.has_arrival) {
    const auto metadata = kv::MoveMetadata::decode(part.shards.moves.incoming.value().metadata);
    is_valid &= metadata && holds.adopt(metadata->holds, {state.unix_ms(), state.cluster_time_ms});
  }
  if (!is_valid) throw Damage(part.stored.name + " has malformed popped elements");
  return testimonies;
}

}  // namespace

SlotSet slots_except(const SlotSet& slots) {
  SlotSet others(SlotSpan{0, kHomeSlot});
  others.remove(slots);
  return others;
}

kv::Feeds feeds_in(kv::Feeds feeds, const SlotSet& slots) {
  const SlotSet others = slots_except(slots);
  for (const SlotSpan span : others.spans()) feeds.forget(span);
  if (!slots.contains(kHomeSlot)) feeds.restore(feeds.encoded_of(SlotSpan()));
  return feeds;
}

StoreBackup::StoreBackup(storage::File& file, std::string name, NewerState newer)
    : name_(std::move(name)) {
  for (BackupPart& stored : parts_of(file, name_)) {
    BackupSummary head = read_backup_head(*stored.file, stored.name, newer);
    kv::ShardState shards = shards_in(head);
    if (!parts_.empty() && parts_.back().shards.own >= shards.own)
      throw Damage(stored.name + " has the data of another shard");
    parts_.push_back({std::move(stored), std::move(head), std::move(shards)});
  }
  choose_slots();
  choose_returns();
}

StoreBackup::StoreBackup(const std::vector<BackupSummary>& heads, std::string name)
    : name_(std::move(name)) {
  for (const BackupSummary& head : heads) parts_.push_back({{}, head, shards_in(head)});
  choose_slots();
}

void StoreBackup::choose_slots() {
  kv::SlotMap newest;
  for (const Part& part : parts_) newest = newest.merged_with(part.shards.slots);
  for (const kv::SlotRange& range : newest.ranges())
    missing_[range.owner].add({range.first, range.last});
  missing_[kHomeShard].add({kHomeSlot, kHomeSlot});
  for (Part& part : parts_) {
    choose_slots_of(part, newest);
    missing_[std::max(part.shards.own, kHomeShard)].remove(part.slots);
  }
  std::erase_if(missing_, [](const auto& shard) { return shard.second.empty(); });
}

// A testimony is in the shard of the client's node, and the holds are in that of their keys.
void StoreBackup::choose_returns() {
  std::vector<kv::Testimonies> testimonies(parts_.size());
  std::vector<kv::Holds> holds(parts_.size());
  for (std::size_t at = 0; at < parts_.size(); ++at)
    testimonies[at] = read_pops(parts_[at], holds[at]);
  for (std::size_t at = 0; at < parts_.size(); ++at) {
    Part& part = parts_[at];
    for (const auto& [process, node] : holds[at].holders()) {
      kv::Settlement heard;
      for (const kv::Testimonies& of_shard : testimonies)
        heard.note =
            std::ranges::max(heard.note, of_shard.note_of(process), {}, &kv::PopNote::serial);
      holds[at].for_each_key(process, [&](kv::TakenElements taken) {
        std::erase_if(taken.elements, [&](const kv::HeldElement& element) {
          return heard.fate_of(element.number, element.note) != kv::Settlement::Fate::kReturned;
        });
        if (!taken.elements.empty() && !taken.has_expired(part.head.state.cluster_time_ms) &&
            part.slots.contains(taken.database == 0 ? key_slot(taken.key) : kHomeSlot))
          part.returning.push_back(std::move(taken));
      });
    }
  }
}

const StoreBackup::Part& StoreBackup::with_catalog() const {
  if (!parts_.front().shards.has_copy_of_catalog()) return parts_.front();
  return *std::ranges::max_element(parts_, {},
                                   [](const Part& part) { return part.shards.catalog_version; });
}

std::uint64_t StoreBackup::id() const {
  std::string entries;
  for (const Part& part : parts_) {
    const raft::SnapshotMeta& meta = part.head.file.meta;
    entries += fmt::format("{} {} {} {};", meta.membership.cluster, meta.last.index.value(),
                           meta.last.term.value(), part.head.state.cluster_time_ms);
  }
  return checksum(entries) >> 1 | 1;
}

kv::Feeds StoreBackup::feeds() const {
  const std::uint64_t session_time_ms = with_catalog().head.state.session_time_ms;
  kv::Feeds all;
  for (const Part& part : parts_) {
    kv::Feeds own;
    if (!own.restore(part.head.state.feeds))
      throw Damage(part.stored.name + " has malformed feeds");
    all.adopt(feeds_in(std::move(own), settled_slots_of(part)).encoded(), session_time_ms);
    if (part.has_arrival)
      all.adopt(Reader(part.shards.moves.incoming.value().metadata).bytes(), session_time_ms);
  }
  return all;
}

kv::IndexDefinitions StoreBackup::indexes() const {
  kv::IndexDefinitions all;
  if (!all.restore(with_catalog().head.state.indexes))
    throw Damage(name_ + " has malformed search indexes");
  return all;
}

std::string StoreBackup::describe_missing() const {
  std::vector<std::string> shards;
  for (const auto& [shard, slots] : missing_) {
    std::vector<std::string> contents;
    if (const SlotSet keys = slots.within(SlotSpan()); !keys.empty())
      contents.push_back("slots " + keys.text());
    if (slots.contains(kHomeSlot)) contents.emplace_back("all databases but 0");
    shards.push_back(fmt::format("shard {} ({})", shard.value(), fmt::join(contents, " and ")));
  }
  return fmt::format("{}", fmt::join(shards, ", "));
}

void StoreBackup::expect_whole(Environment& environment, bool is_partial) const {
  if (missing_.empty()) return;
  const std::string text = name_ + " lacks the keys of " + describe_missing();
  if (!is_partial) throw Failure(text + ". To take the rest, add --partial");
  environment.notice("warning: " + text);
}

BackupSummary StoreBackup::read(const Part& part, BackupVisitor visitor, std::uint64_t now_ms) {
  constexpr std::uint64_t kAheadMaxMs = 5000;
  const kv::StateHeader& state = part.head.state;
  const TimeShift shift(state.cluster_time_ms,
                        state.unix_ms() > now_ms + kAheadMaxMs ? now_ms : state.unix_ms());
  const PairVisitor take_pair = visitor.pair;
  std::string buffer;
  if (shift && take_pair) {
    visitor.pair = [&](std::uint32_t database, const kv::Pair& pair) {
      take_pair(database, kv::shifted_pair(pair, shift, buffer));
    };
  }
  ReturnedPops returns(part.returning, state, visitor.pair);
  if (take_pair) visitor.pair = std::bind_front(&ReturnedPops::add, &returns);
  const auto take_session = visitor.session;
  SlotSet excluded = slots_except(settled_slots_of(part));
  visitor.slots = part.slots;
  if (take_session) {
    visitor.session = [&](kv::Session session) {
      session.excluded.add(excluded);
      take_session(session);
    };
  }
  BackupSummary summary = or_throw(visit_backup(*part.stored.file, part.stored.name, visitor));
  if (take_pair) summary.state.keys += returns.finish();
  if (!part.has_arrival || !take_session) return summary;
  const kv::Incoming& step = part.shards.moves.incoming.value();
  excluded = slots_except(SlotSet(step.span));
  auto metadata = kv::MoveMetadata::decode(step.metadata);
  if (!metadata) throw Damage(part.stored.name + " has a malformed session");
  for (kv::Session& session : metadata->sessions) {
    session.used_ms = summary.state.session_time_ms;
    visitor.session(session);
  }
  return summary;
}

}  // namespace holdfast::tools
