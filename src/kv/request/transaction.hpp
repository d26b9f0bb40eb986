#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "kv/request/command_table.hpp"

namespace holdfast::kv {

// Internal commands, which nodes make from what clients send. Clients cannot send them themselves,
// because names with a '|' are refused.
//
//   |exec WATCHES [key version …] [words word …]…
//       Executes a transaction. WATCHES is the number of watched keys, each followed by its
//       version, or by VERSION@DATABASE if it is in another database than 0. Then come the
//       commands, each preceded by its number of words. They may name a database; see
//       LoggedWords. If every key still has its version, executes the commands without
//       interruption and replies with an array of their replies. Otherwise the reply is a null
//       array.
//   |reply encoded-reply
//       Replies with its argument. It takes the place of a command in a transaction that the source
//       node has already answered by itself, such as PING.
//   |versions key …
//       Replies with the versions of the keys, see exact_version_of().
//   |key-events letters
//       Sets notify-keyspace-events, see EventSetting.
//   |configure name value [name value …]
//       Sets replicated settings, all or none; see ClusterSettings.
//   |declare node has-started members [name value …]
//       Records a node's own values of replicated settings; see Declarations. `has-started` is 0 or
//       1, and `members` has ids with commas between them.
//   |members members
//       The leader tells Declarations that the members have changed.
//   |set-user name default-password [rule …]
//       Creates or changes a user, see Users::set(). Passwords are hashed already.
//   |delete-users name …
//       Deletes users, and replies with the number of those that existed.
//       This command and the one before are refused if they would leave no administrator. They end
//       with the further word kCertificatesLogIn if a user needs no password to be one.
//   |rescue name password
//       Makes the user an administrator with only this password, which is "#hash".
//   |subscribers node [kind name count …]
//       Sets how many clients of the node have subscribed to these names; see Subscribers. Without
//       names, the node has no subscribers from now on.
inline constexpr std::string_view kExec = "|exec";
inline constexpr std::string_view kLocalReply = "|reply";
inline constexpr std::string_view kVersions = "|versions";
inline constexpr std::string_view kSetKeyEvents = "|key-events";
inline constexpr std::string_view kConfigure = "|configure";
inline constexpr std::string_view kDeclare = "|declare";
inline constexpr std::string_view kSetMembers = "|members";
inline constexpr std::string_view kSetUser = "|set-user";
inline constexpr std::string_view kDeleteUsers = "|delete-users";
inline constexpr std::string_view kCertificatesLogIn = "certificates log in";  // no name, no rule
inline constexpr std::string_view kRescue = "|rescue";
inline constexpr std::string_view kSetSubscribers = "|subscribers";
inline constexpr std::string_view kSetRunDuration = "|run-duration";
inline constexpr std::string_view kSetRoom = "|room";

struct Transaction {
  struct Watch {
    std::string_view key;
    std::uint64_t version = 0;
    std::uint32_t database = 0;
  };
  std::vector<Watch> watches;
  std::vector<Args> commands;  // each has at least one word
};

// Returns nullopt if `args` is not a well-formed transaction. The result has views into `args`.
std::optional<Transaction> parse_transaction(Args args);

bool has_changed_watch(const Transaction& transaction, const Execution& execution);

// Whether a transaction of such commands needs no log entry.
bool is_plain_read(const Command& row);
// Executes an |exec as a read. REQUIRES: all its commands are such reads.
Reply read_transaction(const Call& call, const Reading& reading);

// Builds the words of an |exec command.
class TransactionWords {
 public:
  TransactionWords(std::size_t watches) : words_{std::string(kExec), std::to_string(watches)} {}
  // All watches must be added before the first command.
  void watch(std::string_view key, std::uint64_t version, std::uint32_t database = 0);
  void command(Args command, std::uint32_t database = 0);
  // Adds the reply of a command that the node has already answered by itself.
  void local_reply(const Reply& reply);
  const std::vector<std::string>& words() const { return words_; }
  std::size_t bytes() const { return bytes_; }

 private:
  std::vector<std::string> words_;
  std::size_t bytes_ = 0;  // size of the commands
};

// A session compares this when a client repeats `ONCE … EXEC`.
std::uint64_t fingerprint_of(const Transaction& transaction);

// Returns true if a node accepts this write while its disk is full. A transaction is accepted if
// all its writes are.
bool frees_space(const Call& call);

// Returns true if this call may be written to the log. It must be a command that this version
// knows, with a valid number of arguments; the same holds for the commands inside it.
bool is_executable(const Call& call);

// Like get_validated_batch(), but also checks every command in the batch, so that a batch from a
// peer can be applied if it passes.
std::optional<Batch> get_batch(Reader& in);

}  // namespace holdfast::kv
