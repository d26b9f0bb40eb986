#include "kv/stream_arguments.hpp"

#include <algorithm>
#include <utility>

#include "base/integer.hpp"
#include "kv/common_replies.hpp"
#include "kv/text.hpp"

namespace holdfast::kv {
namespace {

using collection::StreamId;

// Redis stores a stream in nodes of this many entries. After "~", it removes only whole nodes, and
// by default at most a hundred of them.
constexpr std::uint64_t kNodeEntries = 100;
constexpr std::uint64_t kDefaultLimit = 100 * kNodeEntries;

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

std::expected<bool, Reply> Trimming::parse_option(Args& words) {
  if (words.size() < 2) return false;
  if (same_word(words[0], "maxlen") || same_word(words[0], "minid")) {
    const By by = same_word(words[0], "maxlen") ? By::kLength : By::kId;
    if (auto error = parse_threshold(words, by)) return std::unexpected(std::move(*error));
    return true;
  }
  if (!same_word(words[0], "limit")) return false;
  const auto limit = parse_integer(words[1]);
  if (!limit) return std::unexpected(not_an_integer());
  if (*limit < 0) return std::unexpected(Reply::error("ERR The LIMIT argument must be >= 0."));
  limit_ = static_cast<std::uint64_t>(*limit);
  words = words.subspan(2);
  return true;
}

std::optional<Reply> Trimming::parse_threshold(Args& words, By by) {
  if (by_ != By::kNothing) {
    return Reply::error(
        "ERR syntax error, MAXLEN and MINID options at the same time are not compatible");
  }
  words = words.subspan(1);
  is_approximate_ = words.size() > 1 && words[0] == "~";
  if (is_approximate_ || (words.size() > 1 && words[0] == "=")) words = words.subspan(1);
  if (by == By::kLength) {
    const auto length = parse_integer(words[0]);
    if (!length) return not_an_integer();
    if (*length < 0) return Reply::error("ERR The MAXLEN argument must be >= 0.");
    length_max_ = static_cast<std::uint64_t>(*length);
  } else {
    const auto id = parse_stream_id(words[0]);
    if (!id) return invalid_stream_id();
    first_id_ = *id;
  }
  by_ = by;
  words = words.subspan(1);
  return std::nullopt;
}

std::optional<Reply> Trimming::refuse(bool is_required) const {
  if (by_ == By::kNothing && limit_.value_or(0) > 0) {
    return Reply::error(
        "ERR syntax error, LIMIT cannot be used without specifying a trimming strategy");
  }
  if (by_ == By::kNothing && is_required) {
    return Reply::error("ERR syntax error, XTRIM must be called with a trimming strategy");
  }
  if (limit_ && !is_approximate_) {
    return Reply::error("ERR syntax error, LIMIT cannot be used without the special ~ option");
  }
  return std::nullopt;
}

// Clients and their tests expect that "~" leaves as many entries as in Redis. It would not be
// slower to remove exactly the surplus. A node of Redis begins at every hundredth entry that is
// added to a stream. If an earlier command has cut the first node, the rest of it can be removed.
std::uint64_t Trimming::count(const collection::Stream& stream) const {
  std::uint64_t surplus = 0;
  if (by_ == By::kLength) surplus = stream.count() - std::min(stream.count(), length_max_);
  if (by_ == By::kId) surplus = stream.count_below(first_id_);
  if (!is_approximate_) return surplus;
  const std::uint64_t limit = limit_.value_or(kDefaultLimit);
  if (limit > 0) surplus = std::min(surplus, limit);
  if (surplus == stream.count()) return surplus;
  const std::uint64_t removed =
      rules_ >= kRulesCloserToRedis ? stream.entries_added - stream.count() : 0;
  return surplus - std::min(surplus, (removed + surplus) % kNodeEntries);
}

}  // namespace holdfast::kv
