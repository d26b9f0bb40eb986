#pragma once

#include <cstddef>
#include <functional>
#include <memory>

#include "replica/core/long_read.hpp"

namespace holdfast::server {

// Executes long reads on threads of a low priority. Each lane (see kv::kLaneWorkEnds) has `threads`
// of its own, which start with its first read.
class ReadThreads {
 public:
  // Called on one of the threads for each read, but not after the destructor has returned.
  using Report = std::function<void(replica::Completion)>;

  ReadThreads(std::size_t threads, Report report);
  // Does not wait for the reads in progress, which can't be interrupted. So threads may still run
  // when the process ends, and it must not destroy static objects then.
  ~ReadThreads();

  void run(replica::LongRead read);

 private:
  struct Pools;
  std::size_t threads_;
  std::unique_ptr<Pools> pools_;
};

}  // namespace holdfast::server
