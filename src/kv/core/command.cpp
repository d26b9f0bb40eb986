#include "kv/core/command.hpp"

#include <algorithm>
#include <boost/unordered/unordered_flat_map.hpp>

#include "base/check.hpp"
#include "base/overload.hpp"
#include "kv/commands/handlers.hpp"
#include "kv/core/text.hpp"

namespace holdfast::kv {
namespace {

// Makes a number of a name, with five bits for each letter or underscore, whatever its case.
// Numbers are found faster than texts. Returns zero for a word that can't be a name.
using NameCode = std::pair<std::uint64_t, std::uint64_t>;
NameCode code_of(std::string_view word) {
  constexpr std::size_t kLettersMax = 128 / 5;
  if (word.size() > kLettersMax) return {};
  std::uint64_t high = 0, low = 0;
  for (const char c : word) {
    const int small = c | 0x20;
    if ((small < 'a' || small > 'z') && c != '_') return {};
    high = high << 5 | low >> 59;
    low = low << 5 | static_cast<std::uint64_t>(c & 0x1f);
  }
  return {high, low};
}
struct NameHash {
  std::size_t operator()(const NameCode& code) const { return code.first + code.second; }
};
template <class Value>
using ByName = boost::unordered_flat_map<NameCode, Value, NameHash>;

// A command, or a container of subcommands.
struct FirstWord {
  const Command* command = nullptr;
  ByName<const Command*> subcommands;
};

ByName<FirstWord> index_rows() {
  ByName<FirstWord> index;
  for (const Command& command : command_rows()) {
    const std::string_view name = command.spec.name;
    const std::size_t bar = name.find('|');
    const NameCode first = code_of(name.substr(0, bar)), last = code_of(name.substr(bar + 1));
    CHECK(first != NameCode() && last != NameCode());
    (command.spec.is_subcommand() ? index[first].subcommands[last] : index[first].command) =
        &command;
  }
  return index;
}

// Finds a command that a client may send. That excludes the internal ones.
const Command* find_public(Args args) {
  static const ByName<FirstWord> kIndex = index_rows();
  const auto first = kIndex.find(code_of(args[0]));
  if (first == kIndex.end()) return nullptr;
  const auto& [command, subcommands] = first->second;
  if (command != nullptr || args.size() < 2) return command;
  const auto second = subcommands.find(code_of(args[1]));
  return second == subcommands.end() ? nullptr : second->second;
}

ReadContext next_context(Execution& execution) {
  return {.now_ms = execution.keyspace().now_ms(),
          .seed = execution.next_seed(),
          .is_replicated = true,
          .keys_read = execution.keys_read};
}

}  // namespace

const Command* find_handler(Args args) {
  return args[0].starts_with('|') ? find_internal(args[0]) : find_public(args);
}

const Command* find_in_force(const PlacedCommand& placed, std::uint32_t rules) {
  if (!placed.is_in_force(rules)) return nullptr;
  const Command* command = find_handler(placed.words);
  const bool is_in_force = command != nullptr && command->rules <= rules;
  return is_in_force && arity_matches(command->spec, placed.words.size()) ? command : nullptr;
}

Reply execute(const Command& command, Execution& execution, Args args) {
  return std::visit(Overload{
                        [&](ReadHandler handler) { return handler(execution.keyspace(), args); },
                        [&](ContextReadHandler handler) {
                          return handler(execution.keyspace(), next_context(execution), args);
                        },
                        [&](RulesReadHandler handler) {
                          return handler(execution.keyspace(), execution.rules, args);
                        },
                        [&](WriteHandler handler) { return handler(execution, args); },
                        [&](ScriptHandler handler) {
                          return handler(reading_of(execution, next_context(execution)), &execution,
                                         args);
                        },
                    },
                    command.handler);
}

Reply execute(const Command& command, const Reading& reading, Args args) {
  if (const auto* handler = std::get_if<ScriptHandler>(&command.handler)) {
    return (*handler)(reading, nullptr, args);
  }
  return execute(command, reading.databases[reading.database], reading.rules, reading.context,
                 args);
}

Reply execute(const Command& command, const Keyspace& keyspace, std::uint32_t rules,
              const ReadContext& context, Args args) {
  return std::visit(
      Overload{
          [&](ReadHandler handler) { return handler(keyspace, args); },
          [&](ContextReadHandler handler) { return handler(keyspace, context, args); },
          [&](RulesReadHandler handler) { return handler(keyspace, rules, args); },
          [&](auto) -> Reply {
            check_failed("read() was called with a command that writes", command.spec.name);
          },
      },
      command.handler);
}

const CommandSpec* find_command(Args args) {
  const Command* command = find_public(args);
  return command == nullptr ? nullptr : &command->spec;
}

bool arity_matches(const CommandSpec& spec, std::size_t argument_count) {
  return spec.arity >= 0 ? argument_count == static_cast<std::size_t>(spec.arity)
                         : argument_count >= static_cast<std::size_t>(-spec.arity);
}

Reply wrong_arity(std::string_view lower_case_name) {
  return Reply::error("ERR wrong number of arguments for '" + std::string(lower_case_name) +
                      "' command");
}

Reply unknown_command(Args args) {
  constexpr std::size_t kShownMax = 128;
  std::string shown;
  for (const std::string_view arg : args.subspan(1)) {
    if (shown.size() >= kShownMax) break;
    shown += "'" + printable(arg, kShownMax - shown.size()) + "' ";
  }
  return Reply::error("ERR unknown command '" + printable(args[0], kShownMax) +
                      "', with args beginning with: " + shown);
}

Reply not_in_force(Args args) {
  return Reply::error("ERR '" + printable(args[0], 128) +
                      "' can be used as soon as all nodes run a version of Holdfast that has it");
}

}  // namespace holdfast::kv
