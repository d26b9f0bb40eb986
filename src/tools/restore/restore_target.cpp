#include "tools/restore/restore_target.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/checksum.hpp"
#include "health/facts.hpp"
#include "tools/common/files.hpp"
#include "tools/common/terminal.hpp"
#include "tools/import/queue_digest.hpp"
#include "tools/import/source_sizes.hpp"

namespace holdfast::tools {

RestoreNeeds::RestoreNeeds(const kv::StateHeader& backup, kv::Feeds feeds)
    : feeds_(std::move(feeds)) {
  if (!indexes_.restore(backup.indexes)) indexes_ = {};
}

void RestoreNeeds::count(std::uint32_t database, const kv::Entry& entry) {
  memory_bytes += kv::memory_of(entry);
  tiered_bytes += kv::disk_bytes_of(entry);
  kv::ColdRule& rule = cold_rules_[database];
  if (!rule.is_on) rule = kv::ColdRule::with_indexes(indexes_, database, kv::kRules);
  if (!is_long_ && rule.covers(entry)) coolable_bytes += kv::memory_beyond_stub(entry);
}

// A stream keeps its consumer groups, and the names of its fields, which later pieces need.
void RestoreNeeds::count_and_drop_elements(bool may_be_cold) {
  const std::uint64_t memory = kv::bytes_of(unfinished_);
  const std::uint64_t weight = kv::weight_of(unfinished_);
  const std::uint64_t record = kv::piece_bytes_of(unfinished_);
  importing::drop_elements(unfinished_);
  const std::uint64_t freed = memory - std::min(memory, kv::bytes_of(unfinished_));
  const std::uint64_t stubs = (weight - kv::weight_of(unfinished_)) / kv::kWeightPerStubByte;
  memory_bytes += freed;
  tiered_bytes += record - kv::piece_bytes_of(unfinished_);
  if (may_be_cold) coolable_bytes += freed - std::min(freed, stubs);
}

void RestoreNeeds::add(std::uint32_t database, const kv::Pair& pair) {
  log_bytes += kv::kPairBytes + pair.key.size() + pair.value.size();
  highest_database = std::max(highest_database, database);
  if (pair.type == kv::Type::kString) {
    longest_string = std::max<std::uint64_t>(longest_string, pair.value.size());
    count(database, *kv::EntryHandle(pair.key, pair.value, pair.expires_ms));
    return;
  }
  if (pair.piece == 0) unfinished_ = kv::make_content(pair.type);
  if (!kv::add_piece(unfinished_, pair.value)) throw Damage("the backup has a malformed value");
  if (importing::is_queue(pair.type)) {
    is_long_ |= kv::weight_of(unfinished_) > kv::kColdCollectionBytesMax;
    if (is_long_) count_and_drop_elements(!feeds_.is_stream(database, pair.key));
  }
  if (!pair.is_complete) return;
  count(database,
        *kv::EntryHandle(pair.key, std::exchange(unfinished_, kv::Content()), pair.expires_ms));
  is_long_ = false;
}

RestoreTarget::RestoreTarget(Cluster& cluster, SlotSet slots)
    : cluster_(cluster), slots_(std::move(slots)) {
  refresh();
  value_bytes_max_ = std::max<std::uint64_t>(1, setting("proto-max-bulk-len"));
}

std::string RestoreTarget::name() const {
  return cluster_.shard() ? fmt::format("shard {}", cluster_.shard().value()) : "the cluster";
}

void RestoreTarget::refresh() {
  rules_ = cluster_.await_served_rules();
  state_ = cluster_.run({}, [](Cluster::Node& node) {
    const resp::Value reply = node.link.call({"IMPORT", "CHECK"});
    node.link.throw_if_error(reply, "IMPORT CHECK");
    return Fields::of_pairs(reply);
  });
  attempt_ = state_.text("attempt");
}

std::uint64_t RestoreTarget::setting(const std::string& name) {
  return Fields::of_pairs(demand({"CONFIG", "GET", name})).number(name);
}

void RestoreTarget::check_limits(const RestoreNeeds& needs) {
  if (needs.longest_string > value_bytes_max_) {
    throw Failure(fmt::format("the backup has a string of {} bytes. Raise max-value-bytes at {}",
                              needs.longest_string, name()));
  }
  if (needs.highest_database > 0 && needs.highest_database >= setting("databases")) {
    throw Failure(fmt::format("the backup uses database {}. Raise the setting databases at {}",
                              needs.highest_database, name()));
  }
}

// Each member needs disk space for twice the data: once in the log, and once in a snapshot. With
// data tiering, a value that can be cold needs little memory, and is on the disk once.
void RestoreTarget::check_room(const RestoreNeeds& needs) {
  const bool is_tiered =
      Fields::of_pairs(demand({"CONFIG", "GET", "data-tiering"})).text("data-tiering") == "yes";
  const std::uint64_t memory_bytes = needs.memory_bytes - (is_tiered ? needs.coolable_bytes : 0);
  const std::uint64_t disk_bytes =
      needs.log_bytes + std::min(needs.log_bytes, is_tiered ? memory_bytes : UINT64_MAX);
  if (is_tiered) check_tiered_room(needs);
  const auto view = health::decode_view(text_in(demand({"RAFT", "HEALTH", "RAW"})));
  if (!view) throw Failure(name() + " gives a malformed reply to RAFT HEALTH");
  for (const health::Member& member : view->members) {
    if (!member.facts) continue;
    const auto expect = [&](std::string_view kind, std::uint64_t needed, std::uint64_t free) {
      if (needed <= free) return;
      throw Failure(fmt::format(
          "{} needs about {} of {}, but its node {} has room for {}. Give it more, add shards, "
          "or try it with --no-room-check",
          name(), bytes_text(needed), kind, member.id.value(), bytes_text(free)));
    };
    const health::MemoryFacts& memory = member.facts->memory;
    const auto below = [&](std::uint64_t limit) {
      return limit == 0 ? UINT64_MAX : limit - std::min(limit, memory.used_bytes);
    };
    expect("memory within maxmemory", memory_bytes, below(memory.max_bytes));
    expect("memory", memory_bytes, below(memory.machine_bytes));
    const health::DiskFacts& disk = member.facts->disk;
    if (disk.size_bytes != 0) expect("disk space", disk_bytes, disk.free_bytes);
  }
}

// The limit is unknown if the user may not run INFO.
void RestoreTarget::check_tiered_room(const RestoreNeeds& needs) {
  const Fields memory = Fields::of_info(cluster_.call({"INFO", "memory"}));
  const std::uint64_t limit = memory.maybe_number("tiered_data_bytes_max").value_or(0);
  if (limit == 0 || needs.tiered_bytes <= limit) return;
  throw Failure(
      fmt::format("{} needs about {} of disk space, but its smallest disk has room for {} of data. "
                  "Enlarge that disk, add shards, or try it with --no-room-check",
                  name(), bytes_text(needs.tiered_bytes), bytes_text(limit)));
}

void RestoreTarget::prepare(std::uint64_t attempt, std::uint64_t backup) {
  demand({"IMPORT", "PREPARE", std::to_string(attempt), std::to_string(backup),
          slots_.within(SlotSpan()).text()});
  refresh();
  attempt_ = std::to_string(attempt);
  unsent_.clear();
  records_ = checksum_ = 0;
  is_skipping_ = state_.number("records") > 0;
}

// Begins a record. First sends the pending batch if it exceeds 512 KiB or half of max-value-bytes.
// That leaves space for even a very large record, because the size limit of a request is at least
// twice max-value-bytes.
Writer RestoreTarget::next_record(kv::RestoreRecord kind) {
  constexpr std::uint64_t kRequestBytes = 512 << 10;
  if (unsent_.size() > std::min(kRequestBytes, value_bytes_max_ / 2)) send_records();
  ++records_;
  Writer out(unsent_);
  out.put(std::to_underlying(kind));
  return out;
}

void RestoreTarget::send_records() {
  const std::uint64_t before = std::exchange(checksum_, checksum(unsent_, checksum_) >> 1);
  if (!is_skipping_) {
    demand({"IMPORT", "LOAD", attempt_, std::to_string(before), std::to_string(checksum_)},
           unsent_);
  } else if (records_ >= state_.number("records")) {
    if (checksum_ != state_.number("checksum")) throw OtherRecords();
    is_skipping_ = false;
  }
  unsent_.clear();
}

void RestoreTarget::finish() {
  send_records();
  if (is_skipping_) throw OtherRecords();
}

resp::Value RestoreTarget::commit(const std::string& catalog) {
  return demand({"IMPORT", "COMMIT", attempt_}, catalog);
}

void RestoreTarget::abort() {
  demand({"IMPORT", "ABORT", attempt_});
}

resp::Value RestoreTarget::demand(Words words, std::string_view bytes) {
  for (std::size_t at = 0; at < bytes.size(); at += value_bytes_max_)
    words.emplace_back(bytes.substr(at, value_bytes_max_));
  try {
    return cluster_.demand(words);
  } catch (const Failure& failure) {
    throw Failure(label_of(cluster_) + failure.what(), failure.reply);
  }
}

}  // namespace holdfast::tools
