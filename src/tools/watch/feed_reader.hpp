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

// The state of a key after a change, or as found by the initial scan.
struct Change {
  std::string event;
  std::string key;
  std::uint64_t revision = 0;
  std::string type;  // as TYPE replies it
  // A string's value (as one element), or a collection's elements. nullopt if the value is unknown.
  std::optional<std::vector<std::string>> value = {};
  std::uint64_t more = 0;  // how many changes by the same request follow this one
};

// Thrown if the feed is missing changes, so that the watch must scan all keys again.
struct FeedGap : std::runtime_error {
  using std::runtime_error::runtime_error;
};

// Sends the commands of a watch to any node, without needing admin permissions. With shards, it
// switches to the new owner when the prefix's slot moves.
class Nodes {
 public:
  // `timeout` applies only until the first successful reply. After that, a call retries until it is
  // interrupted or throws OutputClosed.
  Nodes(Environment& environment, Cluster& cluster, const WatchOptions& options, Duration timeout);
  ~Nodes();
  Nodes(const Nodes&) = delete;
  Nodes& operator=(const Nodes&) = delete;

  // Sends a pipeline, and returns its replies. WRONGTYPE and "reply too long" errors are returned
  // like other replies. Any other error reply is thrown as Failure.
  // Throws FeedGap if another cluster has taken the place of the old one, as after a restore.
  // REQUIRES: the commands are safe to repeat.
  std::vector<resp::Value> call_all(const std::vector<Words>& commands);
  resp::Value call(const Words& words);  // like call_all(), but "reply too long" throws too
  // Like call() above, but rebuilds the command for each attempt.
  resp::Value call(const std::function<Words()>& make_command);
  // Sends a keyless command to the shard that owns the prefix. Such a command never gets MOVED, so
  // ownership is checked before and after it.
  resp::Value call_at_owner(const Words& words);
  // Sends a cleanup command at the end of the watch. Unlike call(), it never throws OutputClosed.
  // Tries each node at most once, and returns false on failure.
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

// Reads the change feed given by --feed, or else a temporary feed that it creates and drops itself.
class FeedReader {
 public:
  FeedReader(Environment& environment, Nodes& node, const WatchOptions& options);
  ~FeedReader();
  FeedReader(const FeedReader&) = delete;
  FeedReader& operator=(const FeedReader&) = delete;

  // Starts reading at the feed's current end, skipping all existing entries.
  void begin_now();
  // From now on, is_behind() is true until all entries that exist now have been read.
  void note_end();
  bool is_behind() const { return position_ < end_; }
  bool is_inside_request() const { return !unfinished_.empty(); }
  // Renews the TTL of a temporary feed. Call either this or read() every few seconds.
  void keep_alive();
  // Waits briefly for changes under the prefix. The changes made by one request are always returned
  // together. Throws FeedGap if changes are missing, or the database was flushed or replaced.
  std::vector<Change> read();

  // Whether `key` is the stream of a feed; no feed reports changes to such keys. Recognizes the
  // feeds that existed at the last begin_now(), and the temporary feeds of all watches.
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
  std::uint64_t position_ = 0;  // the number of the last entry that was read
  std::uint64_t end_ = 0;
  Instant renewed_;
  std::vector<Change> unfinished_;  // changes of a request whose last entry is not read yet
  std::set<std::string> streams_;
};

}  // namespace holdfast::tools::watching
