#include "search/definition.hpp"

#include <algorithm>
#include <array>
#include <cmath>
#include <iterator>
#include <utility>

#include "base/double_text.hpp"
#include "search/arguments.hpp"
#include "search/source.hpp"
#include "search/text.hpp"

namespace holdfast::search {
namespace {

constexpr std::size_t kFieldsMax = 1024;
constexpr std::size_t kListedMax = 1024;  // the maximum number of prefixes, and of stop words
constexpr std::size_t kDefinitionBytesMax = 256 << 10;
constexpr std::uint32_t kDimensionsMax = 32768;

constexpr std::array<std::string_view, 2> kKeyTypeNames{"HASH", "JSON"};
constexpr std::array<std::string_view, 5> kFieldTypeNames{"TAG", "NUMERIC", "GEO", "TEXT",
                                                          "VECTOR"};
constexpr std::array<std::string_view, 3> kMetricNames{"COSINE", "IP", "L2"};
constexpr std::array<std::string_view, 2> kAlgorithmNames{"FLAT", "HNSW"};
constexpr std::string_view kVamana = "SVS-VAMANA";
constexpr std::array<std::string_view, 6> kVamanaOptions{
    "COMPRESSION",        "GRAPH_MAX_DEGREE",   "CONSTRUCTION_WINDOW_SIZE",
    "SEARCH_WINDOW_SIZE", "TRAINING_THRESHOLD", "REDUCE"};
// These options save memory in Redis, and have no effect here. FT.INFO lists them in this order.
constexpr std::array<std::string_view, 5> kSavings{"NOFREQS", "NOFIELDS", "NOOFFSETS", "NOHL",
                                                   "MAXTEXTFIELDS"};
constexpr std::array<std::string_view, 2> kElementNames{"FLOAT32", "FLOAT64"};

constexpr unsigned bit_of(FieldType type) {
  return 1U << std::to_underlying(type);
}

struct FieldFlag {
  std::string_view name;
  bool Field::*member;
  unsigned types;
};

// FT.INFO lists the flags in this order.
constexpr std::array<FieldFlag, 8> kFieldFlags{{
    {"CASESENSITIVE", &Field::is_case_sensitive, bit_of(FieldType::kTag)},
    {"SORTABLE", &Field::is_sortable, ~bit_of(FieldType::kVector)},
    {"UNF", &Field::is_unnormalized, ~bit_of(FieldType::kVector)},
    {"NOSTEM", &Field::is_unstemmed, bit_of(FieldType::kText)},
    {"NOINDEX", &Field::is_unindexed, ~bit_of(FieldType::kVector)},
    {"WITHSUFFIXTRIE", &Field::has_suffix_trie, bit_of(FieldType::kTag) | bit_of(FieldType::kText)},
    {"INDEXEMPTY", &Field::indexes_empty, bit_of(FieldType::kTag) | bit_of(FieldType::kText)},
    {"INDEXMISSING", &Field::indexes_missing, ~0U},
}};

template <class Choice>
Choice take_choice(Arguments& in, std::string_view what, Words names) {
  for (std::size_t i = 0; i < names.size(); ++i) {
    if (in.take(names[i])) return static_cast<Choice>(i);
  }
  refuse_unsupported(what, in.word(what));
}

VectorFormat take_vector_format(Arguments& outer, Syntax syntax) {
  VectorFormat format;
  format.is_vamana = syntax == Syntax::kWithTuning && outer.take(kVamana);
  format.is_hnsw =
      !format.is_vamana && take_choice<bool>(outer, "vector algorithm", kAlgorithmNames);
  bool has_type = false;
  bool has_metric = false;
  for (Arguments in(outer.list("VECTOR")); !in.empty();) {
    const std::string_view name = in.word("VECTOR");
    const auto is = [&](std::string_view keyword) { return is_keyword(name, keyword); };
    if (is("TYPE")) {
      format.is_double = take_choice<bool>(in, "vector type", kElementNames);
      has_type = true;
    } else if (is("DISTANCE_METRIC")) {
      format.metric = take_choice<Metric>(in, "distance metric", kMetricNames);
      has_metric = true;
    } else if (is("DIM")) {
      format.dimensions = static_cast<std::uint32_t>(in.count(name, 1, kDimensionsMax));
    } else if (is("M") || is("EF_CONSTRUCTION")) {
      const auto value = static_cast<std::uint32_t>(in.count(name, 0, UINT32_MAX));
      if (format.is_hnsw) (is("M") ? format.edges : format.ef_construction) = value;
    } else if (is("EF_RUNTIME") || is("EPSILON") || is("INITIAL_CAP") || is("BLOCK_SIZE")) {
      in.number(name, 0, HUGE_VAL);
    } else if (format.is_vamana && std::ranges::any_of(kVamanaOptions, is)) {
      in.word(name);
    } else {
      refuse_unsupported("vector option", name);
    }
  }
  if (!has_type || !has_metric || format.dimensions == 0)
    refuse("Missing mandatory parameter: a vector field needs TYPE, DIM and DISTANCE_METRIC");
  return format;
}

// Whether `words` starts with the next field of the schema, rather than with an option of the
// current field. This needs lookahead: in `title TEXT weight NUMERIC`, "weight" is a field's name
// and not the option WEIGHT.
bool begins_field(Words words) {
  const auto is_type = [&](std::size_t at) {
    return at < words.size() && std::ranges::any_of(kFieldTypeNames, [&](std::string_view type) {
             return is_keyword(words[at], type);
           });
  };
  return is_type(1) || (words.size() > 1 && is_keyword(words[1], "AS"));
}

bool take_field_option(Arguments& in, Field& field, Syntax syntax) {
  if (in.rest().size() > 1 && is_keyword(in.rest()[1], "AS")) return false;
  for (const std::string_view option : {"NOINDEX", "WITHSUFFIXTRIE"}) {
    if (syntax == Syntax::kWithoutTuning && in.take(option))
      refuse_unsupported("field option", option);
  }
  for (const FieldFlag& flag : kFieldFlags) {
    if ((flag.types & bit_of(field.type)) == 0 || !in.take(flag.name)) continue;
    field.*flag.member = true;
    return true;
  }
  if (begins_field(in.rest())) return false;
  if (in.take("PHONETIC")) refuse_unsupported("field option", "PHONETIC");
  if (field.type == FieldType::kText && in.take("WEIGHT")) {
    field.weight = in.number("WEIGHT", 0, 1e9);
    return true;
  }
  if (field.type != FieldType::kTag || !in.take("SEPARATOR")) return false;
  field.separator = in.word("SEPARATOR");
  if (field.separator.size() > 1)
    refuse("Tag separator must be a single character. Got `", field.separator, "`");
  return true;
}

Field take_field(Arguments& in, KeyType on, Syntax syntax) {
  Field field;
  field.identifier = in.word("SCHEMA");
  if (is_keyword(field.identifier, "AS")) refuse("A field can't be named `", field.identifier, "`");
  field.name = in.take("AS") ? in.word("AS") : std::string_view(field.identifier);
  if (in.empty()) refuse("Field `", field.name, "` does not have a type");
  if (!Selector(on, field.identifier).is_valid())
    refuse("Invalid JSONPath `", field.identifier, "`");
  field.type = take_choice<FieldType>(in, "field type", kFieldTypeNames);
  if (field.type == FieldType::kVector) field.vector = take_vector_format(in, syntax);
  while (take_field_option(in, field, syntax)) {
  }
  if (field.type == FieldType::kTag && on == KeyType::kHash && field.separator.empty())
    field.separator.push_back(',');
  if (field.type == FieldType::kNumeric || field.is_case_sensitive || on == KeyType::kJson)
    field.is_unnormalized = field.is_sortable;
  return field;
}

template <class Texts>
void check_definition_size(const Texts& words) {
  std::size_t bytes = 0;
  for (const auto& word : words) bytes += word.size() + 1;
  if (bytes > kDefinitionBytesMax) refuse("The definition of an index is limited to 256 KiB");
}

void take_fields(Arguments& in, Definition& definition, IfFieldExists if_exists, Syntax syntax) {
  if (in.empty()) refuse("Fields arguments are missing");
  while (!in.empty()) {
    Field field = take_field(in, definition.on, syntax);
    if (!definition.find(field.name)) {
      definition.fields.push_back(std::move(field));
    } else if (if_exists == IfFieldExists::kRefuse) {
      refuse("Duplicate field in schema - ", field.name);
    }
    if (definition.fields.size() > kFieldsMax) refuse("Schema is limited to 1024 fields");
  }
  // Snapshots store the definition as words_of() returns it, which may be longer than the user's
  // command. That form must also fit the size limit, or it could not be parsed again.
  check_definition_size(words_of(definition));
}

std::vector<std::string> take_texts(Arguments& in, std::string_view what) {
  const Words words = in.list(what);
  if (words.size() > kListedMax) refuse("Bad arguments for ", what, ": at most 1024 are allowed");
  return {words.begin(), words.end()};
}

bool take_tuning(Arguments& in, Definition& definition) {
  if (in.take("LANGUAGE")) {
    definition.language = take_language(in);
    return true;
  }
  if (in.take("INDEXALL")) {
    if (!in.take("ENABLE") && !in.take("DISABLE")) refuse("INDEXALL needs ENABLE or DISABLE");
    return true;
  }
  const auto* taken = std::ranges::find_if(kSavings, [&](auto name) { return in.take(name); });
  if (taken == kSavings.end()) return false;
  const std::vector<std::string_view> earlier = std::exchange(definition.savings, {});
  std::ranges::copy_if(kSavings, std::back_inserter(definition.savings), [&](auto name) {
    return name == *taken || std::ranges::count(earlier, name) > 0;
  });
  return true;
}

void take_index_option(Arguments& in, Definition& definition) {
  if (in.empty()) refuse("No schema found");
  if (in.take("ON")) {
    definition.on = take_choice<KeyType>(in, "key type", kKeyTypeNames);
  } else if (in.take("PREFIX")) {
    definition.prefixes = take_texts(in, "PREFIX");
  } else if (in.take("SCORE")) {
    definition.score = in.number("SCORE", 0, 1);
  } else if (in.take("STOPWORDS")) {
    definition.stop_words = take_texts(in, "STOPWORDS");
  } else if (in.take("LANGUAGE")) {
    if (!in.take("ENGLISH")) refuse_unsupported("LANGUAGE", in.word("LANGUAGE"));
  } else {
    refuse_unsupported("option", in.word("FT.CREATE"));
  }
}

void add_field_words(const Field& field, std::vector<std::string>& words) {
  const auto add = [&](std::initializer_list<std::string_view> more) {
    for (const std::string_view word : more) words.emplace_back(word);
  };
  add({field.identifier, "AS", field.name, name_of(field.type)});
  if (field.type == FieldType::kTag && !field.separator.empty())
    add({"SEPARATOR", field.separator});
  if (field.type == FieldType::kText) add({"WEIGHT", DoubleText(field.weight).view()});
  if (field.type == FieldType::kVector) {
    const VectorFormat& format = field.vector;
    add({format.algorithm(), format.is_hnsw ? "10" : "6", "TYPE", kElementNames[format.is_double],
         "DIM", std::to_string(format.dimensions), "DISTANCE_METRIC", name_of(format.metric)});
    if (format.is_hnsw)
      add({"M", std::to_string(format.edges), "EF_CONSTRUCTION",
           std::to_string(format.ef_construction)});
  }
  // Put SORTABLE, UNF and NOINDEX last, because Redis expects the type-specific options first.
  std::vector<std::string_view> flags = field.flags();
  std::ranges::stable_partition(flags, [](std::string_view flag) {
    return flag != "SORTABLE" && flag != "UNF" && flag != "NOINDEX";
  });
  for (const std::string_view flag : flags) add({flag});
}

}  // namespace

std::string_view name_of(KeyType type) {
  return kKeyTypeNames[std::to_underlying(type)];
}

std::string_view name_of(FieldType type) {
  return kFieldTypeNames[std::to_underlying(type)];
}

std::string_view name_of(Metric metric) {
  return kMetricNames[std::to_underlying(metric)];
}

std::string_view VectorFormat::algorithm() const {
  return is_vamana ? kVamana : kAlgorithmNames[is_hnsw];
}

std::vector<std::string_view> Field::flags() const {
  std::vector<std::string_view> names;
  for (const FieldFlag& flag : kFieldFlags) {
    if (this->*flag.member) names.push_back(flag.name);
  }
  return names;
}

const char* Definition::english() {
  return find_language("english");
}

bool Definition::extends(const Definition& other) const {
  if (fields.size() <= other.fields.size()) return false;
  Definition shorter = *this;
  shorter.fields.resize(other.fields.size());
  return shorter == other;
}

bool Definition::covers(std::string_view key) const {
  return std::ranges::any_of(prefixes,
                             [&](const std::string& prefix) { return key.starts_with(prefix); });
}

std::optional<std::size_t> Definition::find(std::string_view field_name) const {
  for (std::size_t i = 0; i < fields.size(); ++i) {
    if (fields[i].name == field_name) return i;
  }
  return std::nullopt;
}

std::expected<Definition, std::string> parse_definition(Words words, Syntax syntax) try {
  check_definition_size(words);
  Arguments in(words);
  Definition definition;
  definition.name = in.word("FT.CREATE");
  while (!in.take("SCHEMA")) {
    if (syntax == Syntax::kWithoutTuning || !take_tuning(in, definition))
      take_index_option(in, definition);
  }
  if (definition.prefixes.empty()) definition.prefixes.emplace_back();
  take_fields(in, definition, IfFieldExists::kRefuse, syntax);
  return definition;
} catch (const Refusal& refusal) {
  return std::unexpected(refusal.what());
}

std::expected<Definition, std::string> altered(Definition definition, Words words,
                                               IfFieldExists if_exists, Syntax syntax) try {
  check_definition_size(words);
  Arguments in(words);
  in.word("FT.ALTER");
  if (!in.take("SCHEMA") || !in.take("ADD")) refuse_unsupported("option", in.word("FT.ALTER"));
  take_fields(in, definition, if_exists, syntax);
  return definition;
} catch (const Refusal& refusal) {
  return std::unexpected(refusal.what());
}

std::vector<std::string> words_of(const Definition& definition) {
  std::vector<std::string> words{definition.name, "ON", std::string(name_of(definition.on))};
  const auto add_list = [&](std::string_view option, const std::vector<std::string>& list) {
    words.emplace_back(option);
    words.push_back(std::to_string(list.size()));
    words.insert(words.end(), list.begin(), list.end());
  };
  add_list("PREFIX", definition.prefixes);
  words.emplace_back("SCORE");
  words.emplace_back(DoubleText(definition.score).view());
  if (definition.language != Definition::english())
    words.insert(words.end(), {"LANGUAGE", definition.language});
  words.insert(words.end(), definition.savings.begin(), definition.savings.end());
  if (definition.stop_words) add_list("STOPWORDS", *definition.stop_words);
  words.emplace_back("SCHEMA");
  for (const Field& field : definition.fields) add_field_words(field, words);
  return words;
}

}  // namespace holdfast::search
