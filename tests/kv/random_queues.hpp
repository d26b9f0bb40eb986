#pragma once

#include <cstdint>
#include <sstream>
#include <string>
#include <string_view>
#include <vector>

#include "base/prng.hpp"
#include "kv/machine.hpp"

namespace holdfast::kv {

// Generates random reads and writes of two lists and two streams, which tend to grow.
class RandomQueues {
 public:
  RandomQueues(std::uint64_t seed, std::uint64_t element_bytes)
      : prng_(seed), element_bytes_(element_bytes) {}

  bool one_in(std::uint64_t count) { return prng_.below(count) == 0; }
  std::uint64_t below(std::uint64_t end) { return prng_.below(end); }

  Words growth() {
    return expand({"RPUSH L V V V V V V", "LPUSH L V V V", "XADD X NEW f V", "XADD X NEW f V g V",
                   "XADD X NEW V V"});
  }
  Words read() {
    return expand({"LINDEX L I", "LRANGE L I I", "LPOS L V COUNT 0", "LPOS L V RANK -2 MAXLEN N",
                   "LLEN L", "SORT_RO L ALPHA LIMIT N S", "XRANGE X ID ID", "XRANGE X ID + COUNT S",
                   "XREVRANGE X ID - COUNT S", "XLEN X", "XREAD COUNT S STREAMS x0 x1 ID ID",
                   "XINFO STREAM X", "XINFO STREAM X FULL", "XINFO GROUPS X", "XPENDING X G - + N",
                   "DUMP L", "DUMP X", "OBJECT ENCODING L"});
  }
  Words any() {
    if (one_in(60)) return rare_change();
    if (one_in(3)) return growth();
    if (one_in(4)) return read();
    return expand({"LPOP L",
                   "RPOP L",
                   "LPOP L S",
                   "RPOP L S",
                   "LMOVE L L LEFT RIGHT",
                   "RPOPLPUSH L L",
                   "LMPOP 2 l0 l1 RIGHT COUNT S",
                   "LSET L I V",
                   "LINSERT L BEFORE V V",
                   "LINSERT L AFTER V V",
                   "LREM L 1 V",
                   "LREM L -2 V",
                   "LTRIM L S -2",
                   "XDEL X ID ID ID",
                   "XGROUP CREATE X G ID MKSTREAM",
                   "XREADGROUP GROUP G S COUNT S STREAMS X >",
                   "XREADGROUP GROUP G S COUNT S STREAMS x0 x1 > >",
                   "XREADGROUP GROUP G S COUNT S STREAMS X 0",
                   "XACK X G ID ID",
                   "XCLAIM X G S 0 ID ID FORCE",
                   "XAUTOCLAIM X G S 0 ID COUNT 3",
                   "XADD X MAXLEN ~ 300 NEW f V",
                   "XADD X MAXLEN 400 NEW f V"});
  }

 private:
  Words rare_change() {
    return expand({"LTRIM L I I", "LREM L 0 V", "SORT L ALPHA STORE L", "COPY L L REPLACE",
                   "RENAME L L", "DEL L", "XTRIM X MINID ID", "XTRIM X MAXLEN N",
                   "XTRIM X MINID ~ ID LIMIT N", "XGROUP SETID X G ID", "XGROUP DESTROY X G",
                   "XSETID X NEW", "COPY X X REPLACE", "RENAME X X", "PEXPIRE L 3000"});
  }

  Words expand(const std::vector<std::string_view>& patterns) {
    std::istringstream in{std::string(patterns[below(patterns.size())])};
    Words words;
    for (std::string word; in >> word;) words.push_back(replacement(word));
    return words;
  }

  std::string replacement(const std::string& word) {
    if (word == "L") return "l" + std::to_string(below(2));
    if (word == "X") return "x" + std::to_string(below(2));
    if (word == "G") return "g" + std::to_string(below(2));
    if (word == "S") return std::to_string(1 + below(5));
    if (word == "N") return std::to_string(below(300));
    if (word == "I") return (one_in(2) ? "-" : "") + std::to_string(1 + below(300));
    if (word == "NEW") return id(++ids_);
    if (word == "ID") return id(below(ids_ + 1));
    if (word != "V") return word;
    const std::uint64_t kind = below(60);
    return std::string(kind % 5 == 0 ? 0 : kind * 7919 % element_bytes_, 'x') +
           std::to_string(kind);
  }
  // Many ids share their milliseconds.
  static std::string id(std::uint64_t number) {
    return std::to_string(number / 40) + "-" + std::to_string(number % 40);
  }

  Prng prng_;
  std::uint64_t element_bytes_;
  std::uint64_t ids_ = 0;
};

}  // namespace holdfast::kv
