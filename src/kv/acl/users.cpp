#include "kv/acl/users.hpp"

#include <algorithm>

#include "kv/core/text.hpp"

namespace holdfast::kv {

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

bool is_secret_rule(std::string_view rule) {
  if (rule.find_first_of("><#!") == 0) return true;
  if (rule.find_first_of("+-~%&(") == 0 || rule.ends_with(')')) return false;
  // Somebody may have forgotten the '>' before a password, so everything unknown is hidden.
  return User().apply(rule).has_value();
}

}  // namespace holdfast::kv
