// FT.CONFIG. Its options have no effect, because a search must give the same result at each node.
// The names, the replies and the texts of errors are those of RediSearch 8.0.
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <expected>
#include <ranges>

#include "base/integer.hpp"
#include "frontend/commands/rows.hpp"
#include "frontend/core/text.hpp"

namespace holdfast::frontend {
namespace {

struct SearchOption {
  enum class Takes : std::uint8_t {
    kNumber,  // an integer >= `least`
    kChoice,
    // The option limits the size of results in Redis, but Holdfast has no such limit. A value >=
    // `least` is accepted: an application that sets a high limit just wants complete results. A
    // lower value is rejected, because the application would expect results to be cut off.
    kHigherLimit,
    kSameValue,  // only `initial` is accepted, because another value would change results
    kNothing,    // can't be set, because Redis accepts the option only at startup
  };

  std::string_view name;
  Takes takes;
  std::string_view initial;  // the default value; shown as null if empty
  std::int64_t least = 0;
  std::string_view choices = "true|false";
};

constexpr std::string_view kUnlimited = "unlimited";
// Stands for "no limit" in the options that Redis always shows as a number.
constexpr std::string_view kHighestLimit = "9223372036854775807";

constexpr auto kSearchOptions = [] {
  using enum SearchOption::Takes;
  return std::to_array<SearchOption>({
      {"TIMEOUT", kNumber, "0"},
      {"ON_TIMEOUT", kChoice, "return", 0, "return|fail"},
      {"ON_OOM", kChoice, "fail", 0, "return|fail|ignore"},
      {"MAXSEARCHRESULTS", kHigherLimit, kUnlimited, 10'000},
      {"MAXAGGREGATERESULTS", kHigherLimit, kUnlimited, 10'000},
      {"MAX_AGGREGATE_GROUPS", kHigherLimit, kHighestLimit, 1'000'000},
      {"MAXEXPANSIONS", kHigherLimit, kHighestLimit, 200},
      {"MAXPREFIXEXPANSIONS", kHigherLimit, kHighestLimit, 200},
      {"INDEX_CURSOR_LIMIT", kHigherLimit, kHighestLimit, 128},
      {"DEFAULT_DIALECT", kSameValue, "1"},
      {"DEFAULT_SCORER", kSameValue, "BM25STD"},
      {"MINPREFIX", kSameValue, "2"},
      {"MINSTEMLEN", kSameValue, "3"},
      {"CURSOR_MAX_IDLE", kSameValue, "300000"},
      {"ENABLE_UNSTABLE_FEATURES", kSameValue, "false"},
      {"BM25STD_TANH_FACTOR", kNumber, "4", 1},
      {"MIN_PHONETIC_TERM_LEN", kNumber, "3", 1},
      {"WORKERS", kNumber, "0"},
      {"MIN_OPERATION_WORKERS", kNumber, "4"},
      {"GCSCANSIZE", kNumber, "100", 1},
      {"FORK_GC_RUN_INTERVAL", kNumber, "30", 1},
      {"FORK_GC_RETRY_INTERVAL", kNumber, "5", 1},
      {"FORK_GC_CLEAN_THRESHOLD", kNumber, "100"},
      {"FORKGC_SLEEP_BEFORE_EXIT", kNumber, "0"},
      {"UNION_ITERATOR_HEAP", kNumber, "20", 1},
      {"VSS_MAX_RESIZE", kNumber, "0"},
      {"INDEXER_YIELD_EVERY_OPS", kNumber, "1000", 1},
      {"BG_INDEX_SLEEP_DURATION_US", kNumber, "1", 1},
      {"_BG_INDEX_MEM_PCT_THR", kNumber, "100"},
      {"_NUMERIC_RANGES_PARENTS", kNumber, "0"},
      {"_NUMERIC_COMPRESS", kChoice, "false"},
      {"_FORK_GC_CLEAN_NUMERIC_EMPTY_NODES", kChoice, "true"},
      {"_FREE_RESOURCE_ON_THREAD", kChoice, "true"},
      {"_PRINT_PROFILE_CLOCK", kChoice, "true"},
      {"_PRIORITIZE_INTERSECT_UNION_CHILDREN", kChoice, "false"},
      {"EXTLOAD", kNothing, ""},
      {"FRISOINI", kNothing, ""},
      {"NOGC", kNothing, "false"},
      {"GC_POLICY", kNothing, "fork"},
      {"NO_MEM_POOLS", kNothing, "false"},
      {"MAXDOCTABLESIZE", kNothing, "1000000"},
      {"PARTIAL_INDEXED_DOCS", kNothing, "false"},
      {"RAW_DOCID_ENCODING", kNothing, "false"},
      {"MULTI_TEXT_SLOP", kNothing, "100"},
      {"BG_INDEX_SLEEP_GAP", kNothing, "100"},
      {"TIERED_HNSW_BUFFER_LIMIT", kNothing, "1024"},
  });
}();

// Returns the value as FT.CONFIG GET shows it, or the text of an error.
std::expected<std::string, std::string> parse_search_option(const SearchOption& option,
                                                            std::string_view value) {
  using enum SearchOption::Takes;
  if (same_word(value, option.initial)) return std::string(option.initial);
  if (option.takes == kSameValue) {
    return std::unexpected(fmt::format(
        "ERR {} is always {} in Holdfast, because another value would change the results of "
        "searches",
        option.name, option.initial));
  }
  if (option.takes == kChoice) {
    for (const auto choice : std::views::split(option.choices, '|')) {
      if (same_word(value, std::string_view(choice))) return lower(value);
    }
    return std::unexpected(fmt::format("Invalid {} value", option.name));
  }
  const auto number = parse_integer(value);
  if (!number) return std::unexpected("Could not convert argument to expected type");
  if (*number >= option.least) return std::string(value);
  if (*number < 0 && option.initial == kUnlimited) return std::string(kUnlimited);
  if (*number < 0 || option.takes == kNumber)
    return std::unexpected("Value is outside acceptable bounds");
  return std::unexpected(
      fmt::format("ERR Holdfast does not enforce {}, so it accepts no limit below {}", option.name,
                  option.least));
}

// FT.CONFIG GET option: `*` stands for all options, but there are no other patterns.
Reply do_search_config_get(LocalCall& call) {
  const auto& changed = call.services.shared.search_options;
  std::vector<Reply> items;
  for (const SearchOption& option : kSearchOptions) {
    if (call.args[2] != "*" && !same_word(call.args[2], option.name)) continue;
    const auto found = changed.find(option.name);
    const std::string_view value = found == changed.end() ? option.initial : found->second;
    items.push_back(Reply::status(std::string(option.name)));
    items.push_back(value.empty() ? Reply::null() : Reply::bulk_of(value));
  }
  return Reply::streams(std::move(items));
}

// FT.CONFIG SET option value. The only effect is that FT.CONFIG GET at this node returns the new
// value, until the node restarts.
Reply do_search_config_set(LocalCall& call) {
  const auto* option = std::ranges::find_if(
      kSearchOptions, [&](const SearchOption& row) { return same_word(call.args[2], row.name); });
  if (option == kSearchOptions.end()) return Reply::error("Invalid option");
  if (option->takes == SearchOption::Takes::kNothing)
    return Reply::error("Not modifiable at runtime");
  if (call.args.size() < 4) return Reply::error("Expected an argument, but none provided");
  auto value = parse_search_option(*option, call.args[3]);
  if (!value) return Reply::error(std::move(value.error()));
  call.services.shared.search_options[option->name] = std::move(*value);
  return call.args.size() > 4 ? Reply::status("EXCESSARGS") : Reply::ok();
}

constexpr kv::Categories kSearchAdmin = categories({"admin", "search"});

}  // namespace

// clang-format off
constexpr LocalCommand kSearchConfigTable[] = {
    {.spec = {.name = "ft.config", .arity = -2, .categories = kSearchAdmin, .since = "8.0.0",
     .summary = "The options of Redis's search module."}, .kind = Kind::kContainer},
    {.spec = {.name = "ft.config|get", .arity = -3, .categories = kSearchAdmin, .since = "8.0.0",
     .syntax = "option", .summary = "Shows an option of Redis's search module, or all for `*`."},
     .run = do_search_config_get},
    help_of("ft.config|help", group::kSearch, "8.0.0", kSearchAdmin),
    {.spec = {.name = "ft.config|set", .arity = -3,
     .audit = audit::kSettings, .categories = kSearchAdmin, .since = "8.0.0",
     .syntax = "option value", .summary = "Accepts an option that changes no result."},
     .run = do_search_config_set},
};
// clang-format on
constexpr LocalRows kSearchConfigRows{group::kSearch, kSearchConfigTable};

}  // namespace holdfast::frontend
