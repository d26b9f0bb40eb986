#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "kv/machine/state_machine.hpp"
#include "kv/store/content.hpp"
#include "server/monitoring/key_report.hpp"
#include "server/monitoring/rankings.hpp"

namespace holdfast::server {

// The part of a KeySurvey that finds the longest streams, and the consumer groups with the largest
// backlogs. It never reads the disk, so it does not see the groups of a cold stream.
class StreamSurvey {
 public:
  // Notes a stream. If `shows_groups`, advance() examines its groups later.
  void add(std::uint32_t database, const kv::Entry& entry, bool shows_groups);
  bool has_work() const { return !unexamined_.empty(); }
  // Examines at most `groups_max` groups of one stream. REQUIRES: has_work().
  void advance(const kv::StateMachine& machine, std::size_t groups_max);
  // Returns the chosen streams and groups with their current figures, the largest backlog first.
  std::vector<KeyReport::Key> report(const kv::StateMachine& machine) const;

 private:
  struct Stream {
    std::uint32_t database = 0;
    std::string key;
    bool shows_groups = false;
    Ranking<std::string, KeyReport::kSubrowsMax> groups = {};  // their names, by backlog
  };
  struct Unexamined {
    Stream stream;
    std::uint64_t length = 0;
    // This copy is cheap, and keeps the iterator valid while clients change the groups.
    collection::ConsumerGroups groups;
    collection::ConsumerGroups::Iterator next;
  };

  static std::optional<KeyReport::Key> look_up(const kv::StateMachine& machine,
                                               const Stream& stream);

  std::vector<Unexamined> unexamined_;
  Ranking<Stream, KeyReport::kRowsMax> longest_;
  Ranking<Stream, KeyReport::kRowsMax> most_behind_;
};

}  // namespace holdfast::server
