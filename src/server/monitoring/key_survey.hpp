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
    std::vector<Prefix> parts = {};  // the largest prefixes that end with the second colon
  };
  struct Group {
    std::string name;
    std::uint64_t lag = 0;  // entries not delivered yet; exact also where XINFO GROUPS has none
    std::uint64_t pending = 0;
    std::uint64_t consumers = 0;
  };
  struct Key {
    std::uint32_t database = 0;
    std::string name;  // a long one is cut, and ends with an ellipsis
    std::string_view type;
    std::uint64_t bytes = 0;
    std::optional<std::uint64_t> length = {};       // only among the longest lists and streams
    std::optional<std::uint64_t> group_count = {};  // only for a user who may see the groups
    std::vector<Group> groups = {};                 // those that lag most
  };

  double share = 0;            // of the keys that were visited; the amounts count only these
  Duration age = {};           // since the visit began
  bool is_restricted = false;  // the user's rights have hidden a key or a database
  std::vector<Prefix> prefixes = {};
  Amount others = {};  // the keys of all prefixes that are not listed
  std::vector<Key> largest = {};
  std::vector<Key> lists = {};
  std::vector<Key> streams = {};
};

// One visit of all keys, in small steps between which the keys may change. It goes slot by slot, so
// the keys that it has seen so far are a random sample, except for those with a hash tag.
//
// It learns only what its user could learn by commands: SELECT decides on a database, MEMORY USAGE
// on a key, LLEN and XLEN on a length, and XINFO GROUPS on the groups. Its memory is limited, and
// a visit does not count as a use of a key in a cache.
class KeySurvey {
 public:
  // REQUIRES: the user may run SCAN, which lists all names whatever the user's key patterns are.
  KeySurvey(const kv::StateMachine& machine, kv::User user, Instant now);

  bool is_done() const;
  Instant began() const { return began_; }
  // Visits up to about a hundred keys. REQUIRES: !is_done().
  void advance(const kv::StateMachine& machine);
  // The sizes, lengths and groups of the listed keys are the present ones.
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
  // The keys with the highest measures so far, the highest first.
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
  Amount untallied_;              // the keys whose prefixes found no room
  Ranking largest_;
  Ranking lists_;
  Ranking streams_;
};

// Whether the user may run the command, whose arguments may be missing.
// REQUIRES: the words begin with the name of a command.
bool may_run(const kv::User& user, std::initializer_list<std::string_view> words);

}  // namespace holdfast::server
