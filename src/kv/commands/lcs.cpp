#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "base/integer.hpp"
#include "kv/commands/rows.hpp"
#include "kv/core/scratch_limit.hpp"
#include "kv/core/text.hpp"
#include "kv/store/typed.hpp"
#include "resp/errors.hpp"

// LCS: the longest common subsequence of two values.

namespace holdfast::kv {
namespace {

// Limit for the table of lengths, which takes four bytes for each pair of positions.
constexpr std::size_t kTableBytesMax = 64 << 20;

struct LcsOptions {
  bool length = false;
  bool matches = false;
  bool match_lengths = false;
  std::int64_t shortest_match = 0;
};

std::optional<Reply> parse_lcs_options(Args words, LcsOptions& out) {
  OptionReader in(words);
  while (in.has_more()) {
    if (in.take("minmatchlen", 1)) {
      out.shortest_match = std::max<std::int64_t>(in.integer(), 0);
    } else if (!in.set("len", out.length) && !in.set("idx", out.matches) &&
               !in.set("withmatchlen", out.match_lengths)) {
      in.fail();
    }
  }
  if (out.length && out.matches) {
    in.fail("ERR If you want both the length and indexes, please just use IDX.");
  }
  return in.error;
}

// A run of bytes that both values have, and where it begins in each of them.
struct Match {
  std::size_t a = 0;
  std::size_t b = 0;
  std::size_t size = 0;
};

class CommonSubsequence {
 public:
  CommonSubsequence(std::string_view a, std::string_view b)
      : a_(a), b_(b), lengths_((a.size() + 1) * (b.size() + 1)) {
    for (std::size_t i = 1; i <= a.size(); ++i) {
      for (std::size_t j = 1; j <= b.size(); ++j) {
        at(i, j) =
            a[i - 1] == b[j - 1] ? at(i - 1, j - 1) + 1 : std::max(at(i - 1, j), at(i, j - 1));
      }
    }
  }

  std::size_t size() const { return lengths_.back(); }

  // Returns the matches from the end to the beginning, as Redis lists them.
  std::vector<Match> matches() const {
    std::vector<Match> found;
    bool goes_on = false;
    for (std::size_t i = a_.size(), j = b_.size(); i > 0 && j > 0;) {
      if (a_[i - 1] == b_[j - 1]) {
        --i, --j;
        if (!goes_on) found.push_back({});
        found.back() = {i, j, found.back().size + 1};
        goes_on = true;
        continue;
      }
      at(i - 1, j) > at(i, j - 1) ? --i : --j;
      goes_on = false;
    }
    return found;
  }

 private:
  std::uint32_t& at(std::size_t i, std::size_t j) { return lengths_[i * (b_.size() + 1) + j]; }
  std::uint32_t at(std::size_t i, std::size_t j) const { return lengths_[i * (b_.size() + 1) + j]; }

  std::string_view a_;
  std::string_view b_;
  // The length of the longest common subsequence of the first i and the first j bytes.
  std::vector<std::uint32_t> lengths_;
};

Reply range_reply(std::size_t first, std::size_t size) {
  return Reply::array({size_reply(first), size_reply(first + size - 1)});
}

Reply list_matches(const CommonSubsequence& common, const LcsOptions& options) {
  Reply::Array list;
  for (const Match& match : common.matches()) {
    if (static_cast<std::int64_t>(match.size) < options.shortest_match) continue;
    Reply::Array item{range_reply(match.a, match.size), range_reply(match.b, match.size)};
    if (options.match_lengths) item.push_back(size_reply(match.size));
    list.push_back(Reply::array(std::move(item)));
  }
  return Reply::map({Reply::bulk("matches"), Reply::array(std::move(list)), Reply::bulk("len"),
                     size_reply(common.size())});
}

std::string text_of(const CommonSubsequence& common, std::string_view a) {
  std::string text;
  const auto matches = common.matches();
  for (auto match = matches.rbegin(); match != matches.rend(); ++match) {
    text += a.substr(match->a, match->size);
  }
  return text;
}

Reply do_lcs(const Keyspace& keyspace, Args args) {
  const auto first = find_string(keyspace, args[1]);
  const auto second = find_string(keyspace, args[2]);
  if (!first || !second) {
    return Reply::error("ERR The specified keys must contain string values");
  }
  LcsOptions options;
  if (auto error = parse_lcs_options(args.subspan(3), options)) return std::move(*error);
  const std::string_view a = view_or_empty(*first);
  const std::string_view b = view_or_empty(*second);
  if ((a.size() + 1) * (b.size() + 1) > kTableBytesMax / sizeof(std::uint32_t)) {
    return Reply::error(resp::ErrorCode::kLcsTooLarge, {std::to_string(kTableBytesMax)});
  }
  ScratchLimit::count((a.size() + 1) * (b.size() + 1) * sizeof(std::uint32_t));
  const CommonSubsequence common(a, b);
  if (options.matches) return list_matches(common, options);
  return options.length ? size_reply(common.size()) : Reply::bulk(text_of(common, a));
}

// An empty value counts as one byte, because LCS still processes the other value. LCS has a limit
// and an error of its own.
std::uint64_t work_of_pairs(const EstimatedCall& call) {
  constexpr std::uint64_t kPairWork = 16;
  const std::uint64_t work = kPairWork * (work_of_value(call.keyspace, call.args[1]) + 1) *
                             (work_of_value(call.keyspace, call.args[2]) + 1);
  return !has(call.rules, feature::kWorkLimits) ? work : std::min(work, kWorkMax);
}

}  // namespace

// clang-format off
constexpr Command kLcsCommands[] = {
    {.name = "lcs", .arity = -3, .keys = {1, 2, 1, Use::kRead}, .run = do_lcs,
     .work = {work_of_pairs}, .since = "7.0.0",
     .syntax = "key1 key2 [LEN] [IDX] [MINMATCHLEN length] [WITHMATCHLEN]",
     .summary = "Finds the longest subsequence that two strings share."},
};
// clang-format on
extern constexpr Rows kLcsRows{group::kString, feature::kStrings, kLcsCommands};

}  // namespace holdfast::kv
