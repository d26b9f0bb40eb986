#pragma once

#include <cstddef>
#include <vector>

#include "search/loader.hpp"
#include "search/paging.hpp"
#include "search/pipeline.hpp"

namespace holdfast::search {

// Executes FT.AGGREGATE, whose clauses form a pipeline of steps. Each shard runs the leading APPLY
// and FILTER steps, and prepares the next one: it computes subtotals for GROUPBY, or its top rows
// for SORTBY and LIMIT. merge() combines the shards' rows, and runs the remaining steps. For a KNN
// query, merge() runs all steps, because it must first select the nearest rows of all shards.
//
// At first, rows have only the properties that the steps use. The other properties are loaded at
// the end, for the rows that remain.
class Aggregation {
 public:
  Aggregation(Words words, Budget& budget);

  // The next five functions are the same as in class Ranking (FT.SEARCH). Each shard calls run(),
  // merge() combines their results, and write() encodes the reply.
  Plan plan() const;
  bool uses_fields_from(std::size_t first, const Definition& definition) const;
  Part run(const Corpus& corpus, const Scope& scope, const Paging& paging, bool is_alone) const;
  void merge(Part& parts, std::uint64_t margin = 0) const;
  static void write(const Part& result, resp::ReplyWriter& out) { write_rows(result, {}, out); }

  // Whether some requested properties are only loaded after all steps have run.
  bool loads_late() const;

 private:
  enum class Properties : bool { kUsed, kAll };

  bool is_needed_early(const Selection& selection) const;
  Loader make_loader(const Corpus& corpus, const Query& query, Properties properties) const;
  Row load(const Loader& loader, const Hit& hit) const;
  void load_rest(const Loader& loader, DocumentId id, Row& row) const;
  Part run_steps(const Corpus& corpus, const Scope& scope, const Query& query) const;
  Part load_page(const Corpus& corpus, const Scope& scope, const Loader& loader, const Part& page,
                 bool is_altered) const;
  // Runs an APPLY or a FILTER step on `row`. Returns false if the row must be dropped.
  bool transform(const Step& step, Row& row) const;
  void arrange(const Arrange& step, const Window& window, std::vector<Row>& rows) const;
  // Returns the first step after the leading APPLYs and FILTERs. The shards and merge() share the
  // execution of that step. Returns null if there is no such step of type T, or for a KNN query.
  template <class T>
  const T* shared_step(const Part& part) const {
    return part.nearest || row_steps_ == pipeline_.steps.size()
               ? nullptr
               : std::get_if<T>(&pipeline_.steps[row_steps_]);
  }

  Budget& budget_;
  Pipeline pipeline_;
  std::size_t row_steps_ = 0;  // the number of leading APPLY and FILTER steps
};

}  // namespace holdfast::search
