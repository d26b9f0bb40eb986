#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "json/document.hpp"

namespace holdfast::json {

// Finds the splices that turn one version of a document into another. Blocks that both versions
// share are skipped, so the running time depends on the number of changed blocks.
class Difference {
 public:
  // The arguments of Document::splice().
  struct Splice {
    std::uint64_t offset = 0;
    std::uint64_t removed = 0;
    std::string added;
  };

  // `before` may be an empty, default-constructed Document.
  Difference(const Document& before, Document after);

  // The cost of finding the difference. As for TreeDifference::step(), one unit is about the time
  // for comparing two elements of a collection.
  std::uint64_t effort() const { return effort_; }
  bool is_done() const { return gaps_.empty(); }
  // An estimate of the bytes that next() has yet to return.
  std::uint64_t bytes_left() const;
  // Returns the next splice, which inserts at most about `bytes` bytes. REQUIRES: !is_done().
  Splice next(std::size_t bytes);

 private:
  struct Gap {
    Range removed;  // in the older text
    Range added;    // in the newer text
  };

  void search(const Block* before, Gap gap, int level);
  void add_trimmed(const Block* before, Gap gap);

  Document after_;
  std::vector<Gap> gaps_;  // a stack, with the next gap on top
  std::uint64_t effort_ = 0;
};

}  // namespace holdfast::json
