// Charges for Lua instructions by sampling. Their costs differ by a factor of ten, but inspecting
// each would take longer than executing it. So about every hundredth one is inspected, and its cost
// is charged for all instructions since the last sample. All replicas take the same samples.

#include "script/instructions.hpp"

#include <array>
#include <cstdint>

#include "base/checksum.hpp"
#include "script/arena.hpp"
#include "script/costs.hpp"
#include "script/internals.hpp"

namespace holdfast::script {

namespace {

// The distance between samples varies, so that a loop is not always sampled at the same place.
constexpr int kSampleDistanceMin = 96;
constexpr int kSampleDistanceBits = 6;

// Says which of a Lua instruction's operands, called A and B, can add to its base cost.
enum class Operand : std::uint8_t {
  kNone,
  kTableInA,
  kTableInB,
  kValuesIfNoB,  // if B is zero, the number of values is variable, and each costs extra
};

struct InstructionCost {
  std::int64_t tenths;  // in tenths of a nanosecond
  Operand operand = Operand::kNone;
};

// The base cost of each Lua instruction, indexed by opcode. It excludes allocations, new strings
// and calls of metamethods, which are charged separately.
constexpr std::array<InstructionCost, 38> kInstructionCosts = {{
    {26},                          // MOVE
    {26},                          // LOADK
    {26},                          // LOADBOOL
    {28},                          // LOADNIL
    {28},                          // GETUPVAL
    {90},                          // GETGLOBAL
    {75, Operand::kTableInB},      // GETTABLE
    {60},                          // SETGLOBAL
    {30},                          // SETUPVAL
    {70, Operand::kTableInA},      // SETTABLE
    {120},                         // NEWTABLE
    {85, Operand::kTableInB},      // SELF
    {33},                          // ADD
    {33},                          // SUB
    {33},                          // MUL
    {40},                          // DIV
    {55},                          // MOD
    {60},                          // POW
    {28},                          // UNM
    {28},                          // NOT
    {30},                          // LEN
    {120},                         // CONCAT
    {28},                          // JMP
    {48},                          // EQ
    {45},                          // LT
    {45},                          // LE
    {30},                          // TEST
    {32},                          // TESTSET
    {135, Operand::kValuesIfNoB},  // CALL
    {135, Operand::kValuesIfNoB},  // TAILCALL
    {45, Operand::kValuesIfNoB},   // RETURN
    {35},                          // FORLOOP
    {30},                          // FORPREP
    {50},                          // TFORLOOP
    {40, Operand::kValuesIfNoB},   // SETLIST
    {50},                          // CLOSE
    {100},                         // CLOSURE
    {50},                          // VARARG
}};

std::int64_t tenths_of_lookup(const LuaValue& value) {
  if (value.type != LUA_TTABLE) return 0;
  // 20 = 2 cache misses (the key and the table's node) * 10 tenths per nanosecond.
  return 20 * cost::cache_miss(value.table->node_count() * sizeof(LuaNode));
}

// Returns the cost of the current instruction, in tenths of a nanosecond.
// REQUIRES: this is called from a Lua hook.
std::int64_t tenths_of_instruction(const LuaThread& thread) {
  constexpr std::int64_t kTenthsOfValue = 15;
  const std::uint32_t instruction = thread.next_instruction[-1];
  const std::uint32_t a = instruction >> 6 & 0xFF;
  const std::uint32_t b = instruction >> 23;
  const auto [tenths, operand] = kInstructionCosts.at(instruction & 0x3F);
  switch (operand) {
    case Operand::kNone:
      break;
    case Operand::kTableInA:
      return tenths + tenths_of_lookup(thread.base[a]);
    case Operand::kTableInB:
      return tenths + tenths_of_lookup(thread.base[b]);
    case Operand::kValuesIfNoB:
      if (b == 0) return tenths + kTenthsOfValue * (thread.top - (thread.base + a));
      break;
  }
  return tenths;
}

// Returns how many stack slots the current instruction touches, or zero for opcodes that never
// touch more than a few. A call clears the new function's whole frame; those slots are counted when
// the function returns.
std::int64_t slots_of_instruction(const LuaThread& thread) {
  constexpr std::uint32_t kLoadNil = 3, kConcat = 21, kTailCall = 29, kReturn = 30, kVararg = 37;
  const std::uint32_t instruction = thread.next_instruction[-1];
  const std::int64_t a = instruction >> 6 & 0xFF, b = instruction >> 23,
                     c = instruction >> 14 & 0x1FF;
  switch (instruction & 0x3F) {
    case kLoadNil:
      return b - a;
    case kConcat:
      return 2 * (c - b);
    case kTailCall:
    case kReturn:
      return thread.call->top - thread.base;
    case kVararg:
      return 2 * b;
    default:
      return 0;
  }
}

void charge_sample(lua_State* lua, lua_Debug* /*where*/) {
  Arena& arena = Arena::get();
  arena.charge(tenths_of_instruction(thread_of(lua)) * lua_gethookcount(lua) / 10);
  constexpr std::int64_t kFreeSlots = 32;
  const std::int64_t slots = slots_of_instruction(thread_of(lua)) - kFreeSlots;
  if (slots > 0)
    arena.charge_search(cost::kStackSlots(static_cast<std::size_t>(slots * lua_gethookcount(lua))));
  std::uint64_t mixed = static_cast<std::uint64_t>(arena.steps_used()) * kMixing;
  mixed = (mixed ^ mixed >> 32) * kMixing;  // without a second round, the distances show a pattern
  const int distance = kSampleDistanceMin + static_cast<int>(mixed >> (64 - kSampleDistanceBits));
  lua_sethook(lua, charge_sample, LUA_MASKCOUNT, distance);
}

void charge_equally(lua_State* /*lua*/, lua_Debug* /*where*/) {
  Arena::get().charge(kStepsPerCharge);
}

}  // namespace

void count_instructions(lua_State* lua, Rules rules) {
  if (has_real_cost(rules)) {
    lua_sethook(lua, charge_sample, LUA_MASKCOUNT, kSampleDistanceMin);
  } else {
    lua_sethook(lua, charge_equally, LUA_MASKCOUNT, kStepsPerCharge);
  }
}

}  // namespace holdfast::script
