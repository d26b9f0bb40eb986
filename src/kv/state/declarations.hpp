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

// The value of this setting is an ACL rule for the password: "#hash", or kNoPassword.
inline constexpr std::string_view kPasswordSetting = "password";
inline constexpr std::string_view kNoPassword = "nopass";
// Whether the user, even if disabled, has the password in `rule` ("#hash" or kNoPassword).
bool has_password(const User& user, std::string_view rule);

// Records what each member's own settings say about values that belong to the whole cluster, and
// decides which value is in force. A setting that a node was given is called a line, whether it
// comes from its file, a flag or a variable.
//
// All ClusterSettings follow one policy. It favors the default value, because some of the settings
// turn on eviction, and their default (off) is the safe choice:
//  - One member is enough to restore the default. The member either starts with a line that gives
//    the default, or removes a line whose value is currently in force.
//  - The default also returns when the last line for the setting is gone, for example because its
//    member was removed.
//  - Any other new or changed line comes into force once all members have declared their lines, and
//    none has another value. A member without a line does not object.
//  - CONFIG SET overrules the lines until one of them changes, or until all members have the same
//    line and have been restarted.
//  - No line turns data-tiering off, because the data may not fit into memory. Only CONFIG SET
//  does.
//
// Passwords are recorded if the user `default` is replicated, or if the cluster is a shard. When
// all members have changed to the same new password, it replaces that user's old one. This is
// skipped if ACL SETUSER has already removed the old password or added the new one.
class Declarations {
 public:
  using Lines = std::map<std::string, std::string, std::less<>>;  // setting name to value

  // The parts of the replicated state that a declaration can change.
  struct Governed {
    ClusterSettings& settings;
    Users& users;
    Index index;                  // index of the log entry being applied
    bool keeps_password = false;  // record passwords even if the user `default` is not replicated
  };

  // Records all settings that a node was configured with. `members` is that node's view of the
  // membership. It may be outdated, so it is used only if no members are recorded yet. REQUIRES:
  // the names and values in `lines` are valid.
  void declare(NodeId node, bool has_started, const Lines& lines, const std::set<NodeId>& members,
               const Governed& state);
  // Sets the membership, and forgets the declarations of nodes that are not in it.
  void set_members(std::set<NodeId> members, const Governed& state);
  // Records that the setting got a new value, for example by CONFIG SET. The new value overrides
  // all current declarations.
  void overrule(std::string_view setting);
  // Forgets all declarations, because they are those of the nodes of another cluster. If the first
  // node of the new cluster declares another password than they did, that replaces all passwords of
  // the user `default`. This keeps a backup from bringing back a password that has leaked.
  void begin_restored_cluster(std::uint32_t rules);
  // Called when the user `default` is first stored in the replicated state. `rule` is its initial
  // password, which comes from a node's configuration.
  void inherit_password(std::string_view rule) { password_ = rule; }

  // Whether declared passwords are recorded even if the user `default` is not replicated. In a
  // shard, a node that is started without its password falls back on the recorded one. Otherwise
  // that node would let anybody access the whole store.
  static bool keeps_password(bool is_sharded, std::uint32_t rules) {
    return is_sharded && has(rules, feature::kStoreScope);
  }
  // The last password on which all members agreed, as an ACL rule.
  std::string_view last_password() const {
    return password_.empty() ? kNoPassword : std::string_view(password_);
  }

  const std::set<NodeId>& members() const { return members_; }  // empty until a node declares
  bool has_declared(NodeId node) const { return nodes_.contains(node); }
  Lines lines_of(NodeId node) const;
  // Returns the value that each node has declared for this setting, if it has declared one.
  std::map<NodeId, std::string> values_of(std::string_view setting) const;

  // For snapshots and digests. restore() returns false if the bytes are malformed.
  std::string encoded() const;
  bool restore(std::string_view encoded);

 private:
  // Records whether a node has restarted, or has changed its declared value, since the setting was
  // last assigned, for example by CONFIG SET.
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
  std::string password_;  // the last password on which all members agreed; empty if unknown
  // The `password_` of the cluster that has made the backup, until a restored node declares.
  std::string password_of_backup_;
};

}  // namespace holdfast::kv
