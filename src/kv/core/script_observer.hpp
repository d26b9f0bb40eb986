#pragma once

#include <cstddef>
#include <cstdint>

#include "kv/core/command.hpp"

namespace holdfast::kv {

// Is told of each script that has run as a write. It must not change the replicated state.
class ScriptObserver {
 public:
  virtual ~ScriptObserver() = default;

  // `args` are those of EVAL, EVALSHA or FCALL. `dirty_before` is the size that the database's
  // DirtyKeys had when the script began.
  virtual void note_script(std::uint32_t database, Args args, std::size_t dirty_before) = 0;
};

}  // namespace holdfast::kv
