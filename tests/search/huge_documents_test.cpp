#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <thread>

#include "search/sample_index.hpp"

namespace holdfast::search {
namespace {

constexpr std::uint64_t kPathStepWorkMax = 3'000'000;

std::string repeated_text(std::string_view unit, std::size_t count) {
  std::string text;
  for (std::size_t i = 0; i < count; ++i) text += unit;
  return text;
}

// Returns a document in which each path of the tests has much to do before it finds `sku`.
Source catalogue(const std::string& sku) {
  const std::string item = R"({"sku":")" + sku + R"("})";
  const std::string items = "[" + repeated_text(R"({"n":[1]},)", 20'000) + item + "]";
  const std::string text = '"' + std::string(600'000, 'x') + '"';
  const std::string nulls = "[" + repeated_text("null,", 80'000) + '"' + sku + "\"]";
  const std::string pair = R"({"a":)" + items + R"(,"b":)" + items + R"(,"s":)" + text +
                           R"(,"t":)" + text + R"(,"id":")" + sku + R"("})";
  return Source(json::Document::of(R"({"list":)" + nulls + R"(,"pair":)" + pair + "}"));
}

TEST(SearchHugeDocument, AnyPath_IsAddedChangedAndRemovedInShortSteps) {
  const Source first = catalogue("old"), second = catalogue("new");
  for (const std::string path :
       {"$.pair..sku", "$.pair.a[*].sku", "$.pair.a[1:].sku", "$.pair.a[?(@.sku>\"a\")].sku",
        "$.list", "$[?(@.a..sku)].id", "$[?(@.a==@.b)].id", "$[?(@.s==@.t)].id",
        "$[?(@.s<=@.t)].id", "$.pair.a[?(@.sku=~\"^[a-z]+$\")].sku"}) {
    SampleIndex index("ON JSON SCHEMA '" + path + "' AS sku TAG");
    std::uint64_t longest = 0, steps = 0;
    for (const Source& version : {first, second}) {
      longest = std::max(longest, index.whole.put("a", version, 0, 1));
      for (; index.whole.is_busy(); ++steps) longest = std::max(longest, index.whole.go_on(1));
    }
    EXPECT_EQ(index.ask_whole(Verb::kTagValues, Line("i sku").words()), "[new]") << path;
    index.whole.put("a", {}, 0);
    while (index.whole.has_garbage()) longest = std::max(longest, index.whole.clean_up(1));
    EXPECT_THAT(index.ask_whole(Verb::kInfo, Line("i").words()),
                ::testing::HasSubstr("num_records 0"));
    EXPECT_GT(steps, 8U) << path;
    EXPECT_LT(longest, kPathStepWorkMax) << path;
  }
}

TEST(SearchHugeDocument, OversizedString_IsRefusedUnread) {
  SampleIndex index("ON JSON SCHEMA $.s AS s TEXT");
  const auto document = json::Document::of(R"({"s":")" + std::string(5 << 20, 'x') + R"("})");
  std::uint64_t work = index.whole.put("a", Source(document), 0, 1);
  while (index.whole.is_busy()) work += index.whole.go_on(1);
  EXPECT_LT(work, 2 * kPathStepWorkMax);
  EXPECT_THAT(index.whole.failures().last_error, ::testing::HasSubstr("at most 2 MiB"));
}

TEST(SearchHugeDocument, PausedPath_GoesOnAtAnotherThreadOrEndsWithItsIndex) {
  const Source document = catalogue("one");
  for (int steps = 0; steps < 3; ++steps) {
    SampleIndex index("ON JSON SCHEMA $..sku AS sku TAG");
    index.whole.put("a", document, 0, 1);
    for (int i = 0; i < steps; ++i) std::thread([&] { index.whole.go_on(1); }).join();
    EXPECT_TRUE(index.whole.is_busy());
    while (index.whole.destroy_part()) continue;
  }
}

TEST(SearchHugeDocument, CloneDuringAPausedRemoval_HasOnlyTheOtherDocuments) {
  SampleIndex index("ON JSON SCHEMA $..sku AS sku TAG");
  index.whole.put("a", catalogue("one"), 0);
  index.set("b", R"({"sku":"one"})");
  index.whole.put("a", {}, 0);
  index.whole.clean_up(1);
  index.whole = index.whole.clone();
  EXPECT_EQ(index.ask_whole(Verb::kSearch, Line("i @sku:{one} NOCONTENT").words()), "[1 b]");
}

TEST(SearchHugeDocument, SearchThatLoadsACostlyPath_StopsAtItsLimitOfWork) {
  const std::string path = "$..*..*..*.sku";
  SampleIndex index("ON JSON SCHEMA " + path + " AS sku TAG");
  index.set("a", R"({"d":)" + std::string(60, '[') + std::string(60, ']') + "}");
  std::uint64_t work = 0;
  index.scope = {.work_max = 500'000, .work_done = &work};
  for (const std::string& options : {"RETURN 1 " + path, std::string("NOCONTENT SORTBY sku")}) {
    const auto reply = index.ask_whole(Verb::kSearch, Line("i * " + options).words());
    EXPECT_THAT(reply, ::testing::HasSubstr("the search needs too much work"));
  }
}

}  // namespace
}  // namespace holdfast::search
