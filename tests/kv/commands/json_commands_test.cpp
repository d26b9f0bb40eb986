// Tests how the JSON commands depend on the rules version (see kv::kRules).
// tests/clients/json_test.py tests their other behavior.

#include <gmock/gmock.h>

#include "kv/steps.hpp"

namespace holdfast::kv {
namespace {

using testing::HasSubstr;

class JsonRules : public testing::Test {
 protected:
  JsonRules() { machine_.raise_rules(feature::kDocuments.since); }

  Machine machine_;
};

TEST_F(JsonRules, PatternsAndCauses_ComeWithNewRules) {
  ASSERT_EQ(machine_.run({"JSON.SET", "d", "$", R"(["tea","cup"])"}), kOk);
  const Words read{"EVAL", "return redis.call('JSON.GET', 'd', '$[?@=~\"^t\"]')", "0"};
  const Words remove{"JSON.DEL", "d", "$[?@=~'^t']"}, bad{"JSON.SET", "d", "$", "[1,]"};
  EXPECT_THAT(error_of(machine_.run(read)), HasSubstr("(=~) are not supported"));
  EXPECT_THAT(error_of(machine_.run(remove)), HasSubstr("(=~) are not supported"));
  EXPECT_THAT(error_of(machine_.run(bad)), HasSubstr("syntax error"));
  machine_.raise_rules();
  EXPECT_EQ(machine_.run(read), b(R"(["tea"])"));
  EXPECT_EQ(machine_.run(remove), n(1));
  EXPECT_THAT(error_of(machine_.run(bad)), HasSubstr("trailing comma"));
}

TEST_F(JsonRules, ReadsThatVisitALargeDocument_LeaveTheNodesThread) {
  std::string text = "[0";
  while (text.size() < 200'000) text += R"(,{"sku":1})";
  ASSERT_EQ(machine_.run({"JSON.SET", "d", "$", text + "]"}), kOk);
  const auto is_detached = [&](const Words& words) {
    DetachedRead detached;
    const auto args = views(words);
    machine_.state().read(parse_call(args), {}, kShortReadWorkMax, detached);
    return detached && detached.execute() == machine_.run(words);
  };
  EXPECT_TRUE(is_detached({"JSON.TYPE", "d", "$..sku"}));
  EXPECT_TRUE(is_detached({"JSON.DEBUG", "MEMORY", "d", "$..sku"}));
  EXPECT_TRUE(is_detached({"JSON.GET", "d", "$..sku", "$..name"}));
  EXPECT_FALSE(is_detached({"JSON.TYPE", "d"}));
  EXPECT_FALSE(is_detached({"JSON.DEBUG", "MEMORY", "d", "$[7]"}));
}

TEST_F(JsonRules, ListOfWords_CountsItsSizeOnlyUnderOlderRules) {
  machine_.raise_rules(feature::kPathPatterns.since);
  ASSERT_EQ(machine_.run({"JSON.SET", "d", "$", "[\"" + std::string(200'000, 'x') + "tea\"]"}),
            kOk);
  const Words remove{"JSON.DEL", "d", "$[?@=~'tea|" + std::string(900, 'y') + "']"};
  EXPECT_THAT(error_of(machine_.run(remove)), HasSubstr("Use a narrower path"));
  machine_.raise_rules();
  EXPECT_EQ(machine_.run(remove), n(1));
}

TEST_F(JsonRules, ManyMatches_CountOnlyForAReplyThatHasThem) {
  std::string ones = "[0";
  for (int i = 0; i < 2000; ++i) ones += ",1";
  ASSERT_EQ(machine_.run({"JSON.SET", "d", "$", ones + "]"}), kOk);
  machine_.memory =
      MemoryBudget{.maxmemory = 1 << 30, .footprint_max = 1 << 30, .request_bytes_max = 64 << 10};
  EXPECT_TRUE(machine_.run({"JSON.DEL", "d", "$[1:]"}).is_error());
  machine_.raise_rules();
  EXPECT_TRUE(machine_.run({"JSON.NUMINCRBY", "d", "$[1:]", "1"}).is_error());
  EXPECT_FALSE(machine_.run({"JSON.NUMINCRBY", "d", "[1:]", "1"}).is_error());
  EXPECT_EQ(machine_.run({"JSON.SET", "d", "$[1:]", "5"}), kOk);
  EXPECT_EQ(machine_.run({"JSON.CLEAR", "d", "$[1:]"}), n(2000));
  EXPECT_EQ(machine_.run({"JSON.DEL", "d", "$[1:]"}), n(2000));
}

TEST_F(JsonRules, MergeAtTheLimitOfWork_AdvisesASmallerPatch) {
  std::string members = "{";
  for (int i = 0; i < 2000; ++i) members += '"' + std::to_string(i) + "\":1,";
  members.back() = '}';
  ASSERT_EQ(machine_.run({"JSON.SET", "d", "$", members}), kOk);
  limit(machine_, kWorkSetting, 1);
  EXPECT_THAT(error_of(machine_.run({"JSON.MERGE", "d", "$", members})),
              HasSubstr("smaller commands, or raise max-work-ms"));
}

}  // namespace
}  // namespace holdfast::kv
