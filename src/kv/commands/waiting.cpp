#include "kv/commands/waiting.hpp"

#include <algorithm>
#include <cmath>
#include <span>

#include "base/extended.hpp"
#include "kv/core/floats.hpp"
#include "kv/store/databases.hpp"
#include "kv/store/typed.hpp"

namespace holdfast::kv {
namespace {

const collection::Stream* find_stream(const Keyspace& keyspace, std::string_view key) {
  return find_typed<collection::Stream>(keyspace, key).value_or(nullptr);
}

// It loads no part, so a result above zero may be too high.
std::uint64_t entries_after(const collection::Stream& stream, collection::StreamId id) {
  return stream.count() - stream.bounds_after(id).begin;
}

std::uint64_t available_in_stream(const Keyspace& keyspace, const Awaited& awaited) {
  const collection::Stream* stream = find_stream(keyspace, awaited.key);
  if (!awaited.group) {
    const bool has_more = stream != nullptr && entries_after(*stream, awaited.after) > 0;
    return has_more ? UINT64_MAX : 0;
  }
  // Without the group, XREADGROUP replies with an error, which all its clients must get.
  if (stream == nullptr) return UINT64_MAX;
  const collection::ConsumerGroup* group = stream->groups.find(*awaited.group);
  return group == nullptr ? UINT64_MAX : entries_after(*stream, group->last_delivered);
}

}  // namespace

std::optional<Waiting> waiting_of(const Databases& databases, const Call& call,
                                  std::span<std::string> words) {
  if (!call.has(flag::kBlocking)) return std::nullopt;
  auto waiting = call.row->waits(databases[call.database], call.args, words);
  if (!waiting) return std::nullopt;
  for (Awaited& awaited : waiting->awaited) awaited.database = call.database;
  const auto is_missing = [&](const Awaited& awaited) {
    return awaited.type != Type::kStream && databases[call.database].find(awaited.key) == nullptr;
  };
  if (std::ranges::all_of(waiting->awaited, is_missing)) waiting->futile_until_ms = UINT64_MAX;
  std::ranges::sort(waiting->awaited);
  const auto repeated = std::ranges::unique(waiting->awaited);
  waiting->awaited.erase(repeated.begin(), repeated.end());
  return waiting;
}

std::uint64_t available(const Databases& databases, const Awaited& awaited) {
  const Keyspace& keyspace = databases[awaited.database];
  if (awaited.type == Type::kStream) return available_in_stream(keyspace, awaited);
  const Entry* entry = keyspace.find(awaited.key);
  return entry != nullptr && entry->type() == awaited.type ? entry->count() : 0;
}

std::expected<std::uint64_t, Reply> parse_timeout(std::string_view seconds) {
  constexpr long double kMsMax = 1LL << 62;
  const auto parsed = parse_long_double(seconds);
  if (!parsed) {
    return std::unexpected(Reply::error("ERR timeout is not a float or out of range"));
  }
  const long double ms = std::ceil(extended::product(*parsed, 1000));
  if (ms > kMsMax) return std::unexpected(Reply::error("ERR timeout is out of range"));
  if (ms < 0) return std::unexpected(Reply::error("ERR timeout is negative"));
  return static_cast<std::uint64_t>(ms);
}

}  // namespace holdfast::kv
