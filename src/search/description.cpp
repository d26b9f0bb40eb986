#include "search/description.hpp"

#include <algorithm>
#include <string>
#include <vector>

namespace holdfast::search {
namespace {

constexpr double kMegabyte = 1 << 20;

void add_figure(Row& row, std::string_view name, double amount) {
  row.set(name, number_in(row.get(name)).value_or(0) + amount);
}

// Writes the reply to FT.INFO with Redis's fields in Redis's order, because client libraries read
// them by position. Statistics about structures that Holdfast lacks are zero.
class DescriptionWriter {
 public:
  DescriptionWriter(const Definition& definition, const Row& figures, resp::ReplyWriter& out)
      : definition_(definition), figures_(figures), out_(out) {}

  void write() {
    out_.map(definition_.stop_words ? 35 : 34);
    write_definition();
    integers({"num_docs", "max_doc_id", "num_terms", "num_records"});
    numbers({"inverted_sz_mb", "vector_index_sz_mb"});
    integers({"total_inverted_index_blocks"});
    numbers({"offset_vectors_sz_mb", "doc_table_size_mb", "sortable_values_size_mb",
             "key_table_size_mb", "tag_overhead_sz_mb", "text_overhead_sz_mb",
             "total_index_memory_sz_mb", "geoshapes_sz_mb"});
    label("records_per_doc_avg").number(figure("num_records") / std::max(1.0, figure("num_docs")));
    label("bytes_per_record_avg")
        .number(figure("inverted_sz_mb") * kMegabyte / std::max(1.0, figure("num_records")));
    numbers({"offsets_per_term_avg", "offset_bits_per_record_avg"});
    integers({"hash_indexing_failures"});
    numbers({"total_indexing_time"});
    integers({"indexing"});
    label("percent_indexed").number(1.0);
    integers({"number_of_uses", "cleaning"});
    label("gc_stats").map(7);
    numbers({"bytes_collected", "total_ms_run", "total_cycles", "average_cycle_time_ms",
             "last_run_time_ms", "gc_numeric_trees_missed", "gc_blocks_denied"});
    label("cursor_stats").map(4);
    integers({"global_idle", "global_total", "index_capacity", "index_total"});
    if (definition_.stop_words) texts("stopwords_list", *definition_.stop_words);
    label("dialect_stats").map(4);
    integers({"dialect_1", "dialect_2", "dialect_3", "dialect_4"});
    label("Index Errors").map(4);
    write_errors(count("hash_indexing_failures"), true);
    text("background indexing status", "OK");
    label("field statistics").array(definition_.fields.size());
    for (const Field& field : definition_.fields) write_statistics(field);
  }

 private:
  using Names = std::initializer_list<std::string_view>;

  double figure(std::string_view name) const { return number_in(figures_.get(name)).value_or(0); }
  std::int64_t count(std::string_view name) const { return std::llround(figure(name)); }

  resp::ReplyWriter& label(std::string_view name) {
    if (name.find_first_of("\r\n") == std::string_view::npos) {
      out_.status(name);
    } else {
      out_.bulk(name);
    }
    return out_;
  }
  void text(std::string_view name, std::string_view value) {
    label(name);
    label(value);
  }
  template <class Texts>
  void texts(std::string_view name, const Texts& values) {
    label(name).array(values.size());
    for (const std::string_view value : values) label(value);
  }
  void integers(Names names) {
    for (const std::string_view name : names) label(name).integer(count(name));
  }
  void numbers(Names names) {
    for (const std::string_view name : names) label(name).number(figure(name));
  }

  void write_definition() {
    text("index_name", definition_.name);
    texts("index_options", definition_.savings);
    const bool is_english = definition_.language == Definition::english();
    label("index_definition").map(is_english ? 4 : 5);
    text("key_type", name_of(definition_.on));
    texts("prefixes", definition_.prefixes);
    if (!is_english) text("default_language", definition_.language);
    label("default_score").number(definition_.score);
    text("indexes_all", "false");
    label("attributes").array(definition_.fields.size());
    for (const Field& field : definition_.fields) write_attribute(field);
  }

  void write_attribute(const Field& field) {
    const std::vector<std::string_view> flags = field.flags();
    std::size_t pairs = field.type == FieldType::kTag || field.type == FieldType::kText ? 4 : 3;
    if (field.type == FieldType::kVector) pairs += field.vector.is_hnsw ? 6 : 4;
    if (out_.resp3()) {
      out_.map(pairs + 1);
    } else {
      out_.array(2 * pairs + flags.size());
    }
    text("identifier", field.identifier);
    text("attribute", field.name);
    text("type", name_of(field.type));
    if (field.type == FieldType::kTag) text("SEPARATOR", field.separator);
    if (field.type == FieldType::kText) label("WEIGHT").number(field.weight);
    if (field.type == FieldType::kVector) write_format(field.vector);
    if (out_.resp3()) label("flags").array(flags.size());
    for (const std::string_view flag : flags) label(flag);
  }

  void write_format(const VectorFormat& format) {
    text("algorithm", format.algorithm());
    text("data_type", format.is_double ? "FLOAT64" : "FLOAT32");
    label("dim").integer(format.dimensions);
    text("distance_metric", name_of(format.metric));
    if (!format.is_hnsw) return;
    label("M").integer(format.edges);
    label("ef_construction").integer(format.ef_construction);
  }

  void write_errors(std::int64_t failures, bool has_last) {
    const bool is_shown = has_last && failures > 0;
    label("indexing failures").integer(failures);
    text("last indexing error", is_shown ? text_in(figures_.get("error")) : "N/A");
    label("last indexing error key").bulk(is_shown ? text_in(figures_.get("key")) : "N/A");
  }

  void write_statistics(const Field& field) {
    const bool is_vector = field.type == FieldType::kVector;
    out_.map(is_vector ? 5 : 3);
    text("identifier", field.identifier);
    text("attribute", field.name);
    label("Index Errors").map(3);
    write_errors(count("failures of " + field.name), text_in(figures_.get("field")) == field.name);
    if (!is_vector) return;
    label("memory").integer(count("memory of " + field.name));
    integers({"marked_deleted"});
  }

  const Definition& definition_;
  const Row& figures_;
  resp::ReplyWriter& out_;
};

}  // namespace

Description::Description(Words words, Budget& budget) : budget_(budget) {
  if (words.size() > 1) refuse_unsupported("option", words[1]);
}

Part Description::run(const Corpus& corpus, const Scope& scope, const Paging& /*paging*/,
                      bool /*is_alone*/) const {
  const std::vector<Field>& fields = corpus.definition().fields;
  budget_.spend((10 + fields.size()) * 5 * price::kLookup);
  const Corpus::Census census = corpus.census(scope, budget_);
  Part part;
  part.words = words_of(corpus.definition());
  Row& row = part.rows.emplace_back();
  const auto add = [&](std::string_view name, std::uint64_t count) {
    if (count > 0) add_figure(row, name, static_cast<double>(count));
  };
  const auto add_memory = [&](std::string_view name, std::uint64_t bytes) {
    add_figure(row, name, static_cast<double>(bytes) / kMegabyte);
    add_figure(row, "total_index_memory_sz_mb", static_cast<double>(bytes) / kMegabyte);
  };
  add("num_docs", census.indexed);
  add("max_doc_id", census.indexed);
  add_memory("doc_table_size_mb", corpus.table_bytes());
  for (std::size_t i = 0; i < fields.size(); ++i) {
    const FieldIndex& field = corpus.field(i);
    const bool is_vector = fields[i].type == FieldType::kVector;
    add("num_terms", field.terms());
    add("num_records", field.postings().size());
    add("hash_indexing_failures", census.failed[i]);
    add("failures of " + fields[i].name, census.failed[i]);
    add_memory(is_vector ? "vector_index_sz_mb" : "inverted_sz_mb", field.bytes());
    if (is_vector) add("memory of " + fields[i].name, field.bytes());
  }
  if (const Failures& failures = corpus.failures(); failures.count > 0) {
    row.set("error", failures.last_error);
    row.set("key", failures.last_key);
    row.set("field", fields[failures.last_field].name);
  }
  return part;
}

void Description::merge(Part& parts, std::uint64_t /*margin*/) {
  Row sums;
  for (const Row& row : parts.rows) {
    for (const auto& [name, value] : row.properties) {
      if (const auto* amount = std::get_if<double>(&value)) {
        add_figure(sums, name, *amount);
      } else {
        sums.set(name, value);
      }
    }
  }
  parts.rows.assign(1, sums);
}

void Description::add_cursors(const Part& cursors, Part& result) {
  constexpr double kCapacityInRedis = 128;
  if (result.words.empty()) refuse(kBadPart);
  Row& figures = result.rows[0];
  figures.set("global_idle", static_cast<double>(cursors.total));
  figures.set("global_total", static_cast<double>(cursors.total));
  figures.set("index_capacity", kCapacityInRedis);
  const auto own = std::ranges::find(cursors.rows, result.words[0], &Row::key);
  if (own != cursors.rows.end()) figures.set("index_total", own->score);
}

void Description::write(const Part& result, resp::ReplyWriter& out) {
  const auto definition =
      parse_definition(std::vector<std::string_view>(result.words.begin(), result.words.end()));
  if (!definition) refuse(kBadPart);
  DescriptionWriter(*definition, result.rows[0], out).write();
}

TagValues::TagValues(Words words, Budget& budget) : budget_(budget) {
  if (words.size() != 2) refuse("ERR wrong number of arguments for 'FT.TAGVALS' command");
  field_ = words[1];
}

Part TagValues::run(const Corpus& corpus, const Scope& scope, const Paging& /*paging*/,
                    bool /*is_alone*/) const {
  const auto field = corpus.definition().find(field_);
  if (!field) refuse("No such field");
  if (corpus.definition().fields[*field].type != FieldType::kTag) refuse("Not a tag field");
  const Postings& postings = corpus.field(*field).postings();
  Part part;
  postings.visit_terms({0, postings.size()}, [&](std::string_view term, Postings::Range range) {
    budget_.spend(price::kLookup + term.size());
    postings.visit(range, [&](const Posting& posting) {
      budget_.spend(price::kStep);
      if (!corpus.is_visible(posting.id, scope)) return true;
      budget_.hold(sizeof(Row) + term.size());
      part.rows.emplace_back().key = text_of_term(term);
      return false;
    });
  });
  return part;
}

void TagValues::merge(Part& parts, std::uint64_t /*margin*/) {
  std::ranges::sort(parts.rows, {}, &Row::key);
  parts.rows.erase(std::ranges::unique(parts.rows, {}, &Row::key).begin(), parts.rows.end());
}

void TagValues::write(const Part& result, resp::ReplyWriter& out) {
  out.set(result.rows.size());
  for (const Row& row : result.rows) out.bulk(row.key);
}

}  // namespace holdfast::search
