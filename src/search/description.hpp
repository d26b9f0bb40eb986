#pragma once

#include <string_view>

#include "search/corpus.hpp"
#include "search/rows.hpp"

namespace holdfast::search {

// FT.INFO. Its functions are as in Ranking. A shard's result has one row, with its figures.
class Description {
 public:
  Description(Words words, Budget& budget);

  Part run(const Corpus& corpus, const Scope& scope, bool is_alone) const;
  static void merge(Part& parts);
  static void write(const Part& result, resp::ReplyWriter& out);

 private:
  Budget& budget_;
};

// FT.TAGVALS. A result has one row for each tag, as its key.
class TagValues {
 public:
  TagValues(Words words, Budget& budget);

  Part run(const Corpus& corpus, const Scope& scope, bool is_alone) const;
  static void merge(Part& parts);
  static void write(const Part& result, resp::ReplyWriter& out);

 private:
  Budget& budget_;
  std::string_view field_;
};

}  // namespace holdfast::search
