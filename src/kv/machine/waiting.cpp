#include "kv/machine/waiting.hpp"

#include <algorithm>
#include <cmath>
#include <span>

#include "kv/commands/handlers.hpp"
#include "kv/commands/pop_options.hpp"
#include "kv/commands/stream/stream_reading.hpp"
#include "kv/commands/stream/stream_replies.hpp"
#include "kv/core/floats.hpp"
#include "kv/store/typed.hpp"

namespace holdfast::kv {
namespace {

std::optional<std::uint64_t> timeout_of(std::string_view seconds) {
  const auto timeout = parse_timeout(seconds);
  return timeout ? std::optional(*timeout) : std::nullopt;
}

// The timeout and the keys of a command for lists or sorted sets. Without a timeout, the command is
// malformed.
struct Pop {
  std::optional<std::uint64_t> timeout_ms{};
  Args keys{};
};

Pop parse_pop(const CommandSpec& spec, Args args) {
  const EndWords& ends = spec.group == "list" ? kListEnds : kSortedSetEnds;
  if (spec.keys.count_at != 0) {  // BLMPOP timeout numkeys key … <LEFT | RIGHT> [COUNT count]
    const auto options = parse_pop_options(args.subspan(2), ends);
    return options ? Pop{timeout_of(args[1]), options->keys} : Pop();
  }
  if (spec.keys.last < 0) return {timeout_of(args.back()), args.subspan(1, args.size() - 2)};
  const Args sides = args.subspan(3, args.size() - 4);  // of BLMOVE
  const bool is_valid =
      std::ranges::all_of(sides, [&](auto word) { return parse_end(word, ends).has_value(); });
  return {is_valid ? timeout_of(args.back()) : std::nullopt, args.subspan(1, 1)};
}

std::optional<Waiting> waiting_for_elements(const Command& command, std::uint32_t database,
                                            Args args) {
  const auto [timeout_ms, keys] = parse_pop(command.spec, args);
  if (!timeout_ms) return std::nullopt;
  const Type type = command.spec.group == "list" ? Type::kList : Type::kSortedSet;
  Waiting waiting{*timeout_ms, {}};
  for (const std::string_view key : keys) {
    waiting.awaited.push_back({std::string(key), database, type, {}, {}});
  }
  return waiting;
}

const collection::Stream* find_stream(const Keyspace& keyspace, std::string_view key) {
  return find_typed<collection::Stream>(keyspace, key).value_or(nullptr);
}

// `args` are a part of `words`.
std::optional<Waiting> waiting_for_entries(const Databases& databases, std::uint32_t database,
                                           Args args, std::span<std::string> words) {
  const auto reading = parse_stream_reading(args);
  if (!reading || !reading->block_ms) return std::nullopt;
  Waiting waiting{*reading->block_ms, {}};
  for (std::size_t i = 0; i < reading->keys.size(); ++i) {
    const std::string_view key = reading->keys[i], id = reading->ids[i];
    Awaited& awaited = waiting.awaited.emplace_back(std::string(key), database, Type::kStream);
    if (reading->group) {
      awaited.group = std::string(*reading->group);
      continue;
    }
    const auto after = parse_read_start(find_stream(databases[database], key), id);
    if (!after) return std::nullopt;
    awaited.after = *after;
    if (id == "$") words[words.size() - reading->ids.size() + i] = stream_id_text(*after);
  }
  return waiting;
}

std::uint64_t entries_after(const collection::Stream& stream, collection::StreamId id) {
  return stream.count() - stream.count_below(id) - (stream.find_entry(id) ? 1 : 0);
}

std::uint64_t available_in_stream(const Keyspace& keyspace, const Awaited& awaited) {
  const collection::Stream* stream = find_stream(keyspace, awaited.key);
  if (!awaited.group) {
    const bool has_more = stream != nullptr && entries_after(*stream, awaited.after) > 0;
    return has_more ? UINT64_MAX : 0;
  }
  // Without the group, XREADGROUP replies with an error, which all its clients must get.
  if (stream == nullptr) return UINT64_MAX;
  const auto group = stream->groups.find(*awaited.group);
  if (group == stream->groups.end()) return UINT64_MAX;
  return entries_after(*stream, group->second.last_delivered);
}

template <class T>
std::uint64_t count_of(const Keyspace& keyspace, std::string_view key) {
  const T* collection = find_typed<T>(keyspace, key).value_or(nullptr);
  return collection == nullptr ? 0 : collection->count();
}

}  // namespace

std::optional<Waiting> waiting_of(const Databases& databases, std::vector<std::string>& words) {
  const std::vector<std::string_view> all(words.begin(), words.end());
  const PlacedCommand placed(all);
  const Args once = command_in_once(placed.words);
  const Args args = once.empty() ? placed.words : once;
  const Command* command = find_handler(args);
  if (command == nullptr || (command->spec.flags & flag::kBlocking) == 0) return std::nullopt;
  auto waiting = command->spec.group == "stream"
                     ? waiting_for_entries(databases, placed.database, args, words)
                     : waiting_for_elements(*command, placed.database, args);
  if (!waiting) return std::nullopt;
  std::ranges::sort(waiting->awaited);
  const auto repeated = std::ranges::unique(waiting->awaited);
  waiting->awaited.erase(repeated.begin(), repeated.end());
  return waiting;
}

std::uint64_t available(const Databases& databases, const Awaited& awaited) {
  const Keyspace& keyspace = databases[awaited.database];
  if (awaited.type == Type::kStream) return available_in_stream(keyspace, awaited);
  return awaited.type == Type::kList ? count_of<collection::List>(keyspace, awaited.key)
                                     : count_of<collection::SortedSet>(keyspace, awaited.key);
}

std::expected<std::uint64_t, Reply> parse_timeout(std::string_view seconds) {
  constexpr long double kMsMax = 1LL << 62;
  const auto parsed = parse_long_double(seconds);
  if (!parsed) {
    return std::unexpected(Reply::error("ERR timeout is not a float or out of range"));
  }
  const long double ms = std::ceil(*parsed * 1000);
  if (ms > kMsMax) return std::unexpected(Reply::error("ERR timeout is out of range"));
  if (ms < 0) return std::unexpected(Reply::error("ERR timeout is negative"));
  return static_cast<std::uint64_t>(ms);
}

}  // namespace holdfast::kv
