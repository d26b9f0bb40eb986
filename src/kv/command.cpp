#include "kv/command.hpp"

#include <algorithm>
#include <array>
#include <boost/unordered/unordered_flat_map.hpp>

#include "base/check.hpp"
#include "base/overload.hpp"
#include "kv/handlers.hpp"
#include "kv/text.hpp"

namespace holdfast::kv {
namespace {

const Command* find_row(std::string_view lower_case_name) {
  static const auto kRows = [] {
    boost::unordered_flat_map<std::string_view, const Command*, std::hash<std::string_view>> rows;
    for (const Command& command : command_rows()) rows.emplace(command.spec.name, &command);
    return rows;
  }();
  const auto at = kRows.find(lower_case_name);
  return at == kRows.end() ? nullptr : at->second;
}

// Finds a command that a client may send. That excludes the internal ones.
const Command* find_public(Args args) {
  const std::string_view name = args[0];
  if (name.size() > kNameMax || name.find('|') != std::string_view::npos) return nullptr;
  std::array<char, 2 * kNameMax + 1> buffer;
  char* end = std::ranges::transform(name, buffer.begin(), lower).out;
  const auto words = [&] {
    return std::string_view(buffer.data(), static_cast<std::size_t>(end - buffer.data()));
  };
  if (const Command* command = find_row(words())) return command;
  if (args.size() < 2 || args[1].size() > kNameMax) return nullptr;
  *end++ = '|';
  end = std::ranges::transform(args[1], end, lower).out;
  return find_row(words());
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
  const Keyspace& keyspace = reading.databases[reading.database];
  return std::visit(
      Overload{
          [&](ReadHandler handler) { return handler(keyspace, args); },
          [&](ContextReadHandler handler) { return handler(keyspace, reading.context, args); },
          [&](ScriptHandler handler) { return handler(reading, nullptr, args); },
          [&](RulesReadHandler handler) { return handler(keyspace, reading.rules, args); },
          [&](WriteHandler) -> Reply {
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
