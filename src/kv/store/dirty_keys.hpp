#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace holdfast::kv {

// The keys of a keyspace that have changed since the search indexes last read them. This set is not
// part of the replicated state.
class DirtyKeys {
 public:
  DirtyKeys();
  DirtyKeys(DirtyKeys&&) noexcept;
  DirtyKeys& operator=(DirtyKeys&&) noexcept;
  ~DirtyKeys();

  // From now on, records only keys with these prefixes. Keys that are already queued remain.
  void follow(std::vector<std::string> prefixes);
  // False until follow() is called, and again after note_all(). While it is false, callers must
  // assume that any key has changed.
  bool is_following() const { return queue_ != nullptr; }

  void note(std::string_view key) {
    if (is_following()) add_if_covered(key);
  }
  void note_all();

  std::size_t size() const;
  std::string_view operator[](std::size_t i) const;  // the oldest key has the index 0
  std::string take_oldest();                         // REQUIRES: size() > 0

 private:
  struct Queue;

  void add_if_covered(std::string_view key);

  std::unique_ptr<Queue> queue_;
};

}  // namespace holdfast::kv
