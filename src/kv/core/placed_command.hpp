#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "kv/core/batch.hpp"
#include "kv/core/reply.hpp"

namespace holdfast::kv {

// The numbers of databases are below this. Nodes can offer fewer (--databases).
inline constexpr std::uint32_t kDatabasesMax = 1024;
inline constexpr std::uint32_t kRulesWithDatabases = 3;  // before, there was only database 0

// Reads the number of a database. Returns the error that Redis gives if it is not a number below
// `count`.
std::expected<std::uint32_t, Reply> parse_database(std::string_view word, std::uint32_t count);

// What limits the scripts of a client, besides their own flags. All replicas must refuse the same
// commands in a script, so commands that run scripts have this in the log.
struct ScriptLimits {
  bool memory_is_full = false;  // the client's node uses more memory than `maxmemory`
  // The user who sent the script. nullopt: one who had all rights at that moment.
  std::optional<std::string_view> user = {};
};

// The user who sent a write. A user that was deleted and created again is another one.
struct Sender {
  std::string_view name;
  Index created_at;
};

// A command together with the number of the database in which it is executed, and with the limits
// of its scripts.
//
// From the connection to the log, the words of a command for database 0 are those of the client. If
// another database is selected, two words precede them:
//
//   |db DATABASE command [argument …]
//
// ScriptLimits come before these: the word "|full" if the memory is full, and then "|user NAME".
// They are not a part of the commands in ONCE or in a transaction, so the memory may be full
// when a client repeats a request.
//
// From kRulesAtRealSize on, a write of another user than `default` begins with "|as NAME CREATED".
//
// Clients cannot send this themselves, because names with a '|' are refused.
struct PlacedCommand {
  // Separates the command from the words before it. If these are malformed, they remain part of the
  // command, which is then an unknown one.
  explicit PlacedCommand(Args args);

  // Nothing could come before a command until kRulesWithDatabases; see kRules.
  bool is_in_force(std::uint32_t rules) const {
    if (sender && rules < kRulesAtRealSize) return false;
    return rules >= kRulesWithDatabases ||
           (database == 0 && !limits.memory_is_full && !limits.user);
  }

  // Most commands have their first key here. Empty if there is none. A long word is left out,
  // because it is probably a script, and takes long to hash.
  std::string_view probable_key() const {
    constexpr std::size_t kLong = 1024;
    return words.size() > 1 && words[1].size() < kLong ? words[1] : std::string_view();
  }

  std::uint32_t database = 0;
  ScriptLimits limits;
  std::optional<Sender> sender;  // nullopt: the user `default`
  Args words;
};

// Makes the words of a PlacedCommand.
class PlacedWords {
 public:
  // The command's words and the name of the user must outlive the object.
  PlacedWords(std::uint32_t database, Args command, const ScriptLimits& limits = {});
  // Names the sender of a command that is placed already.
  PlacedWords(const Sender& sender, Args placed);
  PlacedWords(const PlacedWords&) = delete;
  PlacedWords& operator=(const PlacedWords&) = delete;
  Args words() const { return words_; }

 private:
  std::string number_;
  std::vector<std::string_view> placed_;
  Args words_;
};

}  // namespace holdfast::kv
