#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "tools/watch/nodes.hpp"
#include "tools/watch/printer.hpp"
#include "tools/watch/watch.hpp"

namespace holdfast::tools::watching {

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
  // Throws TrackLost.
  std::vector<Change> read();

  // Whether this key is the stream of a feed, whose changes are in no feed. It knows those at the
  // last begin_now(), and those of all watches.
  bool is_stream(const std::string& key) const;

 private:
  std::vector<Fields> list_feeds();
  std::uint64_t create_feed();
  std::uint64_t find_feed();

  Environment& environment_;
  Nodes& node_;
  const WatchOptions& options_;
  std::string key_;
  bool is_created_ = false;
  std::uint64_t position_ = 0;  // the number of the last entry that was read
  std::uint64_t end_ = 0;
  Instant renewed_;
  std::vector<Change> unfinished_;  // of a request whose last entry has not been read
  std::set<std::string> streams_;
};

}  // namespace holdfast::tools::watching
