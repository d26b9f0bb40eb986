#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <stdexcept>
#include <string>
#include <vector>

#include "tools/watch/watch.hpp"

namespace holdfast::tools::watching {

// A key as a change has left it, or as a scan has found it.
struct Change {
  std::string event;
  std::string key;
  std::uint64_t revision = 0;
  std::string type;  // as TYPE replies it
  // A string, or the elements of a collection; nullopt if they are not known.
  std::optional<std::vector<std::string>> value = {};
  std::uint64_t more = 0;  // further changes by the same request
};

// The feed does not tell all that has happened, so the reader must begin again with the state.
struct FeedGap : std::runtime_error {
  using std::runtime_error::runtime_error;
};

// Sends the commands of a watch to any node, which needs no rights of an operator. With shards,
// it follows the slot of the prefix when that moves.
class Nodes {
 public:
  // `timeout` is for the first answer. Once a node has served, a call goes on until it is
  // interrupted, or throws OutputClosed.
  Nodes(Environment& environment, Cluster& cluster, const WatchOptions& options, Duration timeout);
  ~Nodes();
  Nodes(const Nodes&) = delete;
  Nodes& operator=(const Nodes&) = delete;

  // Sends a pipeline, and returns its replies. Throws an error reply as Failure, unless it says
  // that a key has another type or that the reply is too long.
  // Throws FeedGap if another cluster has taken the place of the old one, as after a restore.
  // REQUIRES: the commands may be executed several times.
  std::vector<resp::Value> call_all(const std::vector<Words>& commands);
  resp::Value call(const Words& words);  // it also throws if the reply is too long
  // The same for a command that is made anew for each attempt.
  resp::Value call(const std::function<Words()>& make_command);
  // For a command without keys, which a shard also answers after it has given the slot away.
  resp::Value call_at_owner(const Words& words);
  // Tries each node at most once, even if the output is closed. Returns false if none has served.
  bool try_last_call(const Words& words);

 private:
  using MakeCommands = std::function<std::vector<Words>()>;

  std::vector<resp::Value> exchange(const MakeCommands& make_commands);
  std::vector<resp::Value> exchange_with_owner(const MakeCommands& make_commands);
  std::vector<resp::Value> exchange_until_served(const MakeCommands& make_commands);
  void follow_slot();
  void stop_if_output_is_closed();

  Environment& environment_;
  Cluster& cluster_;
  std::string prefix_;
  std::uint64_t moves_ = 0;
  Words select_;
  Duration patience_;
};

// Reads the feed of --feed, or one that it creates and drops itself.
class FeedReader {
 public:
  FeedReader(Environment& environment, Nodes& node, const WatchOptions& options);
  ~FeedReader();
  FeedReader(const FeedReader&) = delete;
  FeedReader& operator=(const FeedReader&) = delete;

  // Skips all entries that exist.
  void begin_now();
  // From now on, is_behind() is true until all entries that exist now have been read.
  void note_end();
  bool is_behind() const { return position_ < end_; }
  bool is_inside_request() const { return !unfinished_.empty(); }
  // Must be called every few seconds unless read() is, so that an own feed does not expire.
  void keep_alive();
  // Waits a moment for changes under the prefix, and returns those of whole requests.
  // Throws FeedGap.
  std::vector<Change> read();

  // Whether this key is the stream of a feed, whose changes are in no feed. It knows those at the
  // last begin_now(), and those of all watches.
  bool is_stream(const std::string& key) const;

 private:
  std::vector<Fields> list_feeds();
  std::uint64_t create_feed();
  std::uint64_t find_feed();
  Words read_command(std::size_t count, Instant wait_end) const;
  resp::Value read_entries();

  Environment& environment_;
  Nodes& node_;
  const WatchOptions& options_;
  std::string key_;
  bool is_created_ = false;
  bool limits_bytes_ = true;
  std::uint64_t position_ = 0;  // the number of the last entry that was read
  std::uint64_t end_ = 0;
  Instant renewed_;
  std::vector<Change> unfinished_;  // of a request whose last entry has not been read
  std::set<std::string> streams_;
};

}  // namespace holdfast::tools::watching
