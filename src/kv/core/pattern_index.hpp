#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "kv/core/glob.hpp"

namespace holdfast::kv {

// A set of glob patterns that finds the patterns matching a text without trying each one. Each
// pattern is indexed by an anchor: a literal part that every matching text must contain.
class PatternIndex {
 public:
  // REQUIRES: the pattern is not in the index, and has at most Glob::kBytesMax bytes.
  void add(std::string_view pattern);
  void remove(std::string_view pattern);  // REQUIRES: the pattern is in the index
  // Returns the matching patterns, sorted. Each view is valid until its pattern is removed.
  std::vector<std::string_view> matching(std::string_view text) const;

 private:
  using Anchors = std::map<std::string, std::set<std::string, std::less<>>, std::less<>>;
  struct Filed {
    Glob glob;
    std::string anchor;
    bool is_at_start = false;
  };

  static std::size_t hash_of_beginning(std::string_view text);

  std::map<std::string, Filed, std::less<>> patterns_;
  Anchors at_start_;
  Anchors anywhere_;
  // Counts the patterns in anywhere_ by a hash of their anchor's first two bytes (or only byte).
  // matching() hashes the bytes at each position of the text, and skips the position if the count
  // is zero, because no anchor can start there.
  std::array<std::uint32_t, 1024> beginnings_{};
};

}  // namespace holdfast::kv
