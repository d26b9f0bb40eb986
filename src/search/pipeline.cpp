#include "search/pipeline.hpp"

#include <set>

#include <optional>
#include <utility>

namespace holdfast::search {
namespace {

class PipelineParser {
 public:
  PipelineParser(Words words, Budget& budget) : in_(words), budget_(budget) {}

  Pipeline parse() {
    pipeline_.query = take_query(in_);
    while (!in_.empty()) {
      if (!take_step()) take_option();
    }
    if (wants_tfidf_ && pipeline_.adds_scores)
      refuse("ADDSCORES is not supported with SCORER TFIDF; use BM25STD");
    return std::move(pipeline_);
  }

 private:
  bool take_step() {
    if (in_.take("APPLY")) {
      const std::string_view text = in_.word("APPLY");
      Apply step{formula(text), in_.take("AS") ? in_.word("AS") : text};
      known_.emplace(step.name);
      pipeline_.steps.emplace_back(std::move(step));
    } else if (in_.take("FILTER")) {
      pipeline_.steps.emplace_back(Filter{formula(in_.word("FILTER"))});
    } else if (in_.take("GROUPBY")) {
      take_groups();
    } else if (in_.take("SORTBY")) {
      take_order();
    } else if (in_.take("LIMIT")) {
      take_limit();
    } else {
      return false;
    }
    return true;
  }

  void take_option() {
    if (in_.take("LOAD")) {
      take_load();
    } else if (in_.take("ADDSCORES")) {
      pipeline_.adds_scores = true;
    } else if (in_.take("WITHCURSOR")) {
      take_cursor(pipeline_.cursor.emplace());
    } else if (Arguments ahead = in_; ahead.take("SCORER") && ahead.take("TFIDF")) {
      // Accept SCORER TFIDF, because redis-py always sends it, even when the scores are not used.
      in_ = ahead;
      wants_tfidf_ = true;
    } else {
      take_query_option(in_, pipeline_.query);
    }
  }

  void take_cursor(CursorOptions& cursor) {
    while (true) {
      if (in_.take("COUNT")) {
        cursor.count = in_.count("COUNT", 1);
      } else if (in_.take("MAXIDLE")) {
        cursor.idle_ms = std::min(in_.count("MAXIDLE", 1), CursorOptions::kIdleMaxMs);
      } else {
        return;
      }
    }
  }

  void take_load() {
    if (pipeline_.is_grouped) refuse("LOAD cannot be applied after GROUPBY");
    std::vector<Selection>& loaded = pipeline_.loaded;
    const std::size_t first = loaded.size();
    if (in_.take("*")) {
      pipeline_.loads_all = true;
    } else {
      take_selections(in_, "LOAD", loaded);
    }
    for (std::size_t i = first; i < loaded.size(); ++i) known_.emplace(loaded[i].name);
  }

  void use(std::string_view name) {
    if (!pipeline_.is_grouped) pipeline_.used.emplace(name);
    if (!known_.emplace(name).second) return;
    if (pipeline_.is_grouped) refuse("Property `", name, "` not loaded nor in pipeline");
    pipeline_.implied.emplace_back(name);
  }

  Expression formula(std::string_view text) {
    budget_.spend(text.size() * price::kValue);
    budget_.hold(text.size() * sizeof(Value));
    Expression expression(text);
    for (const std::string& name : expression.properties()) use(name);
    return expression;
  }

  void take_groups() {
    GroupBy step = take_group_by(in_);
    std::set<std::string> results;
    for (const std::string_view key : step.keys) {
      use(key);
      results.emplace(key);
    }
    for (const Reducer& reducer : step.reducers) {
      if (reducer.kind != Reducer::Kind::kCount) use(reducer.source);
      if (!results.insert(reducer.name).second)
        refuse("Property `", reducer.name, "` specified more than once");
    }
    known_ = std::move(results);
    pipeline_.is_grouped = true;
    last_order_.reset();
    pipeline_.steps.emplace_back(std::move(step));
  }

  Arrange* last_arrange() {
    return pipeline_.steps.empty() ? nullptr : std::get_if<Arrange>(&pipeline_.steps.back());
  }

  // Reads a SORTBY clause. If a LIMIT comes directly before it, both become one step. As in Redis,
  // that step sorts first and then applies the limit.
  void take_order() {
    const bool has_limit = last_arrange() != nullptr && last_arrange()->keys.empty();
    if (!has_limit) pipeline_.steps.emplace_back(Arrange{});
    Arrange& step = *last_arrange();
    for (Arguments keys(in_.list("SORTBY")); !keys.empty();) {
      step.keys.push_back({without_at(keys.word("SORTBY")), take_is_descending(keys)});
      use(step.keys.back().name);
    }
    const std::uint64_t max = in_.take("MAX") ? in_.count("MAX") : 0;
    if (max > 0) step.window.count = max;
    step.has_max = has_limit || max > 0;
    last_order_ = pipeline_.steps.size() - 1;
  }

  void take_limit() {
    if (last_order_) {
      auto& order = std::get<Arrange>(pipeline_.steps[*last_order_]);
      if (!order.has_max) order.window.count = INT64_MAX;
    }
    last_order_.reset();
    if (last_arrange() == nullptr) pipeline_.steps.emplace_back(Arrange{});
    last_arrange()->window = take_window(in_);
  }

  Arguments in_;
  Budget& budget_;
  Pipeline pipeline_;
  std::set<std::string> known_;  // the properties of a row after the steps so far
  // The index of the last SORTBY in pipeline_.steps. A LIMIT or GROUPBY resets it.
  std::optional<std::size_t> last_order_;
  bool wants_tfidf_ = false;
};

}  // namespace

Pipeline parse_pipeline(Words words, Budget& budget) {
  return PipelineParser(words, budget).parse();
}

}  // namespace holdfast::search
