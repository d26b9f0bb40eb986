#include "tools/import/index_description.hpp"

#include <array>

namespace holdfast::tools::importing {
namespace {

// FT.INFO's name for an option of FT.CREATE, and the value that it may show without the option.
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
});

void add_counted_option(const char* option, const client::Fields& from, const std::string& field,
                        client::Words& words) {
  const auto found = from.fields.find(field);
  if (found == from.fields.end()) return;
  const auto& items = client::items_in(found->second);
  words.insert(words.end(), {option, std::to_string(items.size())});
  for (const resp::Value& item : items) words.push_back(client::text_in(item));
}

// An attribute begins with its identifier, name and type as pairs. Its options follow as FT.CREATE
// takes them, except for those of a vector.
void add_described_attribute(const resp::Value& attribute, client::Words& words) {
  constexpr std::size_t kHeadItems = 6;
  const client::Fields head = client::Fields::of_pairs(attribute);
  words.insert(words.end(),
               {head.text("identifier"), "AS", head.text("attribute"), head.text("type")});
  const auto& items = client::items_in(attribute);
  std::size_t at = kHeadItems;
  if (head.text("type") == "VECTOR") {
    client::Words options;
    for (at += 2; at + 1 < items.size(); at += 2) {
      const std::string name = client::text_in(items[at]);
      options.insert(options.end(),
                     {name == "data_type" ? "TYPE" : name, client::text_in(items[at + 1])});
    }
    words.insert(words.end(), {head.text("algorithm"), std::to_string(options.size())});
    words.insert(words.end(), options.begin(), options.end());
  }
  for (; at < items.size(); ++at) words.push_back(client::text_in(items[at]));
}

}  // namespace

client::Words creation_of_index(const std::string& name, const resp::Value& description) {
  client::Fields index = client::Fields::of_pairs(description);
  const client::Fields rule = client::Fields::of_pairs(index.fields["index_definition"]);
  client::Words words{"FT.CREATE", name};
  for (const auto& [field, option, usual] : kDescribedOptions) {
    const std::string value = rule.text(field);
    if (!value.empty() && value != usual) words.insert(words.end(), {option, value});
  }
  add_counted_option("PREFIX", rule, "prefixes", words);
  const std::string score = rule.text("default_score");
  words.insert(words.end(), {"SCORE", score.empty() ? "0" : score});
  add_counted_option("STOPWORDS", index, "stopwords_list", words);
  // Redis sets MAXTEXTFIELDS by itself for an index with many fields.
  for (const resp::Value& option : client::items_in(index.fields["index_options"])) {
    if (client::text_in(option) != "MAXTEXTFIELDS") words.push_back(client::text_in(option));
  }
  words.emplace_back("SCHEMA");
  for (const resp::Value& attribute : client::items_in(index.fields["attributes"]))
    add_described_attribute(attribute, words);
  return words;
}

}  // namespace holdfast::tools::importing
