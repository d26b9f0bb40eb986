#include "tools/import/index_description.hpp"

#include <absl/strings/ascii.h>

#include <algorithm>
#include <array>

#include "search/text.hpp"

namespace holdfast::tools::importing {
namespace {

// A field of FT.INFO, the matching option of FT.CREATE, and the default that FT.INFO may show.
struct DescribedOption {
  const char* field;
  const char* option;
  const char* usual;
};
constexpr auto kDescribedOptions = std::to_array<DescribedOption>({
    {"key_type", "ON", ""},
    {"filter", "FILTER", ""},
    {"default_language", "LANGUAGE", "english"},
    {"language_field", "LANGUAGE_FIELD", "__language"},
    {"score_field", "SCORE_FIELD", "__score"},
    {"payload_field", "PAYLOAD_FIELD", "__payload"},
    {"indexes_all", "INDEXALL", "false"},
    // The remaining fields are specific to valkey-search.
    {"language", "LANGUAGE", "english"},
    {"punctuation", "PUNCTUATION", R"(,.<>{}[]"':;!@#$%^&*()-+=~/\|?)"},
    {"min_stem_size", "MINSTEMSIZE", "4"},
});

void add_counted_option(const char* option, const client::Fields& from, const std::string& field,
                        client::Words& words) {
  const auto found = from.fields.find(field);
  if (found == from.fields.end()) return;
  const auto& items = client::items_in(found->second);
  words.insert(words.end(), {option, std::to_string(items.size())});
  for (const resp::Value& item : items) words.push_back(client::text_in(item));
}

// Detects the default stop words, which valkey-search lists even for an index without STOPWORDS.
bool are_usual_stop_words(const resp::Value& list) {
  constexpr std::size_t kUsualCount = 33;
  const search::Tokenizer usual{search::Definition()};
  const auto is_usual = [&](const resp::Value& word) {
    return usual.is_stop_word(client::text_in(word));
  };
  const auto& words = client::items_in(list);
  return words.size() == kUsualCount && std::ranges::all_of(words, is_usual);
}

struct DescribedAttribute {
  client::Fields head;   // the identifier, the name, the type and the algorithm
  client::Words values;  // alternating option names and values
  client::Words flags;
};

// Parses one attribute (indexed field) from FT.INFO. An attribute is a list of name-value pairs.
// RediSearch mixes in flags that have no value. valkey-search gives each flag the value 0 or 1,
// adds statistics, and nests a vector's options.
void read_described_attribute(const resp::Value& reply, DescribedAttribute& attribute) {
  const auto& items = client::items_in(reply);
  for (std::size_t at = 0; at < items.size(); ++at) {
    std::string name = client::text_in(items[at]);
    const std::string value = at + 1 < items.size() ? client::text_in(items[at + 1]) : "";
    const auto is_any = [&](std::initializer_list<std::string_view> names) {
      return std::ranges::find(names, name) != names.end();
    };
    const bool is_upper = std::ranges::none_of(name, absl::ascii_islower);
    if (at + 1 == items.size() || (is_upper && !is_any({"WEIGHT", "SEPARATOR", "M"}))) {
      std::erase(name, '_');
      if (value != "0") attribute.flags.push_back(name);
      if (value == "0" || value == "1") ++at;
    } else if (!client::items_in(items[++at]).empty()) {
      read_described_attribute(items[at], attribute);
    } else if (is_any({"identifier", "attribute", "type", "algorithm", "name"})) {
      attribute.head.fields[name == "name" ? "algorithm" : name] = items[at];
    } else if (!is_any({"size", "capacity", "user_indexed_memory"})) {
      if (name == "data_type") name = "TYPE";
      attribute.values.insert(attribute.values.end(), {name == "dimensions" ? "DIM" : name, value});
    }
  }
}

void add_unshown_options(const search::Field& known, bool has_flags,
                         DescribedAttribute& attribute) {
  if (has_flags && known.is_case_sensitive) attribute.flags.emplace_back("CASESENSITIVE");
  if (has_flags && known.is_unnormalized) attribute.flags.emplace_back("UNF");
  const search::VectorFormat& format = known.vector;
  if (attribute.head.text("type") != "VECTOR" || !attribute.values.empty() ||
      format.dimensions == 0)
    return;
  attribute.head.fields["algorithm"] = {resp::Value::Bulk{format.is_hnsw ? "HNSW" : "FLAT"}};
  attribute.values = {"TYPE",
                      format.is_double ? "FLOAT64" : "FLOAT32",
                      "DIM",
                      std::to_string(format.dimensions),
                      "DISTANCE_METRIC",
                      std::string(search::name_of(format.metric)),
                      "M",
                      std::to_string(format.edges),
                      "EF_CONSTRUCTION",
                      std::to_string(format.ef_construction)};
}

void add_attribute_words(const DescribedAttribute& attribute, client::Words& words) {
  const auto& [head, values, flags] = attribute;
  words.insert(words.end(),
               {head.text("identifier"), "AS", head.text("attribute"), head.text("type")});
  if (head.text("type") == "VECTOR") {
    words.push_back(values.empty() ? "that FT.INFO does not show" : head.text("algorithm"));
    words.push_back(std::to_string(values.size()));
  }
  words.insert(words.end(), values.begin(), values.end());
  words.insert(words.end(), flags.begin(), flags.end());
}

}  // namespace

client::Words creation_of_index(const std::string& name, const resp::Value& description,
                                const UnshownOptions& unshown) {
  client::Fields index = client::Fields::of_pairs(description);
  index.fields.merge(client::Fields::of_pairs(index.fields["index_definition"]).fields);
  client::Words words{"FT.CREATE", name};
  for (const auto& [field, option, usual] : kDescribedOptions) {
    const std::string value = index.text(field);
    if (!value.empty() && value != usual) words.insert(words.end(), {option, value});
  }
  add_counted_option("PREFIX", index, "prefixes", words);
  const std::string score = index.text("default_score");
  words.insert(words.end(), {"SCORE", score.empty() ? "0" : score});
  add_counted_option("STOPWORDS", index, "stopwords_list", words);
  if (index.fields.contains("stop_words") && !are_usual_stop_words(index.fields["stop_words"]))
    add_counted_option("STOPWORDS", index, "stop_words", words);
  if (index.text("with_offsets") == "0") words.emplace_back("NOOFFSETS");
  for (const resp::Value& option : client::items_in(index.fields["index_options"]))
    words.push_back(client::text_in(option));
  words.emplace_back("SCHEMA");
  for (const resp::Value& reply : client::items_in(index.fields["attributes"])) {
    DescribedAttribute attribute;
    read_described_attribute(reply, attribute);
    const auto known =
        unshown.find ? unshown.find(name, attribute.head.text("attribute")) : std::nullopt;
    if (known) add_unshown_options(*known, unshown.has_flags, attribute);
    add_attribute_words(attribute, words);
  }
  return words;
}

}  // namespace holdfast::tools::importing
