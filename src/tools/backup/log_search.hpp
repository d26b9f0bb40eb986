#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "kv/core/call.hpp"
#include "kv/core/glob.hpp"
#include "replica/snapshots/archive_feed.hpp"

namespace holdfast::tools {

// A client's request in a log entry.
struct LoggedRequest {
  NodeId source;
  std::uint64_t seq = 0;
  kv::Call call;
  std::vector<kv::Call> commands;  // the commands of a transaction, or just `call`

  bool is_transaction() const { return call.has(kv::flag::kTransaction); }
};

// Calls `visit` for each request in the entry. Returns false if this version can't decode all of
// the entry.
bool visit_requests(const replica::EntryView& entry,
                    const std::function<void(const LoggedRequest&)>& visit);

// Finds the requests that apply any of the given commands to any of the given keys. An empty list
// matches everything.
//
// The log does not record which commands a script called. So a script matches if its source or an
// argument contains the command's name as a word.
class LogSearch {
 public:
  // A key may be a pattern as for KEYS.
  LogSearch(const std::vector<std::string>& commands, const std::vector<std::string>& keys);

  bool is_empty() const { return commands_.empty() && keys_.empty(); }
  bool needs_scripts() const { return !commands_.empty(); }
  // Remembers a script or library that was loaded before the searched part of the log begins.
  void note_script(std::string_view source, bool is_library);
  // Whether the request matches. It also remembers any scripts that the request loads, so that
  // later calls of these scripts can match.
  bool matches(const LoggedRequest& request);

 private:
  struct Key {
    std::string name;
    std::optional<kv::Glob> pattern;
  };
  bool names_command(std::string_view text) const;
  bool has_command(const kv::Call& call) const;
  bool has_key(const kv::Call& call) const;

  std::vector<std::string> commands_;  // lower-case names, such as "del" or "config|set"
  std::vector<Key> keys_;
  // The scripts and libraries whose source mentions one of `commands_`.
  std::set<std::string, std::less<>> script_hashes_;
  std::set<std::string, std::less<>> libraries_;
};

}  // namespace holdfast::tools
