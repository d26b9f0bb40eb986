#pragma once

#include <cstdint>
#include <functional>
#include <memory>

#include "kv/core/command.hpp"

namespace holdfast::kv {

// A long read, such as HGETALL of a large hash, together with copies of its collections. The copies
// share their memory with the originals (see collection::Tree), so they are made at once. The read
// can then be executed on any thread while the state changes. Its reply is the one that it would
// have got when it was detached.
struct DetachedRead {
  std::move_only_function<Reply() const> execute;
  std::uint64_t work = 0;  // an estimate; see kv/core/work.hpp
  // If this is set, the reply null means that the estimate was too low. execute() has then stored
  // the next try here.
  std::shared_ptr<DetachedRead> longer = {};

  explicit operator bool() const { return execute != nullptr; }
};

// The result is empty if the read takes no more than `work_max`, or if it needs other data than the
// collections that it names.
DetachedRead try_detach(const Command& command, const Reading& reading, Args args,
                        std::uint64_t work_max);

}  // namespace holdfast::kv
