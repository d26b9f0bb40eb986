#include "tools/import/store_writer.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>
#include <utility>

#include "base/integer.hpp"
#include "frontend/core/local_command.hpp"
#include "tools/import/indexes.hpp"

namespace holdfast::tools::importing {

StoreWriter::StoreWriter(Environment& environment, TargetShards& shards, const ImportRecords& begun,
                         std::size_t master, SlotSet slots, const Target& target, bool skips_errors)
    : shards_(shards),
      spanning_(environment, shards),
      slots_(std::move(slots)),
      databases_(target.databases),
      first_offsets_(shards.size()) {
  for (std::size_t shard = 0; shard < shards.size(); ++shard)
    writers_.emplace_back(environment, shards[shard], begun[shard], master, skips_errors);
}

void StoreWriter::begin_copy(const Position& snapshot, const DatabaseChoice& databases) {
  for (StepWriter& writer : writers_) {
    writer.use_stream({});
    writer.name_snapshot(snapshot, databases);
  }
  is_streaming_ = false;
  std::ranges::fill(first_offsets_, 0);
  database_ = databases.target_of(0);
  if (writers_.size() > 1) {
    writers_.front().end_write(0, 0);
    writers_.front().flush();
  }
  if (databases.target) return add_words({}, {"FLUSHDB"});
  add_words({}, {"FLUSHALL"});
  add_words({}, {"FUNCTION", "FLUSH"});
}

void StoreWriter::end_copy(const Position& snapshot) {
  for (StepWriter& writer : std::views::reverse(writers_)) {
    writer.use_stream(snapshot.id);
    writer.end_write(snapshot.offset, database_);
    writer.flush();
  }
}

void StoreWriter::begin_stream(const Position& position) {
  for (std::size_t shard = 0; shard < writers_.size(); ++shard) {
    StepWriter& writer = writers_[shard];
    writer.use_stream(position.id);
    first_offsets_[shard] = writer.stored_offset();
    if (writer.stored_offset() == position.offset) database_ = writer.database();
  }
  offset_ = position.offset;
  is_streaming_ = true;
}

void StoreWriter::require_database(std::optional<std::uint32_t> database, std::string_view word) {
  if (database) return;
  flush();
  throw Failure("the source uses database " + in_quotes(word) +
                ", which the cluster does not have. The servers' option --databases sets how many "
                "there are");
}

void StoreWriter::note_request(Args args) {
  if (is_streaming_ && slots_.empty()) spanning_.add(args, database_);
}

void StoreWriter::add(const Place& place, Args args) {
  const auto is = [&](std::string_view name) { return kv::same_word(args[0], name); };
  note_request(args);
  if (is("multi") || is("exec")) return;
  if (is("select") && args.size() == 2) {
    const auto database = database_named(args[1]);
    require_database(database, args[1]);
    database_ = database.value_or(0);
    return;
  }
  if (database_ >= databases_) require_database({}, std::to_string(database_));
  if (!slots_.empty() && !passes_from_cluster(place, args)) return;
  const auto take = [this](std::size_t shard, const Place& at, Args part) {
    add_to(shard, at, part);
  };
  if (shards_.route(place, args, database_, take)) return;
  flush();
  throw MustStartOver(fmt::format(
      "the source has executed {} {} with keys of several shards. The store would refuse that "
      "after the switch-over, too: give such keys the same hash tag",
      args[0], in_quotes(args[1])));
}

// Passes a command to one shard's writer, unless the shard already has this part of the stream.
// Shards other than the first always get database 0, because they have no other.
void StoreWriter::add_to(std::size_t shard, const Place& place, Args args) {
  if (offset_ < first_offsets_[shard]) return;
  writers_[shard].add({place, shard == 0 ? database_ : 0}, args);
}

// Returns whether a command from one master of a Redis Cluster is passed on to the store.
// - Clients send FUNCTION and FT.* to every master. Only the copy from the master of slot 0 passes.
// - FLUSHALL and FLUSHDB don't pass. Instead, this function flushes only this master's slots.
// - A key outside this master's slots means that the source has moved slots. That stops the import.
bool StoreWriter::passes_from_cluster(const Place& place, Args args) {
  const auto is = [&](std::string_view name) { return kv::same_word(args[0], name); };
  if (is("function") || kv::same_word(args[0].substr(0, 3), "ft.")) return slots_.contains(0);
  if (is("flushall") || is("flushdb")) {
    if (slots_.contains(0)) drop_indexes(place);
    for (std::uint16_t slot = 0; slot < kSlotCount; ++slot) {
      if (slots_.contains(slot)) flush_slot(place, slot, is("flushall"));
    }
    return false;
  }
  if (is("cluster")) {
    if (args.size() < 3 || !kv::same_word(args[1], "flushslot")) return false;
    const std::uint16_t slot = parse_unsigned<std::uint16_t>(args[2]).value_or(kSlotCount);
    require_own_slot(slot);
    flush_slot(place, slot, true);
    return false;
  }
  if (const frontend::ClientCall call = frontend::resolve(args); call.is_valid() && call.row) {
    kv::for_each_key(call.row->keys, call.args,
                     [&](std::size_t at) { require_own_slot(key_slot(call.args[at])); });
  }
  return true;
}

kv::IndexDefinitions StoreWriter::present_indexes(std::optional<std::uint32_t> database) {
  flush();
  return shards_.home().run({.patience = Attempts::kForever}, [&](Cluster::Node& node) {
    return ask_for_indexes(node.link, database).defined;
  });
}

void StoreWriter::set_indexes(const kv::IndexDefinitions& wanted, const DatabaseChoice& databases) {
  const std::uint32_t selected = database_;
  replace_indexes(present_indexes(databases.target ? databases.target : databases.source), wanted,
                  databases, *this);
  database_ = selected;
}

void StoreWriter::drop_indexes(const Place& place) {
  const kv::IndexDefinitions present = present_indexes(database_);
  for (const auto& name : present.all() | std::views::keys)
    add_to(0, place, std::vector<std::string_view>{"FT._DROPINDEXIFX", name.second});
}

void StoreWriter::require_own_slot(std::uint64_t slot) {
  if (slots_.contains(slot)) return;
  flush();
  throw MustStartOver(fmt::format(
      "the source has moved slots: the master of {} has got keys of slot {}. An import can't "
      "follow that",
      slots_.text(), slot));
}

void StoreWriter::flush_slot(const Place& place, std::uint16_t slot, bool in_all_databases) {
  const std::string number = std::to_string(slot);
  std::vector<std::string_view> words{"IMPORT", "FLUSH", number};
  if (in_all_databases) words.emplace_back("ALL");
  const std::size_t owner = shards_.owner_of_slot(slot);
  if (owner == 0 || in_all_databases || database_ != 0) add_to(0, place, words);
  if (owner != 0 && (in_all_databases || database_ == 0)) add_to(owner, place, words);
}

void StoreWriter::end_write(std::uint64_t offset) {
  // Store any new warning about cross-slot writes (IMPORT NOTE) before the write that caused it. A
  // switch-over that sees the write is then sure to see the warning too.
  if (spanning_.has_news()) {
    flush();
    spanning_.report();
  }
  offset_ = offset;
  for (std::size_t shard = 0; shard < writers_.size(); ++shard) {
    if (offset >= first_offsets_[shard]) writers_[shard].end_write(offset, database_);
  }
}

// Sends to all shards before waiting for any, so that they write their logs to disk in parallel.
void StoreWriter::flush() {
  for (StepWriter& writer : writers_) writer.send();
  for (StepWriter& writer : writers_) writer.flush();
}

std::vector<Position> StoreWriter::positions() const {
  std::vector<Position> all;
  all.reserve(writers_.size());
  for (const StepWriter& writer : writers_)
    all.push_back({writer.stream(), writer.stored_offset()});
  return all;
}

std::uint64_t StoreWriter::stored_offset() const {
  return std::ranges::min(writers_ | std::views::transform(&StepWriter::stored_offset));
}

}  // namespace holdfast::tools::importing
