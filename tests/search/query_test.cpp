#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "search/sample_index.hpp"

namespace holdfast::search {
namespace {

std::string trails_with(const std::string& query, const std::string& options = "DIALECT 2") {
  return trails().ask(std::string("'").append(query) + "' NOCONTENT SORTBY km " + options);
}

TEST(SearchQuery, Words_MatchByStemPartOrSimilarity) {
  const char* const cases[][2] = {{"walked", "[2 a b]"},
                                  {"ötztal", "[1 c]"},
                                  {"the", "[0]"},
                                  {"the ridge", "[2 a d]"},
                                  {"@name:river", "[1 b]"},
                                  {"@name|note:river", "[2 b c]"},
                                  {"@name:(tour | ridge) -steep", "[2 c d]"},
                                  {"steep, rocks?", "[2 a b]"},
                                  {R"("steep rocks")", "[1 a]"},
                                  {R"("walking the ridge")", "[1 a]"},
                                  {R"("ridge steep")", "[0]"},
                                  {R"("walk")", "[1 b]"},
                                  {R"(@note:"")", "[1 d]"},
                                  {R"(route\-66)", "[1 c]"},
                                  {"route", "[0]"},
                                  {"rid*", "[2 a d]"},
                                  {"r*", "[0]"},
                                  {"*king", "[1 a]"},
                                  {"*ive*", "[2 b c]"},
                                  {"%otztal%", "[1 c]"},
                                  {"%otzal%", "[0]"},
                                  {"%%otzal%%", "[1 c]"},
                                  {"ridge ~steep", "[2 a d]"}};
  for (const auto& [query, reply] : cases) EXPECT_EQ(trails_with(query), reply) << query;
  EXPECT_EQ(trails_with("walk", "VERBATIM"), "[1 b]");
}

TEST(SearchQuery, TagsNumbersAndPlaces_MatchInBothDialects) {
  const char* const cases[][2] = {{"*", "[4 a b c d]"},
                                  {"@kind:{HIKE}", "[2 a b]"},
                                  {R"(@kind:{day trip | e\-bike})", "[2 a c]"},
                                  {"@kind:{hi*}", "[2 a b]"},
                                  {"@kind:{*ike}", "[3 a b c]"},
                                  {R"(@kind:{""})", "[1 c]"},
                                  {"@code:{X}", "[1 a]"},
                                  {"ismissing(@kind)", "[1 d]"},
                                  {"-@kind:{hike}", "[2 c d]"},
                                  {"@km:[1.5 4]", "[2 a b]"},
                                  {"@km:[(1.5 (30]", "[1 b]"},
                                  {"@km:[-inf +inf]", "[3 a b c]"},
                                  {"@km:[4 1]", "[0]"},
                                  {"(@km:[4 4])| -(@kind:{hike})", "[3 b c d]"},
                                  {"@start:[8 47 7 km]", "[1 a]"},
                                  {"@start:[8 47 5 mi]", "[2 a b]"},
                                  {"@start:[-179.99 0 3000 m]", "[1 c]"},
                                  {"@start:[0 80 30000 km]", "[3 a b c]"}};
  for (const auto& [query, reply] : cases) {
    for (const char* dialect : {"DIALECT 1", "DIALECT 2"})
      EXPECT_EQ(trails_with(query, dialect), reply) << query;
  }
}

TEST(SearchQuery, Dialects_BindOperatorsDifferently) {
  const char* const cases[][3] = {
      {"@name:ridge steep", "[0]", "[1 a]"},
      {"-ridge steep", "[3 b c d]", "[1 b]"},
      {"@km:[4 4] @code:{x} | @code:{X}", "[1 b]", "[2 a b]"},
      {"@other:{x}", "[0]", "Unknown field at offset 0 near other"},
  };
  for (const auto& [query, first, second] : cases) {
    EXPECT_EQ(trails_with(query, ""), first) << query;
    EXPECT_EQ(trails_with(query), second) << query;
  }
}

TEST(SearchQuery, Parameter_NeverBecomesSyntax) {
  EXPECT_EQ(trails_with("@kind:{$k} @km:[($n inf] $w", "PARAMS 6 k e-bike n 4 w Tours"), "[1 c]");
  EXPECT_EQ(trails_with("$x $y", R"(PARAMS 4 x route-66 y 'route\-66')"), "[1 c]");
  for (const std::string value :
       {"*", "hi*", "hike|ridge", "x} | @kind:{hike", "-tour", "the", "$p"}) {
    const std::string options = "DIALECT 2 PARAMS 2 p '" + value + "'";
    EXPECT_EQ(trails_with("@kind:{$p}", options), "[0]") << value;
    EXPECT_EQ(trails_with("ridge $p", options), "[0]") << value;
    EXPECT_THAT(trails_with("@km:[0 $p]", options), ::testing::HasSubstr("expected a number"));
  }
}

TEST(SearchQuery, BadQuery_SaysWhereAndWhy) {
  const char* const cases[][2] = {
      {"(ridge", "offset 6 near ridge: expected `)`"},
      {"ridge |", "offset 7 near the end: expected a word"},
      {"@km:[1 far]", "offset 7 near far: expected a number"},
      {"@kind:{e-bike}", "offset 8 near e: punctuation in a tag needs a backslash"},
      {"@km:{4}", "`km` is NUMERIC, not TAG"},
      {"@km>4", "`>` is not supported"},
      {"\"ridge", "the quote is not closed"},
      {"@start:[8 47 1 yd]", "expected m, km, mi or ft"},
      {"ismissing(@km)", "INDEXMISSING"},
      {"ridge=>{$slop: 1}", "`$slop` is not supported"},
      {"*=>[KNN 1 @v $other]", "No such parameter `other`"},
      {"*=>[KNN 1 @v $short]", "blob size (4)"},
      {"*=>[KNN 1 @v $nan]", "NaN"},
  };
  for (const auto& [query, error] : cases)
    EXPECT_THAT(trails_with(query, "DIALECT 2 PARAMS 4 short <1> nan <1,nan>"),
                ::testing::HasSubstr(error));
  for (const char opening : {'(', '-', '~'})
    EXPECT_THAT(trails_with(std::string(100'000, opening)),
                ::testing::HasSubstr("nesting is limited"));
}

TEST(SearchQuery, UnsupportedOption_IsNamed) {
  EXPECT_EQ(trails_with("*", "HIGHLIGHT"), "The option `HIGHLIGHT` is not supported");
  EXPECT_EQ(trails_with("*", "SCORER DISMAX"), "The SCORER `DISMAX` is not supported");
  EXPECT_EQ(trails_with("*", "DIALECT 3"), "DIALECT 3 is not supported; use 1 or 2");
}

TEST(SearchQuery, OwnStopWordsAndNoStem_AreUsed) {
  SampleIndex index("STOPWORDS 1 Und SCHEMA t TEXT NOSTEM");
  index.set("a", "t 'the cats und dogs'");
  EXPECT_EQ(index.ask("the NOCONTENT"), "[1 a]");
  EXPECT_EQ(index.ask("und|cat NOCONTENT"), "[0]");
}

TEST(SearchQuery, BinaryTags_StayDistinct) {
  SampleIndex index("SCHEMA g TAG");
  index.set("a", "g x");
  index.set("b", R"(g "x\x00\xff")");
  EXPECT_EQ(index.ask("@g:{x} NOCONTENT"), "[1 a]");
  EXPECT_EQ(index.ask(R"(@g:{$p} NOCONTENT PARAMS 2 p "X\x00\xff")"), "[1 b]");
  EXPECT_EQ(index.ask("g", Verb::kTagValues), std::string("[x x\0\xff]", 7));
}

}  // namespace
}  // namespace holdfast::search
