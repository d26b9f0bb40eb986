#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <thread>

#include "database.hpp"

// A script has the same result on every replica: whatever ran there before, in every process, build
// and thread. And its limits stop it at the same instruction.

namespace holdfast::script {
namespace {

using testing::HasSubstr;
using testing::Not;
using testing::StartsWith;

// Its result depends on memory addresses, on the garbage collector, on the order of keys that are
// objects, and on mathematical functions.
constexpr const char* kSensitive = R"(
  local seen = {tostring({}), tostring(tostring), tostring(coroutine.create(function() end))}
  local objects, weak = {}, setmetatable({}, {__mode = 'k'})
  for i = 1, 2000 do
    objects[i % 2 == 0 and {} or function() return i end] = i
    weak[{}] = i
  end
  local order, left = 0, 0
  for _, i in pairs(objects) do order = (order * 31 + i) % 1000003 end
  for _, i in pairs(weak) do left = left + i end
  seen[#seen + 1] = order
  seen[#seen + 1] = left
  seen[#seen + 1] = math.floor(collectgarbage('count') * 1024)
  seen[#seen + 1] = math.random(1000000)
  seen[#seen + 1] = tostring(os.clock())
  for x = 1, 50 do
    seen[#seen + 1] = ('%.17g'):format(math.sin(x) + math.exp(x / 9) + x ^ 0.3 + math.log(x))
  end
  return redis.sha1hex(table.concat(seen, ' '))
)";

std::string run_sensitive() {
  return run(kSensitive);
}

TEST(Determinism, EarlierScriptsLeaveNothing) {
  const std::string first = run_sensitive();
  run("local t = {} for i = 1, 100000 do t[i] = {i} end collectgarbage('stop')");
  run("cjson.encode_number_precision(3) cjson.encode_keep_buffer(true) cjson.encode({1})");
  run("math.randomseed(5) redis.setresp(3) local t = {} while true do t[#t + 1] = {} end",
      {.memory_bytes_max = 8 << 20});
  run("getmetatable(redis).x = 1");
  EXPECT_EQ(run_sensitive(), first);
  EXPECT_EQ(run("return cjson.encode(1.23456)"), "$1.23456");
  EXPECT_EQ(run("return true"), ":1");
}

// Only a part of its image is restored, so the memory in between has what other scripts have left.
TEST(Determinism, LargeScript_DoesNotSeeEarlierOnes) {
  std::string source;
  for (int i = 0; i < 150; ++i) {
    const std::string name = "f" + std::to_string(i);
    source += "local function " + name + "(t) return {t.a, t.b, t.c, '" + name + "'} end ";
  }
  source += std::string("assert(f149({a = 1, b = 2, c = 3})[4] == 'f149')") + kSensitive;
  const auto script = Script::compile(source);
  ASSERT_TRUE(script);
  ASSERT_GT(script->memory_bytes(), 100'000U);
  const auto result_after = [&](const std::string& filler) {
    run("local t = {} for i = 1, 9000 do t[i] = ('" + filler + "'):rep(i % 99) .. i end");
    Database database;
    ReplyText result;
    script->run({}, {}, database, result);
    return result.text;
  };
  const std::string first = result_after("a");
  EXPECT_THAT(first, StartsWith("$"));
  EXPECT_EQ(result_after("\\255"), first);
}

// All builds of a version must give this result. If a change of the interpreter changes it,
// replicas of both versions can't execute the same scripts: the version of the rules must be
// raised.
TEST(Determinism, ResultIsTheSameInEveryBuild) {
  EXPECT_EQ(run(kSensitive, Rules::kInnerWork), "$f2796f664f5d1bf1c652ce024a0aabb0655a2881");
  EXPECT_EQ(run(kSensitive, Rules::kRealCost), "$4712cccb26ac63cf24701fe3f793d40e7b85a139");
  // With the rules before version 4, os.clock() shows fewer steps.
  EXPECT_EQ(run(kSensitive, Rules::kInstructions), "$cf4daab9877ed6da43bf2b1f5c76d0fa4ecd30aa");
}

TEST(Determinism, ThreadsTakeTurns) {
  const std::string expected = run_sensitive();
  std::vector<std::string> results(4);
  std::vector<std::jthread> threads;
  for (std::string& result : results) threads.emplace_back([&] { result = run_sensitive(); });
  threads.clear();
  EXPECT_THAT(results, testing::Each(expected));
}

TEST(Determinism, RandomNumbersFollowTheSeed) {
  const auto draw = [](std::uint32_t seed) {
    return run("return tostring(math.random())", {}, {.random_seed = seed});
  };
  EXPECT_EQ(draw(0), "$0.17082803611217") << "as drand48()";
  EXPECT_EQ(draw(1), "$0.041630344484761");
  EXPECT_EQ(run("math.randomseed(1) return tostring(math.random())"), "$0.041630344484761");
  EXPECT_EQ(run("local low, high = 9, 0 for i = 1, 1000 do local r = math.random(3, 5) "
                "low, high = math.min(low, r), math.max(high, r) end return {low, high}"),
            "*2 :3 :5");
}

TEST(Determinism, FunctionsFindTheirLibraryAsItWasLoaded) {
  Database database;
  const auto library = Library::load(
      "#!lua name=lib\n"
      "local n = 0\n"
      "redis.register_function('count', function() n = n + 1 return n end)",
      database);
  ASSERT_TRUE(library);
  for (int i = 0; i < 3; ++i) {
    ReplyText result;
    library->run(library->functions()[0], {}, {}, database, result);
    EXPECT_EQ(result.text, ":1");
  }
}

TEST(Limits, EndlessScriptsAreStopped) {
  const char* const scripts[] = {
      "while true do end",
      "while true do pcall(function() while true do end end) end",
      "while true do coroutine.wrap(function() for i = 1, 900 do end end)() end",
      "local function f() return f() end f()",
      "return string.find(('a'):rep(300), ('.-'):rep(60) .. 'b')",
      "while true do (''):rep(2147483647) end",
      "local t = {} for i = 1, 1e9 do table.insert(t, 1, i) end",
      "local s = ('x'):rep(1e6) while true do s = s:reverse() end",
      "while true do redis.call('get', 'k') end",
      "local t = {} for i = 1, 1e5 do t[i] = i end while next(t) do t[next(t)] = nil end",
      "local t = {} for i = 1, 1e5 do t[-i] = i end while next(t) do t[next(t)] = nil end",
      "local n = 1e6 return ('a'):rep(n):find('[' .. ('b'):rep(n) .. 'a]*')",
      "local n = 1e6 return ('a'):rep(n):gsub('', ('%0'):rep(n))",
      "table.insert({}, 2^32 - 2e9, 1)",
      "local s = (' '):rep(1e6) while true do local x = s < s end",
      "local s = (' '):rep(1e6) while true do local x = s .. 'a' end",
      "local s = (' '):rep(1e6) while true do local x = s:sub(1) end",
      "local s = (' '):rep(1e6) while true do local x = tonumber(s) end",
      "local s = (' '):rep(1e6) while true do local x = loadstring(s) end",
      "local t = {} for i = 1, 1e5 do t[i] = {} end while true do collectgarbage() end",
      "local t = {} for i = 1, 1e5 do t[i] = {} end while true do table.maxn(t) end",
  };
  for (const char* script : scripts) {
    for (const Rules rules : {Rules::kInnerWork, Rules::kRealCost}) {
      const std::string reply = run(script, rules, {.steps_max = 5'000'000});
      EXPECT_THAT(reply, StartsWith("-ERR The script was stopped after 5000000 steps")) << script;
    }
  }
}

TEST(Limits, GreedyScriptsAreStopped) {
  const char* const scripts[] = {
      "local t = {} while true do t[#t + 1] = {} end",
      "return ('x'):rep(1e9)",
      "local s = 'x' while true do s = s .. s end",
      "local t = {} for i = 1, 60 do t = {t, t} end return cjson.encode(t)",
      "local t = {1} for i = 1, 14 do t = {t, t, t, t, t} end return cmsgpack.pack(t)",
      "while true do pcall(string.rep, 'x', 1e9) end",
  };
  for (const char* script : scripts) {
    EXPECT_THAT(run(script, {.memory_bytes_max = 8 << 20}),
                StartsWith("-ERR The script was stopped because it needs more than 8388608 bytes"))
        << script;
  }
}

TEST(Limits, StopAtTheSameInstruction) {
  const auto calls_until_stopped = [](const char* script, const Limits& limits) {
    Database database;
    EXPECT_THAT(run(script, database, limits), HasSubstr("stopped"));
    return database.calls.size();
  };
  constexpr const char* kSlow = "while true do for i = 1, 333 do end redis.call('get', 'k') end";
  constexpr const char* kLarge = "local t = {} while true do t[{}] = redis.call('get', 'k') end";
  const std::size_t slow = calls_until_stopped(kSlow, {.steps_max = 1'000'000});
  const std::size_t large = calls_until_stopped(kLarge, {.memory_bytes_max = 2 << 20});
  run("local t = {} for i = 1, 50000 do t[i] = {} end");
  EXPECT_EQ(calls_until_stopped(kSlow, {.steps_max = 1'000'000}), slow);
  EXPECT_EQ(calls_until_stopped(kLarge, {.memory_bytes_max = 2 << 20}), large);
  EXPECT_GT(slow, 100);
  EXPECT_GT(large, 100);
}

TEST(Limits, WithOlderRules_TheResultIsWrittenWhateverIsLeft) {
  const std::string source = "local t = {} for i = 1, 9000 do t[i] = {i} end return t";
  const std::string whole = run(source);
  std::int64_t steps = 30'000;
  while (run(source, Rules::kInnerWork, {.steps_max = steps}).contains("stopped")) steps += 1000;
  EXPECT_EQ(run(source, Rules::kInnerWork, {.steps_max = steps}), whole);
  EXPECT_THAT(whole, Not(HasSubstr("stopped")));
}

// A script is in the log. If it crashed one node, it would crash all, and again at each start.
// Kills: bit.tohex(1, -2^31) and unpack({}, 0, 2^31 - 1).
TEST(Limits, NoFunctionCrashesOnExtremeArguments) {
  for (const std::string library :
       {"_G", "bit", "cjson", "cmsgpack", "coroutine", "math", "string", "struct", "table"}) {
    const std::string script = "local library = " + library + R"(
      local values = {0, -1, 2^31 - 1, -2^31, 2^53, -2^63, 1/0, 0/0, '', '%99.99f', {1, 2}, cjson.null}
      local reaches_a_limit = {rep = true, insert = true, remove = true}
      for name, f in pairs(library) do
        if type(f) == 'function' and not reaches_a_limit[name] then
          for _, a in ipairs(values) do for _, b in ipairs(values) do
            pcall(f, a, b)
            for _, c in ipairs(values) do pcall(f, a, b, c) end
          end end
        end
      end
      return bit.tohex(65535, -2^31))";
    EXPECT_EQ(run(script), "$0000FFFF") << library;
  }
}

TEST(Limits, FunctionThatRegistersAnother_GetsAnError) {
  Database database;
  const auto library = Library::load(
      "#!lua name=lib\n"
      "local register = redis.register_function\n"
      "register('f', function() register('g', function() end) end)",
      database);
  ASSERT_TRUE(library);
  ReplyText result;
  library->run(library->functions()[0], {}, {}, database, result);
  EXPECT_THAT(result.text, HasSubstr("can only be called on FUNCTION LOAD"));
}

}  // namespace
}  // namespace holdfast::script
