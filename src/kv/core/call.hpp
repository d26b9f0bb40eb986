#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "kv/core/command.hpp"
#include "resp/reply_writer.hpp"

namespace holdfast::kv {

// The numbers of databases are below this. Nodes can offer fewer (--databases).
inline constexpr std::uint32_t kDatabasesMax = 1024;

// Reads the number of a database. Returns the error that Redis gives if it is not a number below
// `count`.
std::expected<std::uint32_t, Reply> parse_database(std::string_view word, std::uint32_t count);

// These limits apply to a client's scripts, besides their own flags. All replicas must refuse the
// same commands in a script, so the log has the limits with each command that runs a script.
struct ScriptLimits {
  bool memory_is_full = false;  // the client's node uses more memory than `maxmemory`
  // The user who sent the script. nullopt: one who had all rights at that moment.
  std::optional<std::string_view> user = {};
  // The client has chosen one shard of several, by its shard port or by SHARD ONLY.
  bool is_for_shard = false;
  // The client's address if its node has an audit log. The execution never depends on it.
  std::string_view address = {};
};

// The form of the reply to a command that reads an index.
struct SearchForm {
  bool is_resp3 = false;
  bool is_part = false;          // the client's node merges the replies of several shards
  std::string_view paging = {};  // an encoded search::Paging; from feature::kSearchSteps on
};

// The user who sent a write. A user that was deleted and created again is another one.
struct Sender {
  std::string_view name;
  Index created_at;
};

// The words `ONCE session request [ACK lowest]` before a command; see docs/exactly-once.md.
struct Once {
  const Command* row = nullptr;  // of ONCE itself
  std::uint64_t session = 0;
  std::uint64_t request = 0;
  std::uint64_t lowest_awaited = 0;  // zero: the client did not send ACK

  std::size_t words() const { return lowest_awaited == 0 ? 3 : 5; }
};
// `args` begin with ONCE. The error is the reply to them.
std::expected<Once, Reply> parse_once(Args args);

// A request as all layers see it. It is made by parse_call() at the connection, and by
// parse_logged_call() when it is read from the log. It has views of its words and of user names.
struct Call {
  Args words = {};  // as the client has sent them
  // The command that is executed. With `once` it is the one inside; a malformed ONCE is itself the
  // command. `row` is null if the command is unknown.
  const Command* row = nullptr;
  Args args = {};
  std::optional<Once> once = {};
  std::uint32_t database = 0;
  std::optional<Sender> sender = {};  // nullopt: the user `default`
  ScriptLimits limits = {};
  bool is_no_touch = false;       // see ReadContext; the log does not have it
  std::string_view routing = {};  // an encoded Routing, or empty
  std::string_view pop = {};      // an encoded Pop, or empty if the elements need not be held
  SearchForm search_form = {};
  // The read may use an index that has the keys of this Indexer::turn(), or of a later one. By
  // default, the index must have the present keys.
  std::uint64_t indexer_turn = UINT64_MAX;
  // A read may reply with a Reply::Encoded in this protocol. The log does not have it.
  std::optional<resp::Protocol> reply_protocol = {};

  // Whether the command is known and has a valid number of arguments.
  bool is_valid() const { return row != nullptr && row->accepts(args.size()); }
  bool has(Flags any) const { return is_valid() && row->has(any); }
  // The row of `words`, under which the request is counted and routed.
  const Command* outer() const { return once ? once->row : row; }
  // The same call with a copy of its words.
  Call with(Args copy) const {
    Call call = *this;
    call.words = copy;
    call.args = copy.last(args.size());
    return call;
  }

  // A guess at the first key, without the row. Empty if there is none. A long word is left out,
  // because it takes long to hash.
  std::string_view probable_key() const {
    constexpr std::size_t kLong = 1024;
    std::size_t at = 1;
    if (words.size() > 3 && words[2].size() == 1) {
      // `|exec 0 WORDS command key`, `EVAL… script KEYS key` or `FCALL function KEYS key`
      const std::string_view start = words[0].substr(0, 2);
      if (start == "|e") at = 4;
      if (start == "EV" || start == "ev" || start == "FC" || start == "fc") at = 3;
    }
    return at < words.size() && words[at].size() < kLong ? words[at] : std::string_view();
  }
};

// The words of a call in the log. Markers before the client's words carry the rest of the call,
// each only if it differs from the default, in this order:
//
//   |route BYTES       see Routing; from feature::kForwarding on
//   |pop BYTES         see Pop; from feature::kHolds on
//   |as NAME CREATED   the sender; from feature::kRightsAtExecution on
//   |full              ScriptLimits::memory_is_full
//   |user NAME         ScriptLimits::user
//   |shard             ScriptLimits::is_for_shard; from feature::kStoreScope on
//   |at ADDRESS        ScriptLimits::address; from feature::kScriptAddress on
//   |resp3, |part, |paging BYTES
//                      the SearchForm of a read, which never gets into the log
//   |db DATABASE
//
// They stand before ONCE, so the memory may be full when a client repeats a request. Clients cannot
// send markers themselves, because names with a '|' are refused.
class LoggedWords {
 public:
  explicit LoggedWords(const Call& call);  // the call's words must outlive the object
  LoggedWords(const LoggedWords&) = delete;
  LoggedWords& operator=(const LoggedWords&) = delete;
  Args words() const { return words_; }

 private:
  std::string created_at_, database_;
  std::vector<std::string_view> marked_;
  Args words_;
};

// Reads the markers, but does not look for the command. Malformed markers remain part of the words.
Call read_markers(Args logged);
// Whether these rules have the markers that the call needs.
inline bool has_markers_for(const Call& call, std::uint32_t rules) {
  if (!call.routing.empty() && !has(rules, feature::kForwarding)) return false;
  if (!call.pop.empty() && !has(rules, feature::kHolds)) return false;
  if (call.limits.is_for_shard && !has(rules, feature::kStoreScope)) return false;
  if (!call.limits.address.empty() && !has(rules, feature::kScriptAddress)) return false;
  if (call.sender && !has(rules, feature::kRightsAtExecution)) return false;
  return has(rules, feature::kDatabases) ||
         (call.database == 0 && !call.limits.memory_is_full && !call.limits.user);
}

}  // namespace holdfast::kv
