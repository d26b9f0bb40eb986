#include "kv/core/call.hpp"

#include <utility>

#include "base/integer.hpp"
#include "kv/core/common_replies.hpp"

namespace holdfast::kv {
namespace {

constexpr std::string_view kDatabase = "|db";
constexpr std::string_view kFull = "|full";
constexpr std::string_view kUser = "|user";
constexpr std::string_view kForShard = "|shard";
constexpr std::string_view kAtAddress = "|at";
constexpr std::string_view kAs = "|as";
constexpr std::string_view kRoute = "|route";
constexpr std::string_view kPop = "|pop";
constexpr std::string_view kInResp3 = "|resp3";
constexpr std::string_view kAsPart = "|part";
constexpr std::string_view kPaging = "|paging";

}  // namespace

std::expected<std::uint32_t, Reply> parse_database(std::string_view word, std::uint32_t count) {
  const auto number = parse_integer(word);
  if (!number) return std::unexpected(not_an_integer());
  if (*number < INT32_MIN || *number > INT32_MAX) {
    return std::unexpected(
        Reply::error("ERR value is out of range, value must between -2147483648 and 2147483647"));
  }
  if (*number < 0 || *number >= count) return std::unexpected(no_such_database());
  return static_cast<std::uint32_t>(*number);
}

std::expected<Once, Reply> parse_once(Args args) {
  const auto positive_at = [&](std::size_t at) {
    return static_cast<std::uint64_t>(
        std::max<std::int64_t>(parse_integer(args[at]).value_or(0), 0));
  };
  if (args.size() < 4) return std::unexpected(wrong_arity("once"));
  Once once{.session = positive_at(1), .request = positive_at(2)};
  if (once.session == 0 || once.request == 0) return std::unexpected(not_an_integer());
  if (!same_word(args[3], "ack")) return once;
  if (args.size() < 6) return std::unexpected(wrong_arity("once"));
  once.lowest_awaited = positive_at(4);
  if (once.lowest_awaited == 0) return std::unexpected(not_an_integer());
  if (once.lowest_awaited <= once.request) return once;
  return std::unexpected(Reply::error("ERR ACK is above the number of the request itself"));
}

Call read_markers(Args logged) {
  Call call{.words = logged};
  Args& words = call.words;
  if (words.empty() || !words[0].starts_with('|')) return call;
  const auto take_flag = [&](std::string_view marker) {
    const bool is_next = words.size() > 1 && words[0] == marker;
    if (is_next) words = words.subspan(1);
    return is_next;
  };
  const auto take_text = [&](std::string_view marker) {
    const bool is_next = words.size() > 2 && words[0] == marker && !words[1].empty();
    return is_next ? std::exchange(words, words.subspan(2))[1] : std::string_view();
  };
  call.routing = take_text(kRoute);
  call.pop = take_text(kPop);
  if (words.size() > 3 && words[0] == kAs) {
    const auto created_at = parse_unsigned<std::uint64_t>(words[2]);
    if (!created_at) return call;
    call.sender = {words[1], Index(*created_at)};
    words = words.subspan(3);
  }
  call.limits.memory_is_full = take_flag(kFull);
  if (words.size() > 2 && words[0] == kUser) {
    call.limits.user = words[1];
    words = words.subspan(2);
  }
  call.limits.is_for_shard = take_flag(kForShard);
  call.limits.address = take_text(kAtAddress);
  call.search_form.is_resp3 = take_flag(kInResp3);
  call.search_form.is_part = take_flag(kAsPart);
  call.search_form.paging = take_text(kPaging);
  if (words.size() < 3 || words[0] != kDatabase) return call;
  const auto number = parse_integer(words[1]);
  if (!number || *number < 1 || *number >= kDatabasesMax) return call;
  call.database = static_cast<std::uint32_t>(*number);
  words = words.subspan(2);
  return call;
}

LoggedWords::LoggedWords(const Call& call) : words_(call.words) {
  if (!call.routing.empty()) {
    marked_.reserve(2 + call.words.size());
    marked_.push_back(kRoute);
    marked_.push_back(call.routing);
  }
  if (!call.pop.empty()) {
    marked_.reserve(marked_.size() + 2 + call.words.size());
    marked_.push_back(kPop);
    marked_.push_back(call.pop);
  }
  if (call.sender) {
    created_at_ = std::to_string(call.sender->created_at.value());
    marked_.insert(marked_.end(), {kAs, call.sender->name, created_at_});
  }
  if (call.limits.memory_is_full) marked_.push_back(kFull);
  if (call.limits.user) marked_.insert(marked_.end(), {kUser, *call.limits.user});
  if (call.limits.is_for_shard) marked_.push_back(kForShard);
  if (!call.limits.address.empty())
    marked_.insert(marked_.end(), {kAtAddress, call.limits.address});
  if (call.search_form.is_resp3) marked_.push_back(kInResp3);
  if (call.search_form.is_part) marked_.push_back(kAsPart);
  if (!call.search_form.paging.empty())
    marked_.insert(marked_.end(), {kPaging, call.search_form.paging});
  if (call.database != 0) {
    database_ = std::to_string(call.database);
    marked_.insert(marked_.end(), {kDatabase, database_});
  }
  if (marked_.empty()) return;
  marked_.insert(marked_.end(), call.words.begin(), call.words.end());
  words_ = marked_;
}

}  // namespace holdfast::kv
