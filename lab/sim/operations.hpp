#pragma once

#include <cstdint>
#include <string>

#include "lincheck/history.hpp"
#include "sim/rng.hpp"

namespace holdfast::sim {

// How often clients execute each kind of operation, as weights. The first letter of a key says
// which operations are used on it, because the checks depend on that: `a` keys are only appended to
// and read, `k` keys are used in any way, `c` keys are counters, `m` keys are written and read
// several at once, the values of `x` keys may expire, and `l`, `s` and `z` keys have lists, sets
// and sorted sets.
struct Mix {
  unsigned append = 4, get_appended = 3;
  unsigned put = 2, append_any = 2, get_any = 3, del = 1;
  unsigned incr = 2, get_counter = 1;
  unsigned mset = 1, mget = 1;
  unsigned put_expiring = 2, put_staying = 1, persist = 1, get_expiring = 4, del_expiring = 1;
  unsigned list = 8, set = 3, sorted_set = 3;
  unsigned keys = 4;        // with each first letter
  std::size_t padding = 0;  // bytes added to each value
};

// Returns a key of this family. The keys that requests or a feed use together have a hash tag.
std::string key_of(char family, std::uint64_t number);

// The database in which clients keep a key. The keys of a single client, which begin with `o` or
// `e` and the client's number, are in several databases. All others are in database 0.
std::uint32_t database_of(const std::string& key);

// Generates the operations of one client. Every value is written only once in a run, so that a
// reader can tell which operation wrote it.
class Operations {
 public:
  Operations(const Mix& mix, std::uint64_t client, Rng rng)
      : mix_(mix), client_(client), rng_(rng) {}

  lincheck::Operation next();
  std::string fresh_value();
  std::string counter() { return key('c'); }

 private:
  std::string fresh_name();
  std::string key(char family);
  std::vector<std::string> several_keys();
  lincheck::Operation put_expiring();
  lincheck::Operation list_operation();
  lincheck::Operation set_operation();
  lincheck::Operation sorted_set_operation();

  Mix mix_;
  std::uint64_t client_;
  Rng rng_;
  std::uint64_t values_ = 0;
};

}  // namespace holdfast::sim
