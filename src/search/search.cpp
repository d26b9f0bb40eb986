#include "search/search.hpp"

#include <algorithm>
#include <functional>
#include <optional>
#include <type_traits>
#include <utility>

#include "base/work_meter.hpp"
#include "search/aggregate.hpp"
#include "search/cursor_rows.hpp"
#include "search/description.hpp"
#include "search/ranking.hpp"

namespace holdfast::search {
namespace {

// Opening a cursor may hold more rows than a reply, because they are packed right afterwards.
Scope with_room_for_cursor(Scope scope) {
  if (Paging::kind_of(scope.paging) == Paging::Kind::kOpenCursor)
    scope.bytes_max = std::max(scope.bytes_max, std::min(4 * scope.bytes_max, Scope().bytes_max));
  return scope;
}

// Parses the command, returns action(command, budget), and turns a Refusal into an error.
template <class Result, class Action>
std::expected<Result, Error> with_command(Verb verb, Words words, const Scope& scope,
                                          const Action& action) {
  const WorkMeter meter;
  Budget budget(with_room_for_cursor(scope));
  std::expected<Result, Error> result;
  try {
    budget.spend(words.size() * 2 * price::kValue);
    switch (verb) {
      case Verb::kSearch:
        result = action(Ranking(words, budget), budget);
        break;
      case Verb::kAggregate:
        result = action(Aggregation(words, budget), budget);
        break;
      case Verb::kInfo:
        result = action(Description(words, budget), budget);
        break;
      case Verb::kTagValues:
        result = action(TagValues(words, budget), budget);
        break;
    }
  } catch (const TooMuchWork& refusal) {
    result = std::unexpected(Error{refusal.what(), refusal.needed});
  } catch (const Refusal& refusal) {
    result = std::unexpected(Error{refusal.what()});
  }
  if (scope.work_done != nullptr) *scope.work_done += budget.spent();
  return result;
}

Paging paging_of(const Scope& scope, Budget& budget) {
  budget.spend(scope.paging.size() * price::kStep);
  return Paging::decode(scope.paging);
}

template <class Command>
Part run_command(const Command& command, const Index& index, const Scope& scope,
                 const Paging& paging, bool is_alone, Budget& budget) {
  const auto current = index.corpus().without_expired_fields(scope.now_ms, budget);
  return command.run(current ? *current : index.corpus(), scope, paging, is_alone);
}

Part join_parts(std::span<const std::string_view> parts, Budget& budget) {
  Part all;
  for (const std::string_view bytes : parts) {
    budget.spend(bytes.size());
    std::optional<Part> part = decode_part(bytes);
    if (!part) refuse(kBadPart);
    all.total += part->total;
    all.nearest = part->nearest;
    if (all.words.empty()) all.words = std::move(part->words);
    for (Row& row : part->rows) all.rows.push_back(std::move(row));
  }
  budget.spend_on_sorting(all.rows.size(), price::kValue);
  return all;
}

// Returns the Paging for the next request, which repeats the search and loads the page's documents.
// Writes between the two requests may shift other rows into the page. So the Paging also includes
// some rows before and after the page. This margin grows with each retry.
template <class Command>
Paging next_round(const Command& command, Part all, std::uint8_t round) {
  constexpr std::uint8_t kRoundsMax = 3;
  if (round >= kRoundsMax) return {};
  command.merge(all, std::uint64_t{8} << (3 * round));
  Paging next{.kind = Paging::Kind::kLatePage, .round = static_cast<std::uint8_t>(round + 1)};
  for (Row& row : all.rows) next.rows.rows.emplace_back().key = std::move(row.key);
  return next;
}

// Replaces the rows of a cursor's page by the fully `loaded` rows from the shards, in page order.
Part cursor_page(const Aggregation& command, Part page, Part loaded) {
  if (!command.loads_late()) return page;
  std::ranges::sort(loaded.rows,
                    [](const Row& a, const Row& b) { return compare(a.order, b.order) < 0; });
  page.rows = std::move(loaded.rows);
  return page;
}

template <class Command>
Unfinished finish(const Command& command, Paging paging, Part result, resp::ReplyWriter& out) {
  if constexpr (std::is_same_v<Command, Aggregation>) {
    if (paging.kind == Paging::Kind::kOpenCursor) return encode_cursor(result);
    if (paging.kind == Paging::Kind::kCursorPage)
      result = cursor_page(command, std::move(paging.rows), std::move(result));
  }
  if constexpr (std::is_same_v<Command, Description>) Description::add_cursors(paging.rows, result);
  command.write(result, out);
  return std::nullopt;
}

// The work limit (10 ms) for parsing a command in plan_of() and uses_fields_from(). The limit is
// low, because both functions block the node's event loop.
constexpr Scope kQuickLook{.work_max = 10'000'000};

}  // namespace

std::expected<Unfinished, Error> answer(const Index& index, Verb verb, Words words,
                                        const Scope& scope, resp::ReplyWriter& out) {
  return with_command<Unfinished>(verb, words, scope, [&](const auto& command, Budget& budget) {
    Paging paging = paging_of(scope, budget);
    Part result = run_command(command, index, scope, paging, true, budget);
    return finish(command, std::move(paging), std::move(result), out);
  });
}

std::expected<std::string, Error> answer_part(const Index& index, Verb verb, Words words,
                                              const Scope& scope) {
  return with_command<std::string>(verb, words, scope, [&](const auto& command, Budget& budget) {
    return encode(run_command(command, index, scope, paging_of(scope, budget), false, budget));
  });
}

std::expected<Unfinished, Error> merge(std::span<const std::string_view> parts, Verb verb,
                                       Words words, const Scope& scope, resp::ReplyWriter& out) {
  return with_command<Unfinished>(verb, words, scope, [&](const auto& command, Budget& budget) {
    Paging paging = paging_of(scope, budget);
    const bool is_late_page = paging.kind == Paging::Kind::kLatePage;
    if (!is_late_page || paging.round > 0) {
      Part all = join_parts(parts, budget);
      if (paging.kind != Paging::Kind::kCursorPage) command.merge(all);
      const auto is_loaded = [loading = Loading(paging, false)](const Row& row) {
        return loading.wants(row.key);
      };
      if (!is_late_page || std::ranges::all_of(all.rows, std::ref(is_loaded)))
        return finish(command, std::move(paging), std::move(all), out);
    }
    return Unfinished(next_round(command, join_parts(parts, budget), paging.round).encode());
  });
}

Plan plan_of(Verb verb, Words words) {
  const auto plan = [](const auto& command, Budget&) { return command.plan(); };
  return with_command<Plan>(verb, words, kQuickLook, plan).value_or(Plan());
}

bool uses_fields_from(std::size_t first, const Definition& definition, Verb verb, Words words) {
  const auto uses = [&](const auto& command, Budget&) {
    return command.uses_fields_from(first, definition);
  };
  return with_command<bool>(verb, words, kQuickLook, uses).value_or(true);
}

std::vector<std::string> some_keys(const Index& index, std::size_t count, const Scope& scope) {
  return index.corpus().some_keys(count, scope);
}

}  // namespace holdfast::search
