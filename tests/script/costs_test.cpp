#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/resource.h>
#include <unistd.h>

#include <cstdlib>
#include <fstream>

#include "database.hpp"

// Tests how many steps scripts are charged, and how a run reports that it hit a limit. bench/work
// compares the steps with real CPU time.

namespace holdfast::script {
namespace {

Outcome outcome_of(const std::string& source, Database& database, const Limits& limits = {}) {
  ReplyText result;
  return Script::compile(source).value().run({}, limits, database, result);
}

// Returns the steps charged for one execution of `body`, averaged over 1,000 iterations.
std::int64_t steps_of_round(const std::string& setup, const std::string& body) {
  Database database;
  const Outcome loop = outcome_of(setup + " for i = 1, 1000 do " + body + " end", database);
  return (loop.steps - outcome_of(setup, database).steps) / 1000;
}

TEST(Costs, LongSearchesInsideLua_AreChargedOnlyUnderTheNewRules) {
  const auto steps = [](const std::string& body, Rules rules) {
    const std::string source =
        "local t, missing = {}, 2^52 + 1000 "
        "for i = 1, 500 do t[missing + i * 2^32 - i] = i end "
        "local code = 'local a return a' .. (' or a'):rep(300) "
        "local before = os.clock() for i = 1, 100 do " +
        body + " end return (os.clock() - before) * 1e9";
    Database database;
    ReplyText result;
    Script::compile(source, rules).value().run({}, {}, database, result);
    return std::stoll(result.text.substr(1));
  };
  for (const char* body :
       {"local x = t[missing]", "rawget(t, missing)", "t[missing + (500 + i) * (2^32 - 1)] = i",
        "for k in pairs(t) do end", "loadstring(code)"})
    EXPECT_GT(steps(body, Rules::kSearches), 3 * steps(body, Rules::kRedis74)) << body;
}

// With more data, each loop would run for hours if its search were free.
TEST(Costs, SearchesThatLuaMakesForItself_AreChargedOnlyUnderTheNewRules) {
  // Numbers with the same hash as `name` fill the table `t`, which has 512 nodes.
  const std::string collide = R"(
    local function colliding(name)
      local hash, t = #name, {}
      for i = #name, 1, -1 do
        hash = bit.bxor(hash, (hash * 32 + math.floor(hash / 4) + name:byte(i)) % 2^32) % 2^32
      end
      for i = 1, 500 do t[2^52 + (hash % 512 - 0x43300000) % 511 + i * 511] = i end
      return t
    end )";
  const auto steps = [&](const std::string& setup, const std::string& body, Rules rules) {
    const std::string source = collide + setup + " local before = os.clock() for i = 1, 10 do " +
                               body + " end return (os.clock() - before) * 1e9";
    Database database;
    ReplyText result;
    Script::compile(source, rules).value().run({}, {}, database, result);
    return std::stoll(result.text.substr(1));
  };
  const std::pair<const char*, const char*> kCases[] = {
      {"local m = colliding('__index') local t, k = setmetatable({}, m), next(m)",
       "m[k] = 1 local x = t.a"},
      {"local t = {} for i = 1, 5000 do t[{}] = 1 end local k = next(t) t[k] = nil "
       "collectgarbage()",
       "next(t, k)"},
      {"local f = loadstring('local t, a = {}, 1 if a then else ' .. ('a = a + 1 '):rep(5000) .. "
       "'end return t.x.y', 'f')",
       "pcall(f)"},
      {"local s = 'nan(' .. ('a'):rep(1e4)", "tonumber(s)"},
      {"local s = ('local ' .. ('a,'):rep(190) .. 'a return function() '):rep(20) .. "
       "('b=b '):rep(500) .. ('end '):rep(20)",
       "loadstring(s, 'f')"},
      {"local s = 'local x ' for k in pairs(colliding('a')) do s = s .. ('x=%.f '):format(k) end "
       "s = s .. ('do local a end '):rep(5000) s = s:gsub('x ', 'x do local a end ', 1)",
       "loadstring(s, 'f')"},
  };
  for (const auto& [setup, body] : kCases) {
    EXPECT_GT(steps(setup, body, Rules::kHiddenSearches), 2 * steps(setup, body, Rules::kSearches))
        << setup;
  }
}

TEST(Costs, NewScriptThatIsSlowToCompile_IsRefusedButAKeptOneCompiles) {
  std::string scope = "local a";
  for (int i = 0; i < 190; ++i) scope += ",a";
  std::string source;
  for (int i = 0; i < 50; ++i) source += scope + " return function() ";
  for (int i = 0; i < 5000; ++i) source += "b=b ";
  for (int i = 0; i < 50; ++i) source += "end ";
  const auto refused = Script::compile(source, Rules::kHiddenSearches, SIZE_MAX);
  ASSERT_FALSE(refused.has_value());
  EXPECT_THAT(refused.error(), testing::StartsWith("ERR The script was stopped after"));
  EXPECT_TRUE(Script::compile(source, Rules::kHiddenSearches).has_value());
  EXPECT_TRUE(Script::compile(source, Rules::kSearches, SIZE_MAX).has_value());
}

TEST(Costs, CountedSearch_FindsKeysOfEveryTypeAsLuaDoes) {
  const char* const source = R"(
    local keys, t, order = {true, false, 0, 1 / 0, -1 / 0, cjson.null, type, 2^31, 2^32 + 1}, {}, {}
    for i = 1, 200 do
      for _, key in ipairs({i, -i, i + 0.5, 'k' .. i, {}, i * 2^40}) do keys[#keys + 1] = key end
    end
    for round = 1, 2 do for i, key in ipairs(keys) do t[key] = i * round end end
    for i, key in ipairs(keys) do assert(t[key] == 2 * i) end
    assert(t[tonumber('-0')] == 6 and t[0 / 0] == nil and t[nil] == nil and #t == 200)
    assert(not pcall(rawset, t, nil, 1) and not pcall(rawset, t, 0 / 0, 1))
    local child = setmetatable({}, t)
    t.__index = nil
    assert(child.k1 == nil)
    t.__index = t
    assert(child.k1 == t.k1)
    for _, i in pairs(t) do order[#order + 1] = tostring(i) end
    return table.concat(order, ' '))";
  const auto result_under = [&](Rules rules) {
    Database database;
    ReplyText result;
    Script::compile(source, rules).value().run({}, {}, database, result);
    return result.text;
  };
  EXPECT_THAT(result_under(Rules::kSearches), testing::StartsWith("$"));
  EXPECT_EQ(result_under(Rules::kSearches), result_under(Rules::kRedis74));
  EXPECT_EQ(result_under(Rules::kHiddenSearches), result_under(Rules::kRedis74));
}

// Each case must be charged between `least` and 5 * `least` steps. A lower charge lets a loop run
// far longer than the limit promises, and a higher one aborts scripts that Redis finishes.
TEST(Costs, WorkInsideOneInstruction_IsCharged) {
  struct Case {
    const char* setup;
    const char* body;
    std::int64_t least;
  };
  constexpr const char* kText = "local s = ('x'):rep(1000)";
  constexpr const char* kArray = "local t = {} for i = 1, 1000 do t[i] = i end";
  const Case cases[] = {
      {"", "", 2},
      {"", "local key = 'job:' .. i", 60},
      {"", "string.format('%d:%f', i, i)", 250},
      {"", "tonumber('1700000000.123456')", 80},
      {"", "math.exp(i / 1000)", 500},
      {"", "pcall(error, 'no')", 120},
      {"local function f() end", "coroutine.wrap(f)()", 150},
      {"", R"(cjson.decode('{"name": "mail", "attempts": 3}'))", 200},
      {kText, "cjson.new().encode(s)", 3000},
      {kText, "s:upper()", 700},
      {kText, "s:find('%d')", 5000},
      {kText, "redis.sha1hex(s)", 3000},
      {kArray, "cmsgpack.pack(t)", 15'000},
      {kArray, "unpack(t)", 2000},
      {kArray, "table.insert(t, 1, table.remove(t, 1))", 10'000},
      {kArray, "t.a = 1 t[-i] = 1 t[-i] = nil", 300},  // a new key makes Lua scan the array
      {kArray, "collectgarbage()", 3000},
  };
  for (const auto& [setup, body, least] : cases) {
    const std::int64_t steps = steps_of_round(setup, body);
    EXPECT_GE(steps, least) << body;
    EXPECT_LE(steps, 5 * least) << body;
  }
}

// If Lua's string hash skipped some bytes, these similar strings would collide and cost more steps.
TEST(Costs, SimilarLongStrings_CostTheSameAsDifferentOnes) {
  for (const std::string half : {"40", "500"}) {
    const std::string setup = "local s, t = ('x'):rep(" + half + "), {}";
    const std::int64_t different = steps_of_round(setup, "t[s .. s .. i + 1000] = i");
    for (const char* body : {"t[s .. i + 1000 .. s] = i", "t[i + 1000 .. s .. s] = i"}) {
      EXPECT_LT(steps_of_round(setup, body), different * 5 / 4) << body;
    }
  }
}

TEST(Costs, ShortScript_LeavesRoomForAHundredThousand) {
  Database database;
  const Outcome outcome = outcome_of("return redis.call('set', 'k', 1)", database);
  EXPECT_EQ(outcome.limit, std::nullopt);
  EXPECT_GT(outcome.steps, 500);
  EXPECT_LT(outcome.steps * 100'000, Limits().steps_max / 10);
}

TEST(Costs, LimitInsideAProtectedCall_EndsTheRun) {
  const std::pair<std::string, LimitReached> causes[] = {
      {"while true do end", LimitReached::kSteps},
      {"redis.pcall('expensive')", LimitReached::kSteps},
      {"local t = {} while true do t = {t, ('x'):rep(9):rep(1e5) .. #t .. tostring(t)} end",
       LimitReached::kMemory}};
  for (const auto& [cause, limit] : causes) {
    for (const char* guard :
         {"pcall(f)", "xpcall(f, f)", "coroutine.resume(coroutine.create(f))"}) {
      Database database;
      database.replies["expensive"] = [](ReplySink&) { charge_steps(steps_left() + 1); };
      const std::string source =
          "local function f() " + cause + " end " + guard + " redis.call('set', 'k', 1)";
      EXPECT_EQ(outcome_of(source, database, {.steps_max = 20'000'000, .memory_bytes_max = 4 << 20})
                    .limit,
                limit)
          << source;
      EXPECT_THAT(database.values, testing::IsEmpty());
    }
  }
}

TEST(Costs, ResultThatRepeatsItsTables_ReachesTheLimitOfSteps) {
  Database database;
  const char* source = "local t = {} for i = 1, 14 do t = {t, t, t, t, t} end return t";
  EXPECT_EQ(outcome_of(source, database, {.steps_max = 1'000'000}).limit, LimitReached::kSteps);
}

// This test is left out under sanitizers, which need far more address space than it allows.
#ifndef HOLDFAST_HAS_SANITIZER
int run_with_little_address_space() {
  rlim_t pages = 0;
  std::ifstream("/proc/self/statm") >> pages;
  const rlim_t bytes = pages * static_cast<rlim_t>(getpagesize()) + (32 << 20);
  const rlimit limit = {bytes, bytes};
  if (setrlimit(RLIMIT_AS, &limit) != 0 || run("return 1") != ":1") return 1;
  try {
    run("local s = 'x' for i = 1, 27 do s = s .. s end");
  } catch (const std::bad_alloc&) {
    return 0;
  }
  return 2;
}

// If the process runs out of memory, the run must throw instead of giving the script an error. The
// allocation may succeed on other replicas, whose results would then differ.
TEST(Memory, WithLittleAddressSpace_SmallScriptsRunAndLargeOnesThrow) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");  // a new process, which has run no script
  EXPECT_EXIT(std::_Exit(run_with_little_address_space()), testing::ExitedWithCode(0), "");
}
#endif

}  // namespace
}  // namespace holdfast::script
