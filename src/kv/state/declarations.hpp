#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>

#include "base/ids.hpp"
#include "kv/acl/users.hpp"
#include "kv/state/cluster_settings.hpp"

namespace holdfast::kv {

// Its value is the rule that gives a user this password: "#hash", or kNoPassword.
inline constexpr std::string_view kPasswordSetting = "password";
inline constexpr std::string_view kNoPassword = "nopass";
// Whether the user has the password of such a rule. The user may be off.
bool has_password(const User& user, std::string_view rule);

// Records what each member's own settings say about values that belong to the whole cluster, and
// decides which value is in force. A setting that a node was given is called a line, whether it
// comes from its file, a flag or a variable.
//
// The rule is made for eviction, which is off by default, and holds for all ClusterSettings:
//  - One member restores the default: by a line that has it, at each start; or by removing the line
//    that is in force, or the last line of any member. A removed member takes its lines with it.
//  - Any other new or changed line comes into force once all members have declared their lines, and
//    none has another value. A member without a line does not object.
//  - CONFIG SET overrules the lines until one of them changes, or until all members have the same
//    line and have been restarted.
//
// A password is recorded once the user `default` is replicated. When all members have changed to
// the same new password, it replaces the earlier one, unless ACL SETUSER has dealt with either.
// A shard always records it, so that a node which has lost that line does not open the whole store.
class Declarations {
 public:
  using Lines = std::map<std::string, std::string, std::less<>>;  // by the name of the setting

  // The parts of the state that follow the lines.
  struct Governed {
    ClusterSettings& settings;
    Users& users;
    Index index;                  // of the log entry
    bool keeps_password = false;  // see keeps_password()
  };

  // Records all lines of a node. `members` only counts if none are known yet, because a node that
  // starts may know old ones. REQUIRES: the lines are valid.
  void declare(NodeId node, bool has_started, const Lines& lines, const std::set<NodeId>& members,
               const Governed& state);
  // Forgets the lines of all other nodes.
  void set_members(std::set<NodeId> members, const Governed& state);
  // The setting has got a value that holds against all present lines.
  void overrule(std::string_view setting);
  // The user `default` is replicated from now on, with this password of a node.
  void inherit_password(std::string_view rule) { password_ = rule; }

  // Whether passwords are recorded even if the user `default` is not replicated.
  static bool keeps_password(bool is_sharded, std::uint32_t rules) {
    return is_sharded && has(rules, feature::kStoreScope);
  }
  // The rule with the last password that all members had.
  std::string_view last_password() const {
    return password_.empty() ? kNoPassword : std::string_view(password_);
  }

  const std::set<NodeId>& members() const { return members_; }  // empty until a node declares
  bool has_declared(NodeId node) const { return nodes_.contains(node); }
  Lines lines_of(NodeId node) const;
  // The values of the nodes that have a line for this setting.
  std::map<NodeId, std::string> values_of(std::string_view setting) const;

  // For snapshots and digests. restore() returns false if the bytes are malformed.
  std::string encoded() const;
  bool restore(std::string_view encoded);

 private:
  // What has happened to a line since its setting last got a value.
  enum class Since : std::uint8_t { kNothing, kRestart, kChange };
  struct Line {
    std::string value;
    Since since = Since::kNothing;
  };
  using Record = std::map<std::string, Line, std::less<>>;

  bool has_line(std::string_view setting, std::string_view value, Since since_max) const;
  void put_in_force(std::string_view setting, std::string_view value, ClusterSettings& settings);
  void settle_setting(std::string_view setting, ClusterSettings& settings);
  void settle_password(Users& users, Index index);
  void settle(const Governed& state);

  std::map<NodeId, Record> nodes_;
  std::set<NodeId> members_;
  std::string password_;  // the last one that all members had; empty if it is not known
};

}  // namespace holdfast::kv
