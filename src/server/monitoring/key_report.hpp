#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.hpp"

namespace holdfast::kv {
class Entry;
}

namespace holdfast::server {

// The result of a KeySurvey.
struct KeyReport {
  static constexpr std::size_t kRowsMax = 10;    // of each ranking
  static constexpr std::size_t kSubrowsMax = 5;  // the parts of a prefix, or the groups of a stream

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
  struct Prefixes {
    std::vector<Prefix> largest = {};
    Amount others = {};  // the keys of all prefixes that are not listed
  };
  struct Group {
    std::string name;
    std::uint64_t lag = 0;  // undelivered entries; exact even if XINFO GROUPS reports nil
    std::uint64_t pending = 0;
    std::uint64_t consumers = 0;

    std::uint64_t backlog() const { return lag + pending; }
  };
  struct Key {
    std::uint32_t database = 0;
    std::string name;
    std::string_view type;
    std::uint64_t bytes = 0;
    std::optional<std::uint64_t> length = {};       // set only in `lists` and `streams`
    std::optional<std::uint64_t> group_count = {};  // only for a user who may see the groups
    std::vector<Group> groups = {};                 // those with the largest backlogs come first
    bool is_cold = false;  // the stream is only on the disk, so its groups are unknown

    // Returns the fields up to `bytes`.
    static Key of(std::uint32_t database, const kv::Entry& entry);
  };

  // Truncates a long name with an ellipsis.
  static std::string shown_name(std::string_view name);
  // The bytes of a key are those of its name and its value.
  static std::uint64_t bytes_of(const kv::Entry& entry);

  double share = 0;            // the fraction of keys visited; amounts count only these keys
  Duration age = {};           // the time since the survey began
  bool is_restricted = false;  // a key or a database was left out because of the user's ACL
  Prefixes prefixes = {};
  std::vector<Key> largest = {};
  std::vector<Key> lists = {};
  std::vector<Key> streams = {};  // the longest ones, and those with the largest backlogs
};

}  // namespace holdfast::server
