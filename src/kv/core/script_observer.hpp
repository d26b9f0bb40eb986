#pragma once

#include <cstdint>

#include "kv/core/command.hpp"

namespace holdfast::kv {

// Is told of each script that has run as a write. It must not change the replicated state.
class ScriptObserver {
 public:
  virtual ~ScriptObserver() = default;

  virtual void script_begins() = 0;
  // `args` are those of EVAL, EVALSHA or FCALL. Is not called if the script does not exist.
  virtual void script_ended(std::uint32_t database, Args args) = 0;
};

}  // namespace holdfast::kv
