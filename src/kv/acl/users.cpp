#include "kv/acl/users.hpp"

#include <algorithm>

#include "kv/commands/handlers.hpp"
#include "kv/core/text.hpp"
#include "kv/machine/transaction.hpp"

namespace holdfast::kv {
namespace {

// Whether this argument is a password or the hash of one. REQUIRES: `at` is at least 2.
bool is_secret(Args args, std::size_t at) {
  const auto is_command = [&](std::string_view name, std::string_view subcommand) {
    return same_word(args[0], name) && same_word(args[1], subcommand);
  };
  // Redis has its password among the settings, so operators may try to set it there.
  if (is_command("config", "set")) {
    return same_word(args[at - 1], "requirepass") || same_word(args[at - 1], "masterauth");
  }
  const bool is_rule = args[0] == kSetUser || (is_command("acl", "setuser") && at > 2);
  if (is_rule && args[at].find_first_of("><#!") == 0) return true;
  if (!is_rule || args[at].find_first_of("+-~%&(") == 0 || args[at].ends_with(')')) return false;
  // Somebody may have forgotten the '>' before a password, so everything unknown is hidden.
  return User().apply(args[at]).has_value();
}

}  // namespace

const User* Users::find(std::string_view name) const {
  const auto found = users_.find(name);
  return found == users_.end() ? nullptr : &found->second;
}

Reply Users::set(Index index, std::string_view name, std::string_view default_password,
                 Args rules) {
  const User* const known = find(name);
  User user = known != nullptr ? *known : User();
  if (known == nullptr && name == kDefaultUser) {
    user = User::first_default();
    if (const auto error = user.apply(default_password)) {
      return refused_rule(default_password, *error);
    }
  }
  if (known == nullptr) user.created_at = index;
  for (const std::string_view rule : rules) {
    if (const auto error = user.apply(rule)) return refused_rule(rule, *error);
  }
  users_.insert_or_assign(std::string(name), std::move(user));
  changed_at_ = index;
  return Reply::ok();
}

bool Users::erase(Index index, std::string_view name) {
  const auto found = users_.find(name);
  if (found == users_.end()) return false;
  users_.erase(found);
  changed_at_ = index;
  return true;
}

// The format is described in snapshot_chunk.hpp.
std::string Users::encoded() const {
  std::string bytes;
  Writer out(bytes);
  out.put(changed_at_);
  for (const auto& [name, user] : users_) {
    const std::vector<std::string> rules = user.rules();
    out.put_bytes(name);
    out.put(user.created_at);
    out.put(static_cast<std::uint32_t>(rules.size()));
    for (const std::string& rule : rules) out.put_bytes(rule);
  }
  return bytes;
}

bool Users::restore(std::string_view encoded) {
  Reader in(encoded);
  changed_at_ = in.id<Index>();
  users_.clear();
  while (in.ok() && !in.at_end()) {
    const std::string_view name = in.bytes();
    if (!users_.empty() && users_.rbegin()->first >= name) return false;
    User& user = users_[std::string(name)];
    user.created_at = in.id<Index>();
    const auto count = in.u32();
    for (std::uint32_t i = 0; i < count && in.ok(); ++i) {
      if (user.apply(in.bytes())) return false;
    }
  }
  return in.ok();
}

Reply refused_rule(std::string_view rule, RuleError error) {
  return Reply::error("ERR Error in ACL SETUSER modifier '" + printable(rule, rule.size()) +
                      "': " + std::string(to_string(error)));
}

std::vector<std::string_view> without_passwords(Args args) {
  std::vector<std::string_view> words(args.begin(), args.end());
  for (std::size_t at = 2; at < words.size(); ++at) {
    if (is_secret(args, at)) words[at] = "(redacted)";
  }
  return words;
}

// |set-user NAME DEFAULT-PASSWORD [rule …]
Reply do_set_user(Execution& execution, Args args) {
  return execution.users.set(execution.index, args[1], args[2], args.subspan(3));
}

// |delete-users NAME …
Reply do_delete_users(Execution& execution, Args args) {
  std::int64_t count = 0;
  for (const std::string_view name : args.subspan(1)) {
    if (execution.users.erase(execution.index, name)) ++count;
  }
  return Reply::integer(count);
}

}  // namespace holdfast::kv
