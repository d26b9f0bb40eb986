#pragma once

#include <cstdint>
#include <memory>
#include <string_view>

#include "tools/import/destination.hpp"
#include "tools/import/dumped_key.hpp"

namespace holdfast::kv {
class StateMachine;
}  // namespace holdfast::kv

namespace holdfast::tools::importing {

// Executes the commands for one key in the tool's own memory, to get the value that they would
// build in the target. Keys and fields expire by the tool's clock.
class ScratchKey {
 public:
  explicit ScratchKey(Environment& environment);
  ~ScratchKey();

  void execute(Args args);
  // Returns the key, and forgets it. The result has an error if one of its commands has failed.
  DumpedKey take(std::string_view name);

 private:
  void apply(Args args);

  Environment& environment_;
  std::unique_ptr<kv::StateMachine> machine_;  // made at the first command
  std::uint64_t commands_ = 0;
  std::string error_;
};

}  // namespace holdfast::tools::importing
