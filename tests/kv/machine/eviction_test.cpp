#include "kv/state/eviction.hpp"

#include <gmock/gmock.h>

#include "kv/listener.hpp"
#include "kv/snapshots.hpp"

namespace holdfast::kv {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::UnorderedElementsAre;

TEST(CacheSettings, UsualForms_AreReadAndShownInOneForm) {
  CacheSettings settings;
  ASSERT_TRUE(
      settings.set_caches(" prefix=page:* budget=1MB,\nDB=* prefix=a\\x20b\\x2a budget=2k "
                          "policy=LFU, db=3 budget=1gb policy=ttl,"));
  const std::string shown = settings.caches();
  EXPECT_EQ(shown,
            "db=0 prefix=page: budget=1048576 policy=lru, db=* prefix=a\\x20b\\x2a budget=2000 "
            "policy=lfu, db=3 budget=1073741824 policy=ttl");
  EXPECT_EQ(settings.rules()[1].scope.prefix, "a b*");
  ASSERT_TRUE(settings.set_caches(shown));
  EXPECT_EQ(settings.caches(), shown);
  EXPECT_EQ(settings.policy_of(0), "noeviction");
  EXPECT_EQ(settings.policy_of(3), "volatile-ttl");
}

TEST(CacheSettings, Mistake_IsNamedAndChangesNothing) {
  CacheSettings settings;
  for (const auto& [text, reason] : std::vector<std::pair<const char*, const char*>>{
           {"budget=1mb", "needs db= or prefix="},
           {"db=1", "needs budget="},
           {"db=1 budget=100", "with a unit"},
           {"db=1 budget=1.5mb", "with a unit"},
           {"db=1 budget=01mb", "with a unit"},
           {"db=1 budget=1mib", "with a unit"},
           {"db=1 budget=1tb", "with a unit"},
           {"db=1024 budget=1mb", "number of a database"},
           {"prefix= budget=1mb", "not empty"},
           {"prefix=a*b budget=1mb", "no pattern"},
           {"prefix=\\x2 budget=1mb", "no pattern"},
           {"db=1 budget=1mb policy=fifo", "the policies are"},
           {"db=1 budget=1mb db=2 budget=1mb", "Put a comma"},
           {"db=1 budget=1mb, db=1 budget=2mb", "the same keys"},
           {"page: 1mb", "has the form"}}) {
    const auto result = settings.set_caches(text);
    EXPECT_THAT(result ? "" : result.error(), HasSubstr(reason)) << text;
  }
  EXPECT_FALSE(settings.set_policy("lru"));
  EXPECT_TRUE(settings.is_default());
}

class Caches : public testing::Test {
 protected:
  Caches() {
    Heard ignored;
    state.apply(Index(index), EntryText().open(1, 7).raise_rules(kRules).bytes(), ignored);
  }

  Reply run(const Words& words) {
    Heard heard;
    state.apply(Index(++index), EntryText(1000).commands(1, 1, seq++, {words}).bytes(), heard);
    return heard.replies.at(0);
  }
  void set(const Words& keys) {
    for (const std::string& key : keys) run({"SET", key, "v"});
  }
  void declare(const std::string& caches, const std::string& policy = "noeviction") {
    ASSERT_EQ(run({"|configure", "caches", caches, "maxmemory-policy", policy}), kOk);
    index_all(state);
  }
  static void index_all(StateMachine& machine) {
    while (machine.eviction().is_indexing()) machine.eviction().index_more();
  }
  std::string choose() { return state.eviction().choose(0, 1 << 20, false).encoded; }
  // The keys of the first cache in the order in which they would be evicted.
  Words order() {
    const std::string victims = choose();
    Words keys;
    for (Reader in(victims); !in.at_end();) keys.emplace_back(get_victim(in).key);
    return keys;
  }
  Heard evict(const std::string& victims) {
    std::string entry(EntryText(1000).bytes());
    Writer out(entry);
    put_batch(Evict{victims}, out);
    Heard heard;
    state.apply(Index(++index), entry, heard);
    return heard;
  }

  StateMachine state;
  std::uint64_t index = 1;
  std::uint64_t seq = 1;
};

TEST_F(Caches, Lru_ReadsCountButLooksDoNot) {
  declare("prefix=c budget=1kb");
  set({"c1", "c2", "c3", "c4", "c5", "other"});
  state.read(views({"GET", "c1"}));
  run({"EVAL", "return redis.call('strlen', 'c2')", "0"});
  run({"GETEX", "c3"});
  for (const char* look : {"EXISTS", "TTL", "TYPE"}) state.read(views({look, "c4"}));
  EXPECT_THAT(order(), ElementsAre("c4", "c5", "c1", "c2", "c3"));
}

TEST_F(Caches, Lfu_KeepsAFrequentKeyThroughOverwritesAndAScan) {
  declare("prefix=c budget=1kb policy=lfu");
  set({"c1"});
  for (int i = 0; i < 5; ++i) state.read(views({"GET", "c1"}));
  set({"c1", "c2", "c3"});
  EXPECT_THAT(order(), ElementsAre("c2", "c3", "c1"));
}

TEST_F(Caches, Ttl_NearestExpiryFirstAndLastingKeysLast) {
  declare("prefix=c budget=1kb policy=ttl");
  set({"c1", "c2", "c3"});
  run({"EXPIRE", "c2", "200"});
  run({"EXPIRE", "c3", "100"});
  EXPECT_THAT(order(), ElementsAre("c3", "c2", "c1"));
}

TEST_F(Caches, VolatilePolicy_TakesOnlyKeysWithAnExpiry) {
  declare("", "volatile-random");
  set({"lasting", "expiring", "persisted"});
  run({"EXPIRE", "expiring", "100"});
  run({"EXPIRE", "persisted", "100"});
  run({"PERSIST", "persisted"});
  EXPECT_THAT(order(), ElementsAre("expiring"));
}

TEST_F(Caches, DeclarationEndsUnderAPolicy_ItsVictimsStay) {
  declare("prefix=c budget=1kb", "allkeys-lru");
  set({"c1"});
  const std::string victims = choose();
  ASSERT_FALSE(victims.empty());
  declare("", "allkeys-lru");
  evict(victims);
  EXPECT_EQ(state.eviction().evicted(), 0U);
  evict(choose());
  EXPECT_EQ(state.eviction().evicted(), 1U);
}

TEST_F(Caches, NestedPrefixes_TheLongestHasTheKey) {
  set({"c1", "cc1", "x"});
  declare("prefix=c budget=1kb, prefix=cc budget=1kb", "allkeys-lru");
  EXPECT_THAT(order(), ElementsAre("c1"));
  for (const Cache& cache : state.eviction().caches()) EXPECT_EQ(cache.keys, 1U);
}

TEST_F(Caches, Victim_IsReportedAndChangesItsVersion) {
  declare("prefix=c budget=1kb");
  run({"|configure", "notify-keyspace-events", "Ee"});
  set({"c1"});
  const Reply version = state.read(views({std::string(kVersions), "c1"}));
  const Heard heard = evict(choose());
  EXPECT_THAT(heard.messages, ElementsAre("__keyevent@0__:evicted c1"));
  EXPECT_THAT(heard.changes, ElementsAre("c1"));
  EXPECT_NE(state.read(views({std::string(kVersions), "c1"})), version);
  EXPECT_EQ(state.eviction().evicted(), 1U);
}

TEST_F(Caches, VictimThatHasChangedOrLeftItsCache_Stays) {
  declare("prefix=c budget=1kb");
  set({"c1", "cc1", "cc2"});
  const std::string victims = choose();
  set({"cc1"});
  declare("prefix=cc budget=1kb");
  EXPECT_THAT(evict(victims).changes, ElementsAre("cc2"));
}

TEST_F(Caches, Feed_ShowsEvictionsAndIsNeverAVictim) {
  declare("", "allkeys-lru");
  ASSERT_FALSE(run({"FEED", "CREATE", "changes", "c:"}).is_error());
  set({"c:1"});
  EXPECT_THAT(order(), ElementsAre("c:1"));
  evict(choose());
  EXPECT_THAT(testing::PrintToString(run({"XREVRANGE", "changes", "+", "-", "COUNT", "1"})),
              testing::AllOf(HasSubstr("c:1"), HasSubstr("evicted")));
}

TEST_F(Caches, FewKeysAmongManyOthers_AreIndexedInStepsAndFound) {
  Words many{"MSET"};
  for (int i = 0; i < 3000; ++i) many.insert(many.end(), {"{tag}" + std::to_string(i), "v"});
  run(many);
  set({"c1", "c{tag}"});
  run({"|configure", "caches", "prefix=c budget=1kb"});
  state.eviction().index_more();
  EXPECT_TRUE(state.eviction().is_indexing());
  run({"APPEND", "c1", "changed meanwhile"});
  index_all(state);
  EXPECT_THAT(order(), UnorderedElementsAre("c1", "c{tag}"));
}

TEST_F(Caches, AnyChange_KeepsTheSumsOfAStateFromASnapshot) {
  declare("prefix=c budget=1kb, db=1 budget=1kb", "volatile-lru");
  run({"|configure", "max-reply-bytes", "1024"});
  const auto undone = [](const std::string& calls) {
    return Words{"EVAL", "local r = redis.call " + calls + " r('publish', 'x', ('x'):rep(2000))",
                 "0"};
  };
  const std::vector<Words> changes{
      {"MSET", "c1", "v", "c2", "v", "x", "v"},
      {"APPEND", "c1", std::string(5000, 'x')},
      {"RPUSH", "c3", "a", "b"},
      {"LPOP", "c3"},
      {"RENAME", "c2", "y"},
      {"EXPIRE", "y", "100"},
      {"MOVE", "x", "1"},
      {"COPY", "c1", "c3", "REPLACE"},
      undone("r('setrange', 'c1', 9000, 'x') r('del', 'c3') r('sadd', 'c4', 1)"),
      undone("r('del', 'c1') r('swapdb', 0, 1) r('flushdb') r('set', 'c5', 1)"),
      {"SWAPDB", "0", "1"},
      {"SWAPDB", "1", "2"},
      {"SWAPDB", "2", "0"},
      {"FLUSHDB"}};
  for (const Words& change : changes) {
    EXPECT_EQ(run(change).is_error(), change[0] == "EVAL");
    index_all(state);
    state.begin_snapshot();
    auto copy = state_from(remaining_chunks(state, 1 << 20));
    ASSERT_TRUE(copy);
    index_all(*copy);
    EXPECT_EQ(copy->digest(), state.digest());
    ASSERT_EQ(copy->eviction().caches().size(), 3U);
    for (const Cache& cache : copy->eviction().caches()) {
      const Cache& own = state.eviction().caches()[cache.number];
      EXPECT_EQ(std::pair(own.keys, own.bytes), std::pair(cache.keys, cache.bytes)) << change[0];
    }
  }
}

}  // namespace
}  // namespace holdfast::kv
