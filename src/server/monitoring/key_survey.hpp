#pragma once

#include <cstdint>
#include <initializer_list>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.hpp"
#include "kv/machine/state_machine.hpp"

namespace holdfast::kv {
class Entry;
}

namespace holdfast::server {

// The result of a survey. The bytes of a key are those of its name and its value.
struct KeyReport {
  struct Amount {
    std::uint64_t keys = 0;
    std::uint64_t bytes = 0;

    void add(const Amount& more) {
      keys += more.keys;
      bytes += more.bytes;
    }
  };
  struct Prefix {
    std::uint32_t database = 0;
    std::string text;  // ends with a colon; empty for the keys that have no prefix
    Amount amount;
    std::vector<Prefix> parts = {};  // the largest two-level prefixes, such as "a:b:"
  };
  struct Group {
    std::string name;
    std::uint64_t lag = 0;  // undelivered entries; exact even if XINFO GROUPS reports nil
    std::uint64_t pending = 0;
    std::uint64_t consumers = 0;
  };
  struct Key {
    std::uint32_t database = 0;
    std::string name;  // a long name is truncated with an ellipsis
    std::string_view type;
    std::uint64_t bytes = 0;
    std::optional<std::uint64_t> length = {};       // set only in `lists` and `streams`
    std::optional<std::uint64_t> group_count = {};  // only for a user who may see the groups
    std::vector<Group> groups = {};                 // the consumer groups that lag most
  };

  double share = 0;            // the fraction of keys visited; amounts count only these keys
  Duration age = {};           // the time since the survey began
  bool is_restricted = false;  // a key or a database was left out because of the user's ACL
  std::vector<Prefix> prefixes = {};
  Amount others = {};  // the keys of all prefixes that are not listed
  std::vector<Key> largest = {};
  std::vector<Key> lists = {};
  std::vector<Key> streams = {};
};

// One incremental scan of all keys. Clients may change keys between calls of advance(). The scan
// goes by hash slot, so the keys seen so far are a random sample, unless they share hash tags.
//
// It respects the user's ACL. The user must be allowed SELECT to see a database, MEMORY USAGE to
// see a key, LLEN or XLEN to see a length, and XINFO GROUPS to see consumer groups. The survey's
// memory is bounded, and visiting a key does not count as an access for eviction.
class KeySurvey {
 public:
  // REQUIRES: the user may run SCAN. SCAN lists all key names regardless of ACL key patterns, so
  // the survey reveals no name that is hidden from the user.
  KeySurvey(const kv::StateMachine& machine, kv::User user, Instant now);

  bool is_done() const;
  Instant began() const { return began_; }
  // Visits up to about a hundred keys. REQUIRES: !is_done().
  void advance(const kv::StateMachine& machine);
  // Returns the results so far. The sizes, lengths and consumer groups of the listed keys are
  // looked up again, so they are current.
  KeyReport report(const kv::StateMachine& machine, Instant now) const;

 private:
  using Amount = KeyReport::Amount;
  struct Tally {
    Amount amount;
    std::map<std::string, Amount, std::less<>> parts;
  };
  struct Database {
    std::uint32_t number = 0;
    std::map<std::string, Tally, std::less<>> prefixes = {};
  };
  // The top keys so far by some measure (bytes or length), highest first.
  struct Ranking {
    struct Place {
      std::uint64_t measure;
      std::uint32_t database;
      std::string key;
    };
    bool admits(std::uint64_t measure) const;
    void add(std::uint64_t measure, std::uint32_t database, std::string_view key);
    std::vector<Place> places;
  };
  struct Cursor {
    std::uint16_t slot = 0;
    std::size_t database = 0;  // index in databases_
    std::uint64_t position = 0;
  };

  void visit(Database& database, const kv::Entry& entry);
  void count_prefix(Database& database, std::string_view key, const Amount& amount);
  void report_prefixes(KeyReport& report) const;
  std::vector<KeyReport::Key> look_up(const kv::StateMachine& machine, const Ranking& ranking,
                                      std::string_view type) const;

  kv::User user_;
  Instant began_;
  std::vector<Database> databases_;
  Cursor cursor_;
  std::uint64_t keys_expected_ = 0;
  std::uint64_t keys_visited_ = 0;
  bool is_restricted_ = false;
  std::size_t prefix_count_ = 0;  // in all databases
  Amount untallied_;              // keys whose prefix has no tally because of kTalliesMax
  Ranking largest_;
  Ranking lists_;
  Ranking streams_;
};

// Whether the user may run the command. `words` need not include all its arguments.
// REQUIRES: the words begin with the name of a command.
bool may_run(const kv::User& user, std::initializer_list<std::string_view> words);

}  // namespace holdfast::server
