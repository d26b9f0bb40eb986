#pragma once

#include <string_view>

#include "search/corpus.hpp"
#include "search/paging.hpp"

namespace holdfast::search {

// Executes FT.INFO. Each shard returns one row with its statistics. The methods match those of
// Ranking, which executes FT.SEARCH.
class Description {
 public:
  Description(Words words, Budget& budget);

  static Plan plan() { return {}; }
  static bool uses_fields_from(std::size_t /*first*/, const Definition& /*all*/) { return true; }
  Part run(const Corpus& corpus, const Scope& scope, const Paging& paging, bool is_alone) const;
  static void merge(Part& parts, std::uint64_t margin = 0);
  static void write(const Part& result, resp::ReplyWriter& out);

  // Adds the cursors of the client's node to a merged result. `cursors.total` counts all of them.
  // Each row has the name of an index as its key, and the number of its cursors as its score.
  static void add_cursors(const Part& cursors, Part& result);

 private:
  Budget& budget_;
};

// FT.TAGVALS. The result has one row for each tag, with the tag in Row::key.
class TagValues {
 public:
  TagValues(Words words, Budget& budget);

  static Plan plan() { return {}; }
  bool uses_fields_from(std::size_t first, const Definition& definition) const {
    return definition.find(field_) >= first;
  }
  Part run(const Corpus& corpus, const Scope& scope, const Paging& paging, bool is_alone) const;
  static void merge(Part& parts, std::uint64_t margin = 0);
  static void write(const Part& result, resp::ReplyWriter& out);

 private:
  Budget& budget_;
  std::string_view field_;
};

}  // namespace holdfast::search
