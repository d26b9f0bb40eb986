#include "frontend/commands/acl_rules.hpp"

#include <fmt/ranges.h>

#include <algorithm>
#include <initializer_list>
#include <ranges>

#include "frontend/commands/rows.hpp"
#include "frontend/core/login.hpp"
#include "frontend/core/redis_commands.hpp"
#include "frontend/core/text.hpp"
#include "kv/acl/users.hpp"

namespace holdfast::frontend {
namespace {

using kv::RuleError;

// Whether an ACL rule may name this command. That includes Redis commands that Holdfast lacks,
// because rules copied from Redis may name them; such rules have no effect. A name with a dot is
// assumed to be a module's command, and is accepted too.
bool is_known_command(std::string_view name) {
  const std::size_t bar = name.find('|');
  if (find_spec(name) != nullptr || name.substr(0, bar).contains('.')) return true;
  if (bar == std::string_view::npos) return !find_redis_command(name).empty();
  return !find_redis_command(name.substr(0, bar), name.substr(bar + 1)).empty();
}

// Whether the command has subcommands for the purposes of ACL rules. DEBUG counts as having none,
// as in Redis, so "+debug|x" is a valid rule for any x.
bool has_subcommands(std::string_view name) {
  if (name == "debug") return false;
  if (const kv::Command* spec = find_spec(name)) return !subcommands(*spec).empty();
  static const std::vector<std::string_view> kMissing = missing_redis_commands();
  const std::string prefix = std::string(name) + '|';
  return std::ranges::any_of(kMissing,
                             [&](std::string_view known) { return known.starts_with(prefix); });
}

// Validates the command name in an ACL rule. `allows` is true for "+name", and false for "-name".
// kv::Selector also passes the categories that Redis 8 has added, such as @json, which are valid.
std::optional<RuleError> check_name(bool allows, std::string_view name) {
  if (name.starts_with('@') || is_known_command(name)) return std::nullopt;
  const std::size_t bar = name.rfind('|');
  const std::string_view command = name.substr(0, bar);
  if (!is_known_command(command)) return RuleError::kUnknownCommand;
  const bool is_container = has_subcommands(command);
  if (is_container && name.ends_with("|help")) return std::nullopt;
  if (!allows) return RuleError::kUnknownCommand;
  if (command.contains('|')) return RuleError::kArgumentOfSubcommand;
  if (name.ends_with('|')) return RuleError::kSyntax;
  return is_container ? std::optional(RuleError::kUnknownCommand) : std::nullopt;
}

// Returns one string per ACL rule. A selector such as "(+get ~a)" may arrive as several arguments,
// "(+get" and "~a)", which are joined again here.
std::expected<std::vector<std::string>, Reply> join_selectors(kv::Args args) {
  std::vector<std::string> rules;
  std::optional<std::string_view> open;  // the first argument of an incomplete selector
  for (const std::string_view arg : args) {
    if (open) {
      rules.back() += " " + std::string(arg);
    } else {
      rules.emplace_back(arg);
      if (arg.starts_with('(')) open = arg;
    }
    if (arg.ends_with(')')) open.reset();
  }
  if (!open) return rules;
  return std::unexpected(
      Reply::error("ERR Unmatched parenthesis in acl selector starting at " + quoted(*open) + "."));
}

// Replaces a password in the rule with its hash, so that no password reaches the log or the state.
std::string with_hash(const std::string& rule) {
  const bool adds = rule.starts_with('>');
  if (!adds && !rule.starts_with('<')) return rule;
  return (adds ? "#" : "!") + password_hash(std::string_view(rule).substr(1));
}

// Removes rules that ACL LIST of Redis or Valkey prints, and that change nothing here:
//  - Every user may use all databases, so `alldbs` says nothing new.
//  - ACL LIST may print a key pattern after "~*", as in "~* ~a", although ACL SETUSER rejects that.
//    The redundant "~a" is dropped if the rules look like the output of ACL LIST.
// Returns an error for a rule that restricts a user to some databases. Holdfast can't enforce such
// a rule, and dropping it would give the user all databases.
std::optional<Reply> drop_needless_rules(std::vector<std::string>& rules) {
  const auto has_one_of = [&](std::initializer_list<std::string_view> words) {
    return std::ranges::find_first_of(rules, words) != rules.end();
  };
  const bool is_listed = has_one_of({"resetchannels", "&*"}) && has_one_of({"+@all", "-@all"});
  std::vector<std::string> kept;
  for (std::string& rule : rules) {
    if (same_word(rule, "resetdbs") || same_word(std::string_view(rule).substr(0, 3), "db=")) {
      return Reply::error("ERR Error in ACL SETUSER modifier " + quoted(rule) +
                          ": Holdfast can't limit a user to some databases, and this user would "
                          "get all of them. Limit its keys by patterns instead");
    }
    const bool is_covered = is_listed && !kept.empty() && kept.back() == "~*" &&
                            rule.find_first_of("~%") == 0 && !kv::User().apply(rule);
    if (!is_covered && !same_word(rule, "alldbs")) kept.push_back(std::move(rule));
  }
  rules = std::move(kept);
  return std::nullopt;
}

// If `rule` is a selector such as "(alldbs +get)", applies the function above to the rules inside.
std::optional<Reply> drop_needless_rules(std::string& rule) {
  if (!rule.starts_with('(')) return std::nullopt;
  std::vector<std::string> inner;
  for (const auto word :
       std::views::split(std::string_view(rule).substr(1, rule.size() - 2), ' ')) {
    inner.emplace_back(word.begin(), word.end());
  }
  auto refusal = drop_needless_rules(inner);
  if (!refusal) rule = fmt::format("({})", fmt::join(inner, " "));
  return refusal;
}

}  // namespace

std::expected<std::vector<std::string>, Reply> rules_for_log(kv::Args args, kv::User user) {
  auto rules = join_selectors(args);
  if (!rules) return rules;
  if (auto refusal = drop_needless_rules(*rules)) return std::unexpected(std::move(*refusal));
  for (std::string& rule : *rules) {
    std::string logged = with_hash(rule);
    if (auto refusal = drop_needless_rules(logged)) return std::unexpected(std::move(*refusal));
    if (const auto error = user.apply(logged, check_name)) {
      return std::unexpected(kv::refused_rule(rule, *error));
    }
    rule = std::move(logged);
  }
  return rules;
}

}  // namespace holdfast::frontend
