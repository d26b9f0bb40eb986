#include "tools/import/users.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <expected>
#include <ranges>
#include <set>

#include "frontend/commands/acl_rules.hpp"
#include "kv/acl/users.hpp"
#include "kv/core/text.hpp"
#include "tools/common/terminal.hpp"

namespace holdfast::tools::importing {
namespace {

constexpr std::string_view kRedacted = "(redacted)";

// Splits a line at blanks. Quotes don't group words, because ACL files and ACL LIST have no
// quoting.
Words words_between_blanks(std::string line) {
  std::ranges::replace(line, '\t', ' ');
  Words words;
  for (const auto word : std::views::split(line, ' ')) {
    if (!word.empty()) words.emplace_back(word.begin(), word.end());
  }
  return words;
}

// Normalizes ACL rules for comparison. Some server versions print extra words that grant nothing,
// so those are dropped.
std::set<std::string> essence_of(const Words& rules) {
  std::set<std::string> essence;
  for (std::string rule : rules) {
    std::erase_if(rule, [](char c) { return c == '(' || c == ')'; });
    essence.insert(std::move(rule));
  }
  for (const char* word :
       {"alldbs", "resetchannels", "sanitize-payload", "skip-sanitize-payload"}) {
    essence.erase(word);
  }
  return essence;
}

// Validates a `user` line as ACL SETUSER would. On success, returns the rules as ACL LIST shows
// them, with passwords replaced by their hashes. Otherwise returns an error message.
std::expected<Words, std::string> listed_rules_of(const Words& line) {
  if (line.size() < 2 || !kv::same_word(line[0], "user") || line[1].find_first_of("><#") == 0)
    return std::unexpected("it does not have the form `user NAME RULE …`");
  const std::vector<std::string_view> given(line.begin() + 2, line.end());
  kv::User user;
  const auto rules = frontend::rules_for_log(given, user);
  if (!rules)
    return std::unexpected(without_secrets(std::get<kv::Reply::Error>(rules.error().value).text));
  for (const std::string& rule : *rules) {
    if (user.apply(rule)) return std::unexpected("a rule is not valid");
  }
  return words_between_blanks(fmt::to_string(fmt::join(user.rules(), " ")));
}

}  // namespace

UserRules users_in(const resp::Value& acl_list) {
  UserRules users;
  for (const resp::Value& item : items_in(acl_list)) {
    const Words words = words_between_blanks(text_in(item));
    if (words.size() >= 2) users[words[1]].assign(words.begin() + 2, words.end());
  }
  return users;
}

UserRules users_in_file(Environment& environment, std::string_view bytes, TextKind kind) {
  const bool has_settings = kind == TextKind::kSettings;
  UserRules users;
  std::size_t mistakes = 0;
  for (const TextLine& line : text_lines(bytes)) {
    const std::string first = line.first_word();
    if (has_settings && (first == "include" || first == "aclfile"))
      environment.notice(fmt::format("line {} names a file, which is not read", line.number));
    if (has_settings && first != "user") continue;
    const Words words = has_settings ? line.words() : words_between_blanks(line.text);
    const auto rules = listed_rules_of(words);
    if (rules && users.emplace(words[1], *rules).second) continue;
    ++mistakes;
    environment.notice(fmt::format("line {}: {}", line.number,
                                   rules ? "an earlier line has the same user" : rules.error()));
  }
  if (mistakes > 0) throw Failure(fmt::format("{} lines of the file are refused", mistakes));
  if (users.empty()) throw Failure("no line of the file begins with `user`");
  return users;
}

Words differing_users(const UserRules& wanted, const UserRules& present) {
  Words names;
  for (const auto& [name, rules] : wanted) {
    const auto found = present.find(name);
    if (found != present.end() && essence_of(rules) != essence_of(found->second))
      names.push_back(in_quotes(name));
  }
  return names;
}

UserRules create_users(Environment& environment, const UserRules& users, Cluster& cluster) {
  UserRules present = users_in(cluster.demand({"ACL", "LIST"}));
  std::size_t refused = 0;
  for (const auto& [name, rules] : users) {
    if (present.contains(name)) continue;
    Words words{"ACL", "SETUSER", name, "reset"};
    words.insert(words.end(), rules.begin(), rules.end());
    const resp::Value reply = cluster.call(words);
    refused += reply.is_error() ? 1 : 0;
    environment.notice(reply.is_error() ? "the cluster refuses the user " + in_quotes(name) + ": " +
                                              without_secrets(*error_in(reply))
                                        : "copied the user " + in_quotes(name));
  }
  if (refused == 0) return present;
  throw Failure(fmt::format(
      "{} users were refused. Create them in the cluster with other rules, and repeat this command",
      refused));
}

void import_users(Environment& environment, const UserRules& users, Cluster& cluster,
                  bool only_missing) {
  const UserRules before = create_users(environment, users, cluster);
  const auto known =
      std::ranges::count_if(users, [&](const auto& user) { return before.contains(user.first); });
  environment.print(
      fmt::format("{} users created, {} were there already\n", std::ssize(users) - known, known));
  const Words different = differing_users(users, before);
  if (different.empty() || only_missing) return;
  throw Failure(fmt::format(
      "these users have other passwords or rights in the cluster, and were not changed: {}. To "
      "change one, send ACL SETUSER NAME reset RULE …; --only-missing accepts them as they are",
      fmt::join(different, ", ")));
}

std::string name_unknown_command(std::string_view name) {
  const bool is_name =
      kv::lower_case(name).find_first_not_of("abcdefghijklmnopqrstuvwxyz._") == std::string::npos;
  return is_name ? in_quotes(name) : std::string(kRedacted);
}

std::string without_secrets(const std::string& error) {
  const std::size_t open = error.find('\'');
  if (open == std::string::npos) return error;
  const std::string before = error.substr(0, open);
  const std::string rest = error.substr(open + 1);
  if (before.ends_with("unknown command "))
    return before + name_unknown_command(rest.substr(0, rest.find("', with args")));
  if (before.ends_with("HELLO option ") || before.ends_with("selector starting at "))
    return before + std::string(kRedacted);
  const std::size_t close = rest.rfind("': ");
  if (!before.ends_with("SETUSER modifier ") || close == std::string::npos) return error;
  // The error quotes the rejected ACL rule. That rule may be a selector (several rules in
  // parentheses), so check each word for a password.
  const bool has_secret =
      std::ranges::any_of(words_between_blanks(rest.substr(0, close)), [](std::string word) {
        std::erase_if(word, [](char c) { return c == '(' || c == ')'; });
        return kv::is_secret_rule(word);
      });
  return has_secret ? before + std::string(kRedacted) + rest.substr(close + 1) : error;
}

}  // namespace holdfast::tools::importing
