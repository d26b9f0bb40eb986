#include "kv/acl/users.hpp"

#include <algorithm>
#include <ranges>
#include <utility>

#include "base/check.hpp"
#include "base/checksum.hpp"
#include "kv/core/text.hpp"

namespace holdfast::kv {
namespace {

// A user has some room for further rules, so that a full store can usually take a right away.
std::size_t memory_of_user(std::string_view name, const User& user) {
  constexpr std::size_t kUserBytes = 384, kStepBytes = 1024;
  const std::vector<std::string> rules = user.rules();
  const std::vector<std::string_view> words(rules.begin(), rules.end());
  return ((kUserBytes + name.size() + memory_of_rules(words)) / kStepBytes + 1) * kStepBytes;
}

// In the encoding, this takes the place of a user's number of rules, and the deleted users follow.
constexpr std::uint32_t kDeletedUsersFollow = UINT32_MAX;

// Whether anybody can log in as this user, and may then do everything.
bool denies_nothing(const User& user) {
  return user.is_on() && user.needs_no_password() && user.has_all_rights();
}

}  // namespace

// Flags such as "off" count nothing, and neither do "~*" and "&*", which are flags as well.
std::size_t memory_of_rules(Args rules) {
  constexpr std::size_t kSelectorBytes = 128, kRuleBytes = 64;
  std::size_t bytes = 0;
  for (std::string_view rule : rules) {
    if (rule.starts_with('(')) {
      bytes += kSelectorBytes;
      rule.remove_prefix(1);
    }
    for (const auto part : std::views::split(rule, ' ')) {
      const std::string_view word(part.begin(), part.end());
      if (word == "~*" || word == "&*") continue;
      if (word.find_first_of("~%&") == 0) bytes += Glob::memory_for(word.size());
      if (word.find_first_of("~%&+-#>") == 0) bytes += kRuleBytes + word.size();
    }
  }
  return bytes;
}

const User* Users::find(std::string_view name) const {
  const auto found = users_.find(name);
  return found == users_.end() ? nullptr : &found->second;
}

Reply Users::set(Index index, std::string_view name, std::string_view default_password, Args rules,
                 std::size_t bytes_max) {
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
  const std::size_t memory =
      memory_ + memory_of_user(name, user) - (known == nullptr ? 0 : memory_of_user(name, *known));
  if (memory > bytes_max) return Reply::null();
  memory_ = memory;
  users_.insert_or_assign(std::string(name), std::move(user));
  changed_at_ = index;
  return Reply::ok();
}

void Users::merge(Index index, const Users& other) {
  for (auto [name, user] : other.users_) {
    const User* const known = find(name);
    user.created_at = known == nullptr ? index : known->created_at;
    memory_ += memory_of_user(name, user) - (known == nullptr ? 0 : memory_of_user(name, *known));
    users_.insert_or_assign(name, std::move(user));
    changed_at_ = index;
  }
}

void Users::merge_logins(Index index, Users other) {
  for (auto& [name, user] : other.users_) {
    const User* const own = find(name);
    if (own == nullptr || !own->has_login_beyond(user)) continue;
    const User saved = std::exchange(user, *own);
    user.add_logins_of(saved);
  }
  spare_administrators(other);
  merge(index, other);
}

std::vector<std::string> Users::spare_administrators(Users& other) const {
  // The state does not tell whether the nodes accept certificates.
  constexpr Logins kLogins = Logins::kAlsoCertificates;
  Users merged = *this;
  merged.merge({}, other);
  std::vector<std::string> names;
  if (merged.has_administrator(kLogins)) return names;
  for (const std::string& name : other.users_ | std::views::keys) {
    const User* const own = find(name);
    if (own == nullptr ? name == kDefaultUser : own->is_administrator(kLogins))
      names.push_back(name);
  }
  for (const std::string& name : names) other.users_.erase(name);
  return names;
}

UserRefusals Users::screen(Users& backup, Args taken) const {
  const User* const own_default = find(kDefaultUser);
  const bool is_open = own_default == nullptr || denies_nothing(*own_default);
  UserRefusals refusals;
  for (auto& [name, user] : backup.users_) {
    if (std::ranges::count(taken, name) > 0) continue;
    if (const User* const own = find(name)) {
      if (!denies_nothing(*own)) refusals.emplace_back(name, UserRefusal::kKept);
    } else if (std::ranges::count(deleted_, checksum(name)) > 0) {
      refusals.emplace_back(name, UserRefusal::kDeleted);
    } else if (!is_open && user.is_on() && user.needs_no_password()) {
      CHECK(!user.apply("off"));
      refusals.emplace_back(name, UserRefusal::kSwitchedOff);
    }
  }
  for (const auto& [name, refusal] : refusals) {
    if (refusal != UserRefusal::kSwitchedOff) backup.users_.erase(name);
  }
  for (std::string& name : spare_administrators(backup))
    refusals.emplace_back(std::move(name), UserRefusal::kKept);
  return refusals;
}

bool Users::has_administrator(Logins logins, Args except) const {
  const auto counts = [&](std::string_view name) { return std::ranges::count(except, name) == 0; };
  if (find(kDefaultUser) == nullptr && counts(kDefaultUser)) return true;
  return std::ranges::any_of(users_, [&](const auto& user) {
    return user.second.is_administrator(logins) && counts(user.first);
  });
}

bool Users::erase(Index index, std::string_view name) {
  const auto found = users_.find(name);
  if (found == users_.end()) return false;
  memory_ -= memory_of_user(name, found->second);
  users_.erase(found);
  changed_at_ = index;
  return true;
}

void Users::note_deletion(std::string_view name) {
  constexpr std::size_t kDeletedMax = 4096;
  std::erase(deleted_, checksum(name));
  if (deleted_.size() >= kDeletedMax) deleted_.erase(deleted_.begin());
  deleted_.push_back(checksum(name));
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
  if (deleted_.empty()) return bytes;
  out.put_bytes("");
  out.put(Index());
  out.put(kDeletedUsersFollow);
  for (const std::uint64_t name : deleted_) out.put(name);
  return bytes;
}

bool Users::restore(std::string_view encoded) {
  Reader in(encoded);
  changed_at_ = in.id<Index>();
  users_.clear();
  deleted_.clear();
  memory_ = 0;
  while (in.ok() && !in.at_end()) {
    const std::string_view name = in.bytes();
    const auto created_at = in.id<Index>();
    const auto count = in.u32();
    if (count == kDeletedUsersFollow) {
      while (in.ok() && !in.at_end()) deleted_.push_back(in.u64());
      break;
    }
    if (!users_.empty() && users_.rbegin()->first >= name) return false;
    User& user = users_[std::string(name)];
    user.created_at = created_at;
    for (std::uint32_t i = 0; i < count && in.ok(); ++i) {
      if (user.apply(in.bytes())) return false;
    }
    memory_ += memory_of_user(name, user);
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
