#include "tools/import/filter_defaults.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "kv/core/floats.hpp"

namespace holdfast::tools::importing {
namespace {

struct FilterSetting {
  const char* name;
  const char* argument;  // the setting's name as a module argument
  const char* option;
  double usual;
};
constexpr auto kFilterSettings = std::to_array<FilterSetting>({
    {"bf-initial-size", "initial_size", "CAPACITY", 100},
    {"bf-error-rate", "error_rate", "ERROR", 0.01},
    {"bf-expansion-factor", "", "EXPANSION", 2},
});

std::optional<std::string> argument_of_bloom(const resp::Value& modules, std::string_view name) {
  for (Fields& module : Fields::of_rows(modules)) {
    const auto& words = items_in(module.fields["args"]);
    for (std::size_t at = 0; module.text("name") == "bf" && at + 1 < words.size(); at += 2) {
      if (kv::same_word(text_in(words[at]), name)) return text_in(words[at + 1]);
    }
  }
  return std::nullopt;
}

}  // namespace

FilterDefaults::FilterDefaults(Link& server) {
  const resp::Value modules = server.call({"MODULE", "LIST"});
  for (const auto& [name, argument, option, usual] : kFilterSettings) {
    auto value = setting_of(server, name);
    if (!value) value = argument_of_bloom(modules, argument);
    if (!value || kv::parse_double(*value).value_or(usual) == usual) continue;
    options_.insert(options_.end(), {option, *value});
    descriptions_.push_back(
        fmt::format("{} is {} at the source, and always {} in the cluster. After the switch-over, "
                    "create Bloom filters with the option {} of BF.INSERT",
                    name, in_quotes(*value), usual, option));
  }
}

// RedisBloom replicates a BF.ADD even if a full filter has rejected the item. Replayed unchanged,
// that command would fail again and stop the import. So BF.ADD is always rewritten to BF.MADD or
// BF.INSERT, which do not fail on a full filter.
std::vector<std::string_view> FilterDefaults::spelled_out(Args args) const {
  std::vector<std::string_view> words(args.begin(), args.end());
  const auto is = [&](std::string_view name) {
    return args.size() > 2 && kv::same_word(args[0], name);
  };
  const bool adds = is("bf.add") || is("bf.madd");
  if (adds) words[0] = options_.empty() ? "BF.MADD" : "BF.INSERT";
  if (options_.empty()) return words;
  if (adds) words.insert(words.begin() + 2, "ITEMS");
  if (adds || is("bf.insert")) words.insert(words.begin() + 2, options_.begin(), options_.end());
  if (is("bf.reserve") && args.size() == 4 && options_.end()[-2] == "EXPANSION")
    words.insert(words.end(), options_.end() - 2, options_.end());
  return words;
}

}  // namespace holdfast::tools::importing
