#pragma once

#include <cstdint>
#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.hpp"
#include "kv/machine/state_machine.hpp"
#include "server/monitoring/key_report.hpp"
#include "server/monitoring/prefix_tally.hpp"
#include "server/monitoring/rankings.hpp"
#include "server/monitoring/stream_survey.hpp"

namespace holdfast::server {

// One incremental scan of all keys. Clients may change keys between calls of advance(). The scan
// goes by hash slot, so the keys seen so far are a random sample, unless they share hash tags. If
// the amounts of the largest prefixes are not exact after that, a second pass counts them again.
//
// It respects the user's ACL. The user must be allowed SELECT to see a database, MEMORY USAGE to
// see a key, LLEN or XLEN to see a length, and XINFO GROUPS to see consumer groups. The survey's
// memory is bounded. Visiting a key does not count as an access for eviction, and reads no cold
// value.
class KeySurvey {
 public:
  // REQUIRES: the user may run SCAN. SCAN lists all key names regardless of ACL key patterns, so
  // the survey reveals no name that is hidden from the user.
  KeySurvey(const kv::StateMachine& machine, kv::User user, Instant now);

  bool is_done() const;
  Instant began() const { return began_; }
  // Visits up to about a hundred keys or consumer groups. REQUIRES: !is_done().
  void advance(const kv::StateMachine& machine);
  // Returns the results so far. The sizes, lengths and consumer groups of the listed keys are
  // looked up again, so they are current.
  KeyReport report(const kv::StateMachine& machine, Instant now) const;

 private:
  struct KeyName {
    std::uint32_t database;
    std::string key;
  };
  using KeyRanking = Ranking<KeyName, KeyReport::kRowsMax>;
  struct Cursor {
    std::uint16_t slot = 0;
    std::size_t database = 0;  // index in databases_
    std::uint64_t position = 0;
  };

  void visit_keys(const kv::StateMachine& machine);
  void visit(std::uint32_t database, const kv::Entry& entry);
  void rank(std::uint32_t database, const kv::Entry& entry);
  static std::vector<KeyReport::Key> look_up(const kv::StateMachine& machine,
                                             const KeyRanking& ranking, bool is_of_lists);

  kv::User user_;
  Instant began_;
  std::vector<std::uint32_t> databases_;
  Cursor cursor_;
  std::uint64_t keys_expected_ = 0;
  std::uint64_t keys_visited_ = 0;  // in the first pass
  bool is_restricted_ = false;
  PrefixTally prefixes_;
  std::optional<KeyReport::Prefixes> estimate_;  // the result of the first pass, if there are two
  KeyRanking largest_;
  KeyRanking lists_;
  StreamSurvey streams_;
};

// Whether the user may run the command. `words` need not include all its arguments.
// REQUIRES: the words begin with the name of a command.
bool may_run(const kv::User& user, std::initializer_list<std::string_view> words);

}  // namespace holdfast::server
