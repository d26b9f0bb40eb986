#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/codec.hpp"
#include "kv/acl/user.hpp"
#include "kv/core/reply.hpp"

namespace holdfast::kv {

// Why a user of a backup is not restored as it is.
enum class UserRefusal : std::uint8_t {
  kKept,         // the store has a user of that name, which stays
  kDeleted,      // the store has deleted a user of that name
  kSwitchedOff,  // the user needs no password, but the store demands one; it is restored as `off`
};
using UserRefusals = std::vector<std::pair<std::string, UserRefusal>>;

// The users of the cluster, which are part of the replicated state. The user `default` is missing
// until ACL SETUSER changes it. Until then, it has all rights, and each node has its own setting
// for its password (--password).
class Users {
 public:
  // Returns null if there is no such user.
  const User* find(std::string_view name) const;
  const std::map<std::string, User, std::less<>>& all() const { return users_; }
  // The log entry that changed a user last; zero if none has.
  Index changed_at() const { return changed_at_; }
  std::size_t memory() const { return memory_; }  // an estimate that is equal on all replicas

  // Applies rules of ACL SETUSER to a user, all of them or none, and creates it if it is missing.
  // If `default` is missing, it first gets `default_password`, which is "nopass" or "#hash".
  // Returns the reply, which is null if memory() would exceed `bytes_max`.
  Reply set(Index index, std::string_view name, std::string_view default_password, Args rules,
            std::size_t bytes_max = SIZE_MAX);
  // Adds the users of `other`. Each replaces the rules of a user with the same name.
  void merge(Index index, const Users& other);
  // Changes the users of a backup so that merge() gives nobody an access that these users deny.
  // Those in `taken` are left as they are, unless no administrator would remain.
  UserRefusals screen(Users& backup, Args taken) const;
  // Replaces merge() for a backup before feature::kKeptLogins. Nobody is locked out: a user with a
  // password that the backup lacks gets the passwords and rights of both, and the administrators
  // stay as they are if none would be left.
  void merge_logins(Index index, Users other);
  // Whether a user other than these is an administrator.
  bool has_administrator(Logins logins, Args except = {}) const;
  // Returns whether there was such a user.
  bool erase(Index index, std::string_view name);
  // Records a deletion for screen(). Only the latest few thousand are remembered.
  void note_deletion(std::string_view name);

  // For snapshots and digests. restore() returns false if the bytes are malformed.
  std::string encoded() const;
  bool restore(std::string_view encoded);

 private:
  // Removes the users from `other` that would replace an administrator, if none would remain.
  // Returns their names.
  std::vector<std::string> spare_administrators(Users& other) const;

  std::map<std::string, User, std::less<>> users_;
  Index changed_at_;
  std::size_t memory_ = 0;
  std::vector<std::uint64_t> deleted_;  // the checksums of names, oldest first
};

// Estimates the memory that these rules of ACL SETUSER add to a user.
std::size_t memory_of_rules(Args rules);

// The reply to ACL SETUSER if this rule is refused.
Reply refused_rule(std::string_view rule, RuleError error);

// Whether this argument of ACL SETUSER is a password or the hash of one.
bool is_secret_rule(std::string_view rule);

}  // namespace holdfast::kv
