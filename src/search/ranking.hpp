#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "search/loader.hpp"
#include "search/paging.hpp"
#include "search/request.hpp"
#include "search/rows.hpp"

namespace holdfast::search {

// FT.SEARCH: orders the matches, and loads one page of them.
class Ranking {
 public:
  Ranking(Words words, Budget& budget);

  Plan plan() const;
  // Whether the command uses a field whose index in `definition.fields` is `first` or higher.
  bool uses_fields_from(std::size_t first, const Definition& definition) const;
  Part run(const Corpus& corpus, const Scope& scope, const Paging& paging, bool is_alone) const;
  // Sorts the rows of all shards, and keeps the requested page plus `margin` rows on each side.
  void merge(Part& parts, std::uint64_t margin = 0) const;
  void write(const Part& result, resp::ReplyWriter& out) const { write_rows(result, layout_, out); }

 private:
  struct Ranked {
    Hit hit;
    Value order;
  };

  std::vector<Ranked> rank(const Corpus& corpus, const Query& query, Hits hits,
                           std::uint64_t count) const;
  bool is_key_before(std::string_view a, std::string_view b) const {
    return is_descending_ ? b < a : a < b;
  }
  Loader make_loader(const Corpus& corpus, const Query& query) const;

  Budget& budget_;
  QueryText query_;
  std::vector<Selection> returned_;  // the RETURN list; empty means all fields
  std::optional<std::string_view> sort_by_;
  bool is_descending_ = false;
  Window window_;
  RowLayout layout_{.has_key = true};
};

}  // namespace holdfast::search
