#include "kv/machine/self_test.hpp"

#include <cstdint>
#include <string_view>
#include <vector>

#include "base/checksum.hpp"
#include "kv/machine/state_machine.hpp"

namespace holdfast::kv {
namespace {

// This script exercises arithmetic that could differ between builds. Processors differ in the sign
// of NaN, in the conversion of large numbers to integers, and in whether they round the
// intermediate product in `a % b`. Compilers differ in the order in which they evaluate arguments.
constexpr std::string_view kLuaNumbersProbe = R"(
  local zero, seen = 0, {5.3 % 0.1, 0 / 0, select(2, pcall(math.pow))}
  local values = {0.1, -5.3, 1000003, 2^31, -2^63, 1e19, 1e300, 1 / zero, zero / zero}
  for i, a in ipairs(values) do
    local b = values[i % #values + 1]
    seen[#seen + 1] = struct.pack('ddddddddd', a + b, a - a, a * zero, a / b, b % a, ('' .. a) % 0.7,
                                  math.fmod(a, b), math.sqrt(a), math.ceil(a))
    seen[#seen + 1] = ('%d %x %.17g %s %s'):format(a, a, a, bit.tohex(a), ('abc'):sub(a))
  end
  for name in ('acos asin atan cos cosh exp log log10 sin sinh tan tanh'):gmatch('%w+') do
    seen[#seen + 1] = struct.pack('dd', math[name](0.7), math[name](-2.5))
  end
  return {table.concat(seen, ' '), struct.pack('dd', 1.1 ^ 0.3, math.atan2(1, 3))})";

// This script exercises the internals of Lua that scripts can observe: object addresses, table
// iteration order, garbage collection, and the step count. All must be the same in every build.
constexpr std::string_view kLuaInternalsProbe = R"(
  local objects, weak, order, left = {}, setmetatable({}, {__mode = 'k'}), {}, 0
  for i = 1, 100 do
    objects[i % 3 == 0 and {} or i % 3 == 1 and ('k'):rep(i) or i / 8] = i
    weak[function() return i end] = i
  end
  for _, i in pairs(objects) do order[#order + 1] = i end
  for _, i in pairs(weak) do left = left + i end
  local words = {'b', '\200', 'B', 'a\0b', 'a', ('x'):rep(600)}
  table.sort(words)
  local json = cjson.encode(cjson.decode('{"a":[1.5e300,"\\u00e9\200"],"b":{"c":null}}'))
  return {tostring({}), tostring(coroutine.create(loadstring(''))), table.concat(order, ' '), left,
          table.concat(words):upper():gsub('%A', '.'), json, cmsgpack.pack(words, 0.1),
          redis.sha1hex(json), tonumber('ff', 16), collectgarbage('count') * 1024,
          ('%.17g'):format(os.clock())})";

struct SelfTestPart {
  std::string_view name;
  std::uint64_t checksum;  // covers all replies; may change only with a new feature in rules.hpp
  std::vector<std::vector<std::string_view>> commands;
};

std::vector<SelfTestPart> self_test_parts() {
  return {
      {"INCRBYFLOAT",
       0x08289e0548286605,
       {{"INCRBYFLOAT", "f", "1000.1"},
        {"INCRBYFLOAT", "f", "0.0000000000000003"},
        {"INCRBYFLOAT", "f", "18446744073709551617"},
        {"INCRBYFLOAT", "f", "1e-4960"},
        {"HINCRBYFLOAT", "h", "f", "0x1.23456789abcdef018p70"}}},
      {"scores and distances",
       0xea3f15ed56de9e96,
       {{"ZADD", "z", "0.1", "a", "1e23", "b", "5e-324", "c"},
        {"ZUNIONSTORE", "z", "2", "z", "z", "WEIGHTS", "0.7", "-0.3"},
        {"ZSCAN", "z", "0"},
        {"GEOADD", "g", "13.361389", "38.115556", "a", "-115.087269", "-77.502669", "b"},
        {"GEOPOS", "g", "a", "b"},
        {"GEOSEARCHSTORE", "z", "g", "FROMLONLAT", "15", "37", "BYRADIUS", "2e4", "km",
         "STOREDIST"},
        {"ZRANGE", "z", "0", "-1", "WITHSCORES"},
        {"PFADD", "p", "a", "\xff\x80", "ccccccccc"},
        {"PFCOUNT", "p"}}},
      {"numbers in Lua", 0x7fac1ce515d7b990, {{"EVAL", kLuaNumbersProbe, "0"}}},
      {"memory and steps of Lua", 0xf9ba340142c68748, {{"EVAL", kLuaInternalsProbe, "0"}}},
  };
}

// A state machine that appends its replies to a text.
class SelfTestMachine : ApplyEvents {
 public:
  explicit SelfTestMachine(std::uint32_t rules) {
    apply_entry(OpenEpoch{.source = kSource});
    apply_entry(RaiseRules{rules});
  }

  void run(const SelfTestPart& part, std::string& replies) {
    replies_ = &replies;
    for (const auto& args : part.commands) {
      std::string command;
      Writer out(command);
      put_command(args, out);
      apply_entry(CommandBatch{.source = kSource,
                               .epoch = Index(1),
                               .first_seq = ++seq_,
                               .value_bytes_max = 1 << 20,
                               .count = 1,
                               .commands = command});
    }
  }

 private:
  static constexpr NodeId kSource{1};

  void apply_entry(const Batch& batch) {
    std::string entry;
    Writer out(entry);
    put_entry_header({}, out);
    put_batch(batch, out);
    machine_.apply(Index(machine_.applied_index().value() + 1), entry, *this);
  }

  void applied(NodeId /*source*/, Index /*epoch*/, std::uint64_t /*seq*/, Reply reply) override {
    Writer out(*replies_);
    encode(reply, out);
  }
  void gap(NodeId /*source*/, Index /*epoch*/, std::uint64_t /*expected*/) override {}
  void opened(NodeId /*source*/, std::uint64_t /*nonce*/, Index /*epoch*/) override {}

  StateMachine machine_;
  std::uint64_t seq_ = 0;
  std::string* replies_ = nullptr;
};

}  // namespace

std::optional<std::string> self_test() {
  // The Lua interpreter takes different code paths with and without feature::kRealScriptCost. Both
  // are tested, because the older path is used during an upgrade.
  SelfTestMachine older(feature::kScripts.since);
  SelfTestMachine newer(feature::kRealScriptCost.since);
  for (const SelfTestPart& part : self_test_parts()) {
    std::string replies;
    older.run(part, replies);
    newer.run(part, replies);
    if (checksum(replies) != part.checksum) return std::string(part.name);
  }
  return std::nullopt;
}

}  // namespace holdfast::kv
