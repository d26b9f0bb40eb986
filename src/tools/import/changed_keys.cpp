#include "tools/import/changed_keys.hpp"

#include <algorithm>
#include <numeric>

#include "kv/rdb/rdb_value.hpp"
#include "kv/request/command_table.hpp"
#include "tools/import/filters.hpp"

namespace holdfast::tools::importing {

bool is_json_command(Args args) {
  return args.size() > 1 && kv::same_word(args[0].substr(0, 5), "json.");
}

ChangedKeys::ChangedKeys(std::uint32_t selected, std::optional<std::uint32_t> only,
                         std::uint64_t new_from)
    : selected_(selected), only_(only), keyspaces_(kv::kDatabasesMax), covering_from_(new_from) {
  std::iota(keyspaces_.begin(), keyspaces_.end(), 0U);
}

void ChangedKeys::add(const Place& place, Args args) {
  const auto is = [&](std::string_view name) { return kv::same_word(args[0], name); };
  const auto database_at = [&](std::size_t at) { return database_named(args[at]).value_or(0); };
  if (is_json_command(args)) {
    const std::size_t step = is("json.mset") ? 3 : args.size();
    for (std::size_t at = 1; at < args.size(); at += step) note(place, selected_, args[at], true);
  } else if (is("select") && args.size() == 2) {
    selected_ = database_at(1);
  } else if (is("swapdb") && args.size() == 3) {
    std::swap(keyspaces_[database_at(1)], keyspaces_[database_at(2)]);
    ++swaps_;
  } else if (is("flushall") || is("flushdb") || is("cluster")) {
    covering_from_ = std::max(covering_from_, place.offset);
  } else if (const kv::Call call = kv::parse_call(args); call.is_valid()) {
    add_other(place, call);
  }
}

// Handles a non-JSON command. The new key of RENAME, COPY or MOVE is listed for fetching even if
// this run saw no JSON command for the old key. Example, with `JSON.SET a` and then `RENAME a b`:
// 1. The import can't fetch `a`, which the source has already renamed. It writes a placeholder.
// 2. The import is interrupted before the RENAME.
// 3. The resumed import sees only the RENAME, and must fetch `b` to replace the placeholder.
void ChangedKeys::add_other(const Place& place, const kv::Call& call) {
  const std::string_view name = call.row->name;
  const Args args = call.args;
  if (name == "persist" || name == "expireat" || name == "pexpireat") {
    // Give the key's next JSON command a Change of its own. Example: JSON.SET, EXPIREAT, JSON.SET.
    // In Valkey, the second JSON.SET removes the expiry. If both JSON.SETs shared one Change, the
    // target would execute EXPIREAT last, and keep the expiry.
    const auto latest = latest_.find({keyspaces_[selected_], std::string(args[1])});
    if (latest != latest_.end()) latest->second->covers_later_commands = false;
  } else if (name == "move" || call.has(kv::flag::kMovesValue)) {
    const std::uint32_t database = target_database_of(call).value_or(selected_) % kv::kDatabasesMax;
    const std::string_view key = args[name == "move" ? 1 : 2];
    settle(selected_, args[1], Fate::kIsTaken);
    settle(database, key, Fate::kIsVacant);
    note(place, database, key, false);
    if (name == "copy") note(place, selected_, args[1], false);
  } else {
    // Fetch the keys from the source if the command may give a different result in the target:
    //  - EXPIRE: Redis 6 replicates the relative TTL, not the absolute time.
    //  - A script: Redis 6 sometimes replicates the script itself, not its writes.
    //  - RESTORE: each JSON module parses the payload in its own way.
    const bool needs_keys =
        name == "expire" || name == "pexpire" || call.has(kv::flag::kRunsScript);
    const bool may_leave_document =
        needs_keys || (name == "restore" && args[3].starts_with(char{kv::rdb::kModule}));
    kv::for_each_key(call.row->keys, args, [&](std::size_t at) {
      settle(selected_, args[at], needs_keys ? Fate::kIsTaken : Fate::kIsVacant);
      if (may_leave_document) note(place, selected_, args[at], false);
    });
  }
}

void ChangedKeys::note(const Place& place, std::uint32_t database, std::string_view key,
                       bool is_withheld) {
  if (only_ && (database != only_ || selected_ != only_)) return;
  Change*& latest = latest_[{keyspaces_[database], std::string(key)}];
  if (latest == nullptr || !latest->covers_later_commands || latest->offset < covering_from_) {
    changes_.push_back({place.offset, database, keyspaces_[database], std::string(key)});
    latest = &changes_.back();
  }
  latest->is_withheld |= is_withheld;
}

void ChangedKeys::settle(std::uint32_t database, std::string_view key, Fate fate) {
  if (latest_.empty()) return;
  if (const auto latest = latest_.extract({keyspaces_[database], std::string(key)}))
    latest.mapped()->fate = fate;
}

void ChangedKeys::drop_first() {
  const Change& first = changes_.front();
  const auto latest = latest_.find({first.keyspace, first.key});
  if (latest != latest_.end() && latest->second == &first) latest_.erase(latest);
  changes_.pop_front();
}

std::uint32_t ChangedKeys::database_of(const Change& change) const {
  return static_cast<std::uint32_t>(std::ranges::find(keyspaces_, change.keyspace) -
                                    keyspaces_.begin());
}

}  // namespace holdfast::tools::importing
