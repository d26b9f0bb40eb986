#include "kv/cold/needed_values.hpp"

#include <algorithm>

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

// Calls load(entry, use) for each cold value that the command needs.
template <class Load>
void for_each_needed(const Command& command, const Keyspace& keyspace, const Feeds* feeds,
                     Args args, const Load& load) {
  if (command.has(flag::kRunsScript)) return;  // its commands are treated one by one
  bool has_trimmed = false;
  for_each_key(command.keys, args, [&](std::size_t at) {
    const Entry* entry = keyspace.tables().find(args[at]);
    if (entry == nullptr || has_expired(*entry, keyspace.expired_until_ms())) return;
    if (entry->is_cold() && !std::exchange(has_trimmed, true))
      entry->cold().place.file()->loaded_values().trim();
    const Use use = command.keys.use_at(at, args);
    if (use == Use::kCreate || use == Use::kOverwrite || use == Use::kDelete) return;
    if (command.has(flag::kIgnoresValues) && !may_go_to_feed(command, *entry, feeds)) return;
    LoadLimit::count(keyspace, *entry);
    entry->set_used(true);
    if (entry->is_cold()) load(*entry, use);
  });
}

}  // namespace

void load_needed_values(const Command& command, const Keyspace& keyspace, Args args) {
  for_each_needed(command, keyspace, nullptr, args,
                  [](const Entry& entry, Use /*use*/) { entry.content(); });
}

void warm_needed_values(const Command& command, Keyspace& keyspace, const Feeds& feeds, Args args) {
  StoredKeys& stored = keyspace.stored();
  for_each_needed(command, keyspace, &feeds, args, [&](const Entry& entry, Use use) {
    entry.content();
    const bool changes = traits_of(use).writes && !command.has(flag::kIgnoresValues);
    if (changes || (entry.type() == Type::kStream && may_go_to_feed(command, entry, &feeds)))
      stored.warm(**stored.tables().locate(entry.key()).entry);
  });
}

Reply loads_too_much(std::uint64_t bytes_max) {
  return Reply::error(resp::ErrorCode::kStepUndone,
                      {"the command uses more than " + std::to_string(bytes_max) +
                           " bytes of values, which is the limit with data-tiering.",
                       "Use fewer keys at once"});
}

}  // namespace holdfast::kv
