#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.hpp"
#include "kv/acl/selector.hpp"
#include "kv/core/call.hpp"

namespace holdfast::kv {

// The user of clients that have not named another one. It can't be deleted.
inline constexpr std::string_view kDefaultUser = "default";
// The administrator that a node makes if it has the setting rescue-password.
inline constexpr std::string_view kRescueUser = "rescue";
inline constexpr Command kSetUserRight = admin_right("acl|setuser", group::kServer);

// The ways in which clients can prove who they are.
enum class Logins : std::uint8_t { kPasswords, kAlsoCertificates };

// A user with its passwords and rights, as ACL SETUSER describes it. A new user can't log in and
// has no rights.
//
// Only the SHA-256 hashes of passwords are known here, as 64 hexadecimal digits.
class User {
 public:
  // The user `default` before ACL SETUSER changes it, but without a password: it has all rights.
  static User first_default();

  // Applies a rule of ACL SETUSER. If it is refused, nothing changes. For `check_name`, see
  // Selector::apply().
  [[nodiscard]] std::optional<RuleError> apply(std::string_view rule,
                                               CommandNameCheck check_name = nullptr);

  bool is_on() const { return is_on_; }
  bool needs_no_password() const { return needs_no_password_; }
  // Whether a client may log in as this user with the password that has this hash.
  bool accepts(std::string_view password_hash) const;

  // Returns nullopt if the user may execute the command. If arguments are missing, the keys and
  // channels among those that are there are checked. `version` is that of the rules for log
  // entries.
  std::optional<Denial> check(const Command& spec, Args args, std::uint32_t version = kRules) const;
  // The same for a whole request. With ONCE, both commands must be allowed.
  std::optional<Denial> check(const Call& call, std::uint32_t version = kRules) const;
  // Whether one selector allows the command, and this access to all keys with these prefixes.
  bool may_use_prefixes(const Command& spec, Args args, std::span<const std::string> prefixes,
                        Selector::Access access, std::uint32_t version = kRules) const;
  // Whether the user may be subscribed to the channel, or to the pattern if `is_pattern`.
  bool may_use_channel(std::string_view channel, bool is_pattern) const;
  // True if check() always returns nullopt.
  bool has_all_rights() const;
  // Whether somebody can log in as this user, and may then change all users.
  bool is_administrator(Logins logins) const;

  // Whether one of this user's passwords would not log in as `other`.
  bool has_login_beyond(const User& other) const;
  // Adds the passwords and rights of `other`, unless that user is off.
  void add_logins_of(const User& other);

  std::vector<std::string> flags() const;  // as in ACL GETUSER
  const std::vector<std::string>& password_hashes() const { return password_hashes_; }
  // The first selector has the rules that are not in parentheses.
  std::span<const Selector> selectors() const { return selectors_; }
  // The rules in the form of ACL LIST. Applied to a new user, they make an equal one.
  std::vector<std::string> rules() const;

  // The log entry that created the user. A user that was deleted and created again is another one.
  Index created_at;

 private:
  std::optional<RuleError> change_password(std::string_view rule);
  std::optional<RuleError> add_selector(std::string_view rules, CommandNameCheck check_name);

  bool is_on_ = false;
  bool needs_no_password_ = false;
  // "sanitize-payload", "skip-sanitize-payload" or nothing. RESTORE always checks its payload, so
  // this has no effect. Tools may look for it in ACL LIST.
  std::string payload_flag_;
  std::vector<std::string> password_hashes_;
  std::vector<Selector> selectors_ = std::vector<Selector>(1);
};

}  // namespace holdfast::kv
