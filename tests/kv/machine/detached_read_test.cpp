#include <iterator>
#include <sstream>

#include "kv/machine.hpp"

namespace holdfast::kv {
namespace {

class DetachedReadTest : public testing::Test {
 protected:
  static constexpr std::uint64_t kShortWork = 7000;

  DetachedReadTest() {
    machine.raise_rules();
    for (int i = 1; i <= 1000; ++i) add(std::to_string(i));
    machine.run(split("XGROUP CREATE stream g 0"));
    machine.run(split("XREADGROUP GROUP g c STREAMS stream >"));
    machine.run({"SET", "text", std::string(100'000, 't')});
  }
  void add(const std::string& i) {
    machine.run_all({{"LPUSH", "list", i},
                     {"HSET", "hash", i, i},
                     {"SADD", "set", i},
                     {"ZADD", "zset", i, i},
                     {"XADD", "stream", i, "f", i},
                     {"GEOADD", "geo", "1", "1", i}});
  }
  static Words split(const std::string& command) {
    std::istringstream in(command);
    return {std::istream_iterator<std::string>(in), {}};
  }
  DetachedRead detach(const std::string& command) {
    DetachedRead detached;
    machine.state().read(parse_call(views(split(command))), {}, kShortWork, detached);
    return detached;
  }

  Machine machine;
};

TEST_F(DetachedReadTest, CollectionsChangeMeanwhile_ReplyIsThatOfTheEarlierState) {
  std::vector<std::pair<DetachedRead, Reply>> reads;
  for (const char* command :
       {"LRANGE list 0 -1", "LPOS list 7", "HGETALL hash", "HSCAN hash 0 COUNT 900", "SMEMBERS set",
        "SRANDMEMBER set 500", "SUNION set missing set", "SORT set DESC", "DUMP zset",
        "ZRANGE zset 900 0 BYSCORE REV", "ZREVRANGEBYSCORE zset +inf 5", "ZINTER 2 zset set",
        "GEORADIUS geo 1 1 5 km", "GEORADIUSBYMEMBER geo 1 5 km", "XREVRANGE stream + -",
        "XREAD STREAMS stream 0", "XPENDING stream g - + 900 c",
        "XINFO STREAM stream FULL COUNT 0"}) {
    reads.emplace_back(detach(command), machine.read(split(command)));
    ASSERT_TRUE(reads.back().first) << command;
    ASSERT_FALSE(reads.back().second.is_error()) << command;
  }
  add("2000");
  machine.run(split("XACK stream g 5"));
  machine.run({"FLUSHALL"});
  machine.state().take_dropped();
  for (const auto& [read, reply] : reads) EXPECT_TRUE(read.execute() == reply);
}

TEST_F(DetachedReadTest, SmallPartOfALargeCollection_IsReadAtOnce) {
  for (const char* command :
       {"LRANGE list -9 -1", "HGET hash 1", "SSCAN set 0", "ZRANGEBYSCORE zset 0 +inf LIMIT 0 1",
        "ZRANGEBYSCORE zset -inf 3", "XRANGE stream - + COUNT 5", "XREAD STREAMS stream 998",
        "XPENDING stream g", "XINFO STREAM stream"}) {
    EXPECT_FALSE(detach(command)) << command;
  }
}

TEST_F(DetachedReadTest, ReadThatNeedsOtherData_IsNotDetached) {
  for (const char* command : {"SORT_RO set BY w_*", "KEYS *", "BITCOUNT text", "SUNION set text"}) {
    EXPECT_FALSE(detach(command)) << command;
  }
}

}  // namespace
}  // namespace holdfast::kv
