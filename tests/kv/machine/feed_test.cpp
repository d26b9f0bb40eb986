#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>

#include "kv/snapshots.hpp"
#include "kv/steps.hpp"
#include "sim/state_checks.hpp"

// Tests change feeds (docs/messages.md). tests/clients/feed_test.py has the cases that need a
// cluster.

namespace holdfast::kv {
namespace {

class FeedTest : public testing::Test {
 protected:
  using Fields = std::map<std::string, std::string>;

  FeedTest() {
    machine.raise_rules();
    EXPECT_EQ(machine.run({"FEED", "CREATE", "feed", "p", "MAXLEN", "100", "VALUES", "4"}), n(0));
  }

  // Returns the feed entries added since the last call. Each gets its id as an extra field
  // "number".
  std::vector<Fields> new_entries(const std::string& stream = "feed") {
    const auto items = [](const Reply& reply) { return std::get<Reply::Array>(reply.value); };
    const auto text = [](const Reply& reply) {
      return std::string(std::get<Reply::Bulk>(reply.value).bytes.view());
    };
    std::vector<Fields> entries;
    std::string& last = last_ids_.try_emplace(stream, "0-0").first->second;
    for (const Reply& entry : items(machine.read({"XRANGE", stream, "(" + last, "+"}))) {
      last = text(items(entry)[0]);
      Fields& fields = entries.emplace_back(Fields{{"number", last}});
      const Reply::Array pairs = items(items(entry)[1]);
      for (std::size_t i = 0; i < pairs.size(); i += 2) fields[text(pairs[i])] = text(pairs[i + 1]);
    }
    return entries;
  }
  // Runs a request, and describes the feed entries that it adds, for example "set p=1, del p".
  std::string events_of(const Words& request) {
    machine.run(request);
    std::string text;
    std::vector<Fields> entries = new_entries();
    for (std::size_t more = entries.size(); Fields & entry : entries) {
      EXPECT_EQ(entry["more"], std::to_string(--more));
      text += (text.empty() ? "" : ", ") + entry["event"] + " " + entry["key"];
      if (entry.contains("value")) text += "=" + entry["value"];
    }
    return text;
  }
  void expect(const std::vector<std::pair<Words, std::string>>& steps) {
    for (const auto& [request, events] : steps) {
      EXPECT_EQ(events_of(request), events) << testing::PrintToString(request);
    }
  }
  std::string number_of_next_change() {
    machine.run({"SET", "p", "v"});
    return new_entries().back()["number"];
  }

  Machine machine;

 private:
  std::map<std::string, std::string> last_ids_;
};

TEST_F(FeedTest, EachKindOfChange_HasOneEntryForEachKey) {
  expect(
      {{{"SET", "p", "1", "EX", "9"}, "set p=1"},
       {{"SET", "other", "1"}, ""},
       {{"SET", "p", "2", "NX"}, ""},
       {{"PERSIST", "p"}, "persist p=1"},
       {{"APPEND", "p", "long"}, "append p"},
       {{"MSET", "p1", "", "q", "b", "p2", "c"}, "set p1=, set p2=c"},
       {{"RENAME", "p1", "p2"}, "rename_to p2=, rename_from p1"},
       {{"RENAME", "p2", "q"}, "rename_from p2"},
       {{"COPY", "other", "p1"}, "copy_to p1=1"},
       {{"MOVE", "p1", "1"}, "move_from p1"},
       {{"|db", "1", "SET", "p1", "2"}, ""},
       {{"|db", "1", "MOVE", "p1", "0"}, "move_to p1=2"},
       {{"SET", "p1", "3", "PXAT", "1"}, "expired p1"},
       {{"SET", "p1", "3", "PXAT", "1"}, ""},
       {{"RPUSH", "pl", "a"}, "rpush pl"},
       {{"BLMOVE", "pl", "pm", "LEFT", "LEFT", "0"}, "lpush pm, del pl"},
       {{"SORT", "pm", "ALPHA", "STORE", "pl"}, "sortstore pl"},
       {{"SADD", "ps", "a"}, "sadd ps"},
       {{"SADD", "ps", "a"}, ""},
       {{"ZUNIONSTORE", "pz", "1", "ps"}, "zunionstore pz"},
       {{"SINTERSTORE", "pz", "ps", "none"}, "del pz"},
       {{"XADD", "px", "1", "f", "v"}, "xadd px"},
       {{"XGROUP", "CREATE", "px", "g", "0"}, "xgroup-create px"},
       {{"XREADGROUP", "GROUP", "g", "c", "STREAMS", "px", ">"}, "xgroup-createconsumer px"},
       {{"XACK", "px", "g", "1"}, "update px"},
       {{"EVAL", "redis.call('set', 'p', 1) redis.call('incr', 'p')", "0"}, "set p=1, incrby p=2"},
       {{"DEL", "p", "px", "none"}, "del p, del px"},
       {{"|db", "1", "FLUSHDB"}, ""},
       {{"FLUSHDB"}, "reset p"},
       {transaction_of({{"SET", "p", "1"}, {"FLUSHALL"}, {"SET", "p", "2"}}),
        "set p=1, reset p, set p=2"}});
}

TEST_F(FeedTest, Entry_HasTheRevisionAndTypeOfItsKey) {
  machine.run({"HSET", "p", "f", "v"});
  Fields written = new_entries().at(0);
  EXPECT_EQ(machine.read({"REVISION", "p"}), n(std::stoll(written["revision"])));
  EXPECT_EQ(written["type"], "hash");
  machine.run({"DEL", "p"});
  Fields deleted = new_entries().at(0);
  EXPECT_GT(std::stoll(deleted["revision"]), std::stoll(written["revision"]));
  EXPECT_EQ(deleted["type"], "none");
}

TEST_F(FeedTest, KeysAndFieldsExpire_HaveEntries) {
  machine.run_all({{"SET", "p", "1", "PX", "1"},
                   {"HSET", "ph", "a", "1", "b", "2"},
                   {"HPEXPIRE", "ph", "2", "FIELDS", "1", "a"},
                   {"HPEXPIRE", "ph", "3", "FIELDS", "1", "b"}});
  new_entries();
  for (const char* events : {"expired p", "hexpired ph", "del ph"}) {
    ++machine.now_ms;
    EXPECT_EQ(events_of({"GET", "p"}), events);
  }
}

TEST_F(FeedTest, UndoneStepAndRepeatedRequest_HaveNoEntries) {
  limit(machine, kWorkSetting, 3);
  const Words once{"ONCE", std::to_string(machine.open_session()), "1", "INCR", "p"};
  expect({{{"EVAL", "redis.call('set', 'p', 5) redis.call('flushall') while true do end", "0"}, ""},
          {once, "incrby p=1"},
          {once, ""}});
}

TEST_F(FeedTest, StreamIsDeletedTrimmedOrSwapped_NumbersGoOn) {
  int number = 0;
  for (const Words& request : std::vector<Words>{{"DEL", "feed"},
                                                 {"XTRIM", "feed", "MAXLEN", "0"},
                                                 {"RENAME", "feed", "old"},
                                                 {"FLUSHALL"},
                                                 {"SWAPDB", "0", "1"}}) {
    EXPECT_FALSE(machine.run(request).is_error());
    number += request[0] == "FLUSHALL" || request[0] == "SWAPDB" ? 2 : 1;
    EXPECT_EQ(number_of_next_change(), std::to_string(number) + "-0");
  }
  EXPECT_EQ(machine.read({"XLEN", "feed"}), n(4));  // SWAPDB has left the stream in its place
  EXPECT_EQ(machine.read({"|db", "1", "EXISTS", "feed"}), n(0));
  EXPECT_EQ(machine.run({"FEED", "DROP", "feed"}), n(1));
  // A feed that is dropped and created again continues its numbering, after a gap of one.
  EXPECT_EQ(machine.run({"FEED", "CREATE", "feed", "p"}), n(number + 1));
}

TEST_F(FeedTest, CommandWouldSpoilTheStream_IsRefused) {
  machine.run_all({{"SET", "p", "1"}, {"|db", "1", "SET", "feed", "1"}});
  const std::uint64_t before = sim::digest_of_data(machine.state());
  for (const Words& request :
       std::vector<Words>{{"XADD", "feed", "*", "f", "v"},
                          {"XSETID", "feed", "9"},
                          {"EXPIRE", "feed", "9"},
                          {"MSET", "p", "2", "feed", "2"},
                          {"RENAME", "p", "feed"},
                          {"|db", "1", "COPY", "feed", "feed", "DB", "0", "REPLACE"},
                          {"EVAL", "redis.call('del', 'p') redis.pcall('set', 'feed', 1)", "0"},
                          transaction_of({{"DEL", "feed"}, {"LPUSH", "feed", "1"}})}) {
    EXPECT_THAT(error_of(machine.run(request)), testing::HasSubstr("is the stream of a feed"));
    EXPECT_EQ(sim::digest_of_data(machine.state()), before) << request[0];
  }
}

TEST_F(FeedTest, FeedOfAllKeys_HasNoStreamOfAFeed) {
  machine.run_all({{"FEED", "CREATE", "all", ""},
                   {"SET", "p", "1"},
                   {"XGROUP", "CREATE", "feed", "g", "0"},
                   {"FEED", "DROP", "feed"}});
  EXPECT_EQ(new_entries("all").size(), 1U);
}

TEST_F(FeedTest, StepHasMoreEntriesThanFit_KeepsTheNewestAfterAGap) {
  limit(machine, "max-reply-bytes", 16 << 10);  // too small for all of the script's feed entries
  EXPECT_EQ(number_of_next_change(), "1-0");
  EXPECT_EQ(machine.run({"EVAL", "for i = 2, 3000 do redis.call('set', 'p'..i, i) end", "0"}),
            kNull);
  std::vector<Fields> entries = new_entries();
  ASSERT_THAT(entries.size(), testing::AllOf(testing::Ge(100U), testing::Le(112U)));
  for (std::size_t number = 3000 - entries.size(); Fields & entry : entries) {
    EXPECT_EQ(entry["number"], std::to_string(++number) + "-0");
    EXPECT_EQ(entry["value"], std::to_string(number));
    EXPECT_EQ(entry["more"], std::to_string(3000 - number));
  }
}

TEST_F(FeedTest, MemoryIsFull_DeletionsHaveEntriesAndNoFeedIsAdded) {
  events_of({"SET", "p", "1"});
  machine.memory = MemoryBudget{.maxmemory = 1, .footprint_max = 0};
  expect({{{"SET", "p2", "1"}, ""}, {{"INCR", "p"}, ""}, {{"DEL", "p"}, "del p"}});
  EXPECT_EQ(first_word(error_of(machine.run({"FEED", "CREATE", "new", ""}))), "OOM");
}

TEST_F(FeedTest, FeedWithTtl_LastsWhileItIsRenewed) {
  for (int i = 0; i < 3; ++i) {
    EXPECT_EQ(machine.run({"FEED", "CREATE", "brief", "q", "TTL", "2"}), n(0));
    machine.now_ms += 1999;
  }
  ++machine.now_ms;
  EXPECT_EQ(machine.run({"EXISTS", "brief", "feed"}), n(1));
  EXPECT_EQ(machine.run({"FEED", "DROP", "brief"}), n(0));
}

TEST_F(FeedTest, BadArguments_AreRefused) {
  machine.run({"SET", "taken", "1"});
  for (const auto& [words, error] : std::vector<std::pair<Words, std::string>>{
           {{"FEED", "CREATE", "taken", "p"}, "BUSYKEY"},
           {{"FEED", "CREATE", "feed", "other"}, "BUSYKEY"},
           {{"FEED", "CREATE", "new", "p", "MAXLEN", "0"}, "ERR"},
           {{"FEED", "CREATE", "new", "p", "VALUES"}, "ERR"},
           {{"FEED", "CREATE", "new", std::string(5000, 'p')}, "ERR"}}) {
    EXPECT_EQ(first_word(error_of(machine.run(words))), error);
  }
  EXPECT_EQ(machine.run({"FEED", "DROP", "taken"}), n(0));
  EXPECT_EQ(machine.read({"EXISTS", "taken", "new"}), n(1));
}

TEST_F(FeedTest, Snapshot_HasTheFeeds) {
  machine.run_all({{"SET", "p", "1"}, {"DEL", "feed"}});
  EXPECT_EQ(digest_of(snapshot_of(machine.state())), machine.state().digest());
}

TEST(FeedRules, OlderRules_RefuseIt) {
  Machine machine;
  machine.raise_rules(feature::kCollections.since);
  EXPECT_EQ(machine.run({"FEED", "CREATE", "feed", "p"}), not_in_force("FEED"));
}

}  // namespace
}  // namespace holdfast::kv
