#include "search/search.hpp"

#include <optional>
#include <utility>

#include "base/work_meter.hpp"
#include "search/aggregate.hpp"
#include "search/description.hpp"
#include "search/ranking.hpp"

namespace holdfast::search {
namespace {

// Parses the command, calls action(command, budget), and turns a Refusal into an error.
template <class Action>
std::expected<void, Error> with_command(Verb verb, Words words, const Scope& scope,
                                        const Action& action) {
  const WorkMeter meter;
  Budget budget(scope);
  std::expected<void, Error> result;
  try {
    budget.spend(words.size() * 2 * price::kValue);
    switch (verb) {
      case Verb::kSearch:
        action(Ranking(words, budget), budget);
        break;
      case Verb::kAggregate:
        action(Aggregation(words, budget), budget);
        break;
      case Verb::kInfo:
        action(Description(words, budget), budget);
        break;
      case Verb::kTagValues:
        action(TagValues(words, budget), budget);
        break;
    }
  } catch (const TooMuchWork& refusal) {
    result = std::unexpected(Error{refusal.what(), true});
  } catch (const Refusal& refusal) {
    result = std::unexpected(Error{refusal.what(), false});
  }
  if (scope.work_done != nullptr) *scope.work_done += budget.spent();
  return result;
}

template <class Command>
Part run_command(const Command& command, const Index& index, const Scope& scope, bool is_alone,
                 Budget& budget) {
  const auto current = index.corpus().without_expired_fields(scope.now_ms, budget);
  return command.run(current ? *current : index.corpus(), scope, is_alone);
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

}  // namespace

std::expected<void, Error> answer(const Index& index, Verb verb, Words words, const Scope& scope,
                                  resp::ReplyWriter& out) {
  return with_command(verb, words, scope, [&](const auto& command, Budget& budget) {
    command.write(run_command(command, index, scope, true, budget), out);
  });
}

std::expected<std::string, Error> answer_part(const Index& index, Verb verb, Words words,
                                              const Scope& scope) {
  std::string bytes;
  const auto result = with_command(verb, words, scope, [&](const auto& command, Budget& budget) {
    bytes = encode(run_command(command, index, scope, false, budget));
  });
  if (!result) return std::unexpected(result.error());
  return bytes;
}

std::expected<void, Error> merge(std::span<const std::string_view> parts, Verb verb, Words words,
                                 const Scope& scope, resp::ReplyWriter& out) {
  return with_command(verb, words, scope, [&](const auto& command, Budget& budget) {
    Part all = join_parts(parts, budget);
    command.merge(all);
    command.write(all, out);
  });
}

std::vector<std::string> some_keys(const Index& index, std::size_t count, const Scope& scope) {
  return index.corpus().some_keys(count, scope);
}

}  // namespace holdfast::search
