#include "kv/commands/stream/stream_arguments.hpp"

#include "base/integer.hpp"
#include "base/work_meter.hpp"

namespace holdfast::kv {
namespace {

using collection::StreamId;

struct RangeEnd {
  StreamId id;
  bool is_excluded = false;
};

std::optional<RangeEnd> parse_range_end(std::string_view text, std::uint64_t missing_seq) {
  if (text == "-") return RangeEnd{};
  if (text == "+") return RangeEnd{collection::kHighestId};
  const bool is_excluded = text.starts_with('(');
  const auto id = parse_stream_id(text.substr(is_excluded ? 1 : 0), missing_seq);
  return id ? std::optional(RangeEnd{*id, is_excluded}) : std::nullopt;
}

}  // namespace

Reply invalid_stream_id() {
  return Reply::error("ERR Invalid stream ID specified as stream command argument");
}

std::optional<StreamId> parse_stream_id(std::string_view text, std::uint64_t missing_seq) {
  count_work(Effort::kParsing, 3 * text.size());
  const std::size_t dash = text.find('-');
  const auto ms = parse_unsigned<std::uint64_t>(text.substr(0, dash));
  const auto seq = dash == std::string_view::npos
                       ? std::optional(missing_seq)
                       : parse_unsigned<std::uint64_t>(text.substr(dash + 1));
  return ms && seq ? std::optional(StreamId{*ms, *seq}) : std::nullopt;
}

std::optional<std::vector<StreamId>> parse_stream_ids(Args words) {
  std::vector<StreamId> ids;
  ids.reserve(words.size());
  for (const std::string_view word : words) {
    const auto id = parse_stream_id(word);
    if (!id) return std::nullopt;
    ids.push_back(*id);
  }
  return ids;
}

std::expected<StreamId, Reply> parse_range_start(std::string_view text) {
  const auto start = parse_range_end(text, 0);
  if (!start) return std::unexpected(invalid_stream_id());
  if (!start->is_excluded) return start->id;
  if (start->id == collection::kHighestId) {
    return std::unexpected(Reply::error("ERR invalid start ID for the interval"));
  }
  return id_after(start->id);
}

std::expected<IdRange, Reply> parse_id_range(std::string_view first, std::string_view last) {
  const auto start = parse_range_start(first);
  if (!start) return std::unexpected(start.error());
  const auto end = parse_range_end(last, UINT64_MAX);
  if (!end) return std::unexpected(invalid_stream_id());
  if (!end->is_excluded) return IdRange{*start, end->id};
  if (end->id == StreamId()) {
    return std::unexpected(Reply::error("ERR invalid end ID for the interval"));
  }
  return IdRange{*start, id_before(end->id)};
}

Range find_entries(const collection::Stream& stream, const IdRange& ids) {
  if (ids.first > ids.last) return {};
  const std::uint64_t first = stream.count_below(ids.first);
  const std::uint64_t end =
      ids.last >= stream.last_id ? stream.count() : stream.count_below(id_after(ids.last));
  return {first, end - first};
}

Range entries_near(const collection::Stream& stream, const IdRange& ids) {
  if (ids.first > ids.last) return {};
  const std::uint64_t first = stream.cells().bounds_of(ids.first).begin;
  return {first, minus_or_zero(stream.bounds_after(ids.last).end, first)};
}

void add_entry(CellNeeds& needs, StreamId id) {
  const Range range = entries_near(*needs.stream, {id, id});
  needs.add_forward(range.first, std::min<std::uint64_t>(range.count, 1));
}

void needs_named_entries(CellNeeds& needs) {
  for (const std::string_view word : needs.args.subspan(2)) {
    const auto id = parse_stream_id(word);
    if (id && needs.ranges.size() < CellNeeds::kRangesMax) add_entry(needs, *id);
  }
}

}  // namespace holdfast::kv
