#pragma once

#include <functional>
#include <memory>
#include <vector>

#include "kv/store/loaded_values.hpp"

namespace holdfast::server {

// Executes reads of cold values side by side. Threads are started as they are needed.
//
// A read takes microseconds if the page cache has the record, and waking a thread for it would take
// longer. So only one thread at a time is being woken. If it still finds reads waiting, it wakes
// the next one. While the disk is fast, a thread also takes several reads at once.
class ColdReadThreads {
 public:
  // `wake` is called on one of the threads when take_done() has new results, but not after the
  // destructor has returned.
  explicit ColdReadThreads(std::function<void()> wake);
  // Does not wait for the reads in progress, because the disk may hang.
  ~ColdReadThreads();

  void run(std::vector<kv::ColdRead> reads);
  std::vector<kv::ColdRead> take_done();

 private:
  struct Pool;
  std::shared_ptr<Pool> pool_;  // shared with the threads
};

}  // namespace holdfast::server
