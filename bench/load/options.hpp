#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/address.hpp"

namespace holdfast::bench {

struct Options {
  Address address;
  bool is_etcd = false;
  std::uint64_t clients = 50;
  std::uint64_t pipeline = 1;  // operations that a client sends before it waits for a reply
  double rate = 0;             // operations per second of all clients; zero: no limit
  double seconds = 5;
  std::uint64_t keys = 100'000;
  bool is_zipf = false;  // keys follow YCSB's Zipf distribution, and not a uniform one
  std::size_t value_bytes = 100;
  unsigned read_percent = 0;
  bool waits_for_replica = false;     // send WAITAOF after the writes of each pipeline
  bool fill = false;                  // write every key once, in order, and end
  std::uint64_t count = 0;            // end after this many operations; zero: after `seconds`
  std::vector<std::string> commands;  // the words of an operation, instead of GET or SET
  bool only_listens = false;  // send one operation on each connection, and discard all replies
  std::uint64_t seed = 1;
};

}  // namespace holdfast::bench
