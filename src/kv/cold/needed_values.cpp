#include "kv/cold/needed_values.hpp"

#include <algorithm>

#include "kv/store/allowance.hpp"
#include "kv/store/load_limit.hpp"
#include "kv/store/loaded_values.hpp"
#include "resp/errors.hpp"

namespace holdfast::kv {
namespace {

// Whether a feed may need the value although the command does not. A feed with VALUES copies a
// short string even if only its name or expiry changes. And a renamed or copied stream may become a
// feed's stream.
bool may_go_to_feed(const Command& command, const Entry& entry, const Feeds* feeds) {
  if (feeds == nullptr || feeds->empty() || !command.is_write()) return false;
  if (entry.type() != Type::kString) return entry.type() == Type::kStream;
  return std::ranges::any_of(
      *feeds, [&](const Feed& feed) { return entry.value_weight() <= feed.value_bytes; });
}

// Calls visit(entry, use) for each value that the command needs, whether it is cold or not.
template <class Visit>
void for_each_needed(const Command& command, const Keyspace& keyspace, const Feeds* feeds,
                     Args args, const Visit& visit) {
  if (command.has(flag::kNeedsOnlySize)) return;
  const bool ignores_values = command.has(flag::kIgnoresValues);
  if (ignores_values && (feeds == nullptr || feeds->empty())) return;
  const auto visit_key = [&](std::size_t at) {
    const Use use = command.keys.use_at(at, args);
    if (use == Use::kCreate || use == Use::kOverwrite || use == Use::kDelete) return;
    const Entry* entry = keyspace.tables().find(args[at]);
    if (entry == nullptr || has_expired(*entry, keyspace.expired_until_ms())) return;
    if (ignores_values && !may_go_to_feed(command, *entry, feeds)) return;
    entry->set_used(true);
    visit(*entry, use);
  };
  if (command.keys.has_only_one()) return visit_key(1);
  for_each_key(command.keys, args, visit_key);
}

// Loads the cold ones among these values, and calls loaded(entry, use) for each.
template <class Loaded>
void load_each_needed(const Command& command, const Databases& databases, const Keyspace& keyspace,
                      const Feeds* feeds, Args args, const Loaded& loaded) {
  if (command.has(flag::kRunsScript)) return;  // its commands are treated one by one
  if (command.has(flag::kNeedsOnlySize) && !has(databases.rules(), feature::kSizesFromStubs)) {
    for_each_key(command.keys, args, [&](std::size_t at) {
      const Entry* entry = keyspace.tables().find(args[at]);
      if (entry != nullptr && !has_expired(*entry, keyspace.expired_until_ms()))
        LoadLimit::count(keyspace, *entry);
    });
  }
  bool has_trimmed = false;
  for_each_needed(command, keyspace, feeds, args, [&](const Entry& entry, Use use) {
    LoadLimit::count(keyspace, entry, command.is_write());
    Allowance::note_use(keyspace, entry);
    databases.count_lookup();
    if (!entry.is_cold()) return;
    LoadedValues& values = entry.cold().place.file()->loaded_values();
    if (!std::exchange(has_trimmed, true)) values.trim();
    values.use(entry);
    loaded(entry, use);
  });
}

}  // namespace

void load_needed_values(const Command& command, const Databases& databases,
                        const Keyspace& keyspace, Args args) {
  load_each_needed(command, databases, keyspace, nullptr, args,
                   [](const Entry& /*entry*/, Use /*use*/) {});
}

void warm_needed_values(const Command& command, const Databases& databases, Keyspace& keyspace,
                        const Feeds& feeds, Args args) {
  StoredKeys& stored = keyspace.stored();
  load_each_needed(command, databases, keyspace, &feeds, args, [&](const Entry& entry, Use use) {
    const bool changes = traits_of(use).writes && !command.has(flag::kIgnoresValues);
    if (changes || (entry.type() == Type::kStream && may_go_to_feed(command, entry, &feeds)))
      stored.warm(**stored.tables().locate(entry.key()).entry);
  });
}

void for_each_needed_value(const Command& command, const Keyspace& keyspace, const Feeds& feeds,
                           Args args, EntryVisitor visit) {
  for_each_needed(command, keyspace, &feeds, args,
                  [&](const Entry& entry, Use /*use*/) { visit(entry); });
}

Reply loads_too_much(std::uint64_t bytes_max) {
  return Reply::error(resp::ErrorCode::kStepUndone,
                      {"the command uses more than " + std::to_string(bytes_max) +
                           " bytes of values, which is the limit with data-tiering.",
                       "Use fewer keys at once"});
}

}  // namespace holdfast::kv
