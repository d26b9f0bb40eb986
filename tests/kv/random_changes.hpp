#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/prng.hpp"
#include "kv/machine.hpp"

namespace holdfast::kv {

// Generates random writes of every kind, on keys of all types and sizes in two databases.
class RandomChanges {
 public:
  explicit RandomChanges(std::uint64_t seed) : prng_(seed) {}

  std::vector<Words> next(std::uint64_t count_max) {
    std::vector<Words> commands(1 + prng_.below(count_max));
    for (Words& words : commands) words = one();
    return commands;
  }
  bool one_in(std::uint64_t count) { return prng_.below(count) == 0; }

 private:
  std::string number(std::uint64_t end) { return std::to_string(prng_.below(end)); }
  std::string text() { return std::string(one_in(4) ? 9000 : prng_.below(600), 'a') + number(50); }
  std::string any_key() { return "slhtzxjb"[prng_.below(8)] + number(3); }

  Words one() {
    const std::string id = number(3);
    if (one_in(80)) return {one_in(2) ? "FLUSHDB" : "FLUSHALL"};
    if (one_in(40)) return {"SWAPDB", "0", number(3)};
    const std::vector<Words> all{{"SET", "s" + id, text()},
                                 {"SET", "s" + id, text(), "PX", "1" + number(9)},
                                 {"APPEND", "s" + id, text()},
                                 {"SETBIT", "s" + id, number(90'000), number(2)},
                                 {"SETRANGE", "s" + id, number(12'000), "patch"},
                                 {"BITFIELD", "s" + id, "INCRBY", "u9", number(70'000), "5"},
                                 {"GET", "s" + id},
                                 {"RPUSH", "l" + id, text(), text(), text()},
                                 {"LMOVE", "l" + id, "l" + number(3), "LEFT", "RIGHT"},
                                 {"LPUSH", "l" + id, number(900), text()},
                                 {one_in(2) ? "LPOP" : "RPOP", "l" + id},
                                 {"RPOPLPUSH", "l" + id, "l" + number(3)},
                                 {"LTRIM", "l" + id, number(3), "-2"},
                                 {"HSET", "h" + id, number(9), text()},
                                 {"HPEXPIRE", "h" + id, number(20), "FIELDS", "1", number(9)},
                                 {"SADD", "t" + id, number(5)},
                                 {"SREM", "t" + id, number(5)},
                                 {"SUNIONSTORE", any_key(), "t0", "t1"},
                                 {"ZADD", "z" + id, number(9), text()},
                                 {"ZPOPMIN", "z" + id},
                                 {"XADD", "x" + id, "MAXLEN", "9", "*", "field", text()},
                                 {"XGROUP", "CREATE", "x" + id, "group", "0"},
                                 {"XREADGROUP", "GROUP", "group", id, "STREAMS", "x" + id, ">"},
                                 {"JSON.MERGE", "j" + id, "$", R"({"list":[]})"},
                                 {"JSON.SET", "j" + id, "$.m" + number(9), '"' + text() + '"'},
                                 {"JSON.ARRAPPEND", "j" + id, "$.list", '"' + text() + '"'},
                                 {"JSON.DEL", "j" + id, "$..m" + number(9)},
                                 {"COPY", "j" + id, "j" + number(3), "REPLACE"},
                                 {"BF.RESERVE", "b" + id, "0.01", one_in(2) ? "2" : "9000"},
                                 {"BF.MADD", "b" + id, number(99), number(99)},
                                 {"COPY", "b" + id, "b" + number(3), "REPLACE"},
                                 {"DEL", any_key()},
                                 {"PEXPIRE", any_key(), number(40)},
                                 {"PERSIST", any_key()},
                                 {"RENAME", "s" + id, "s" + number(3)},
                                 {"COPY", "l" + id, "l" + number(3), "REPLACE"},
                                 {"COPY", "s" + id, "s" + number(3), "REPLACE"},
                                 {"MOVE", any_key(), "1"}};
    return all[prng_.below(all.size())];
  }

  Prng prng_;
};

}  // namespace holdfast::kv
