#pragma once

#include <cstdint>
#include <random>
#include <string>
#include <string_view>
#include <vector>

#include "script/commands.hpp"
#include "script/function.hpp"

namespace holdfast::script {

// The generator of drand48(), which Redis uses too: a seed gives the same numbers in both.
class Random {
 public:
  explicit Random(std::uint32_t seed) { this->seed(seed); }
  void seed(std::uint32_t seed) { engine_.seed(std::uint64_t{seed} << 16 | 0x330E); }
  // Returns a number in [0, 1).
  double next() {
    constexpr std::uint64_t kMax = 0x7FFF'FFFF;
    return static_cast<double>((engine_() >> 17) % kMax) / static_cast<double>(kMax);
  }

 private:
  std::linear_congruential_engine<std::uint64_t, 0x5'DEEC'E66D, 0xB, std::uint64_t{1} << 48>
      engine_;
};

// The state of the current run, for the library functions.
//
// Lua reports errors by longjmp(), which runs no destructors. So a function that calls Lua holds no
// object with a destructor of its own. It uses the buffers here.
struct Run {
  explicit Run(Commands& its_commands, std::uint32_t random_seed = 0)
      : commands(its_commands), random(random_seed) {}

  Commands& commands;
  Random random;
  Protocol protocol = Protocol::kResp2;
  std::vector<Function>* registered = nullptr;   // while a library is loaded
  std::size_t registered_bytes_left = SIZE_MAX;  // for the descriptions of its functions
  std::vector<std::string_view> args;            // of the command that is called
  std::string text;                              // of an error
  std::string place;                             // of the error: source and line
  std::int64_t steps = 0;                        // that were used, once the interpreter is gone
};

}  // namespace holdfast::script
