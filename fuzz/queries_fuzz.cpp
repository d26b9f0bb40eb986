// Uses the lines of the input as the arguments of FT.SEARCH, FT.AGGREGATE and FT.CREATE. Each reply
// must be well-formed, a sharded index must count as many matches as a single one, and an index
// definition must survive a snapshot. The input also serves as a document's text, and as a shard's
// partial result.

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "search/sample_index.hpp"

namespace holdfast::search {
namespace {

void try_definition(Words words) {
  const auto definition = parse_definition(words);
  if (!definition) return;
  const std::vector<std::string> stored = words_of(*definition);
  CHECK(parse_definition(std::vector<std::string_view>(stored.begin(), stored.end())) ==
        definition);
}

void try_query(const SampleIndex& index, Words words) {
  const auto total_in = [](const std::string& reply) {
    return reply.substr(0, reply.find_first_of(" ]"));
  };
  const std::string alone = index.ask_whole(Verb::kSearch, words);
  const std::string merged = index.ask_shards(Verb::kSearch, words);
  CHECK(!alone.starts_with('[') || !merged.starts_with('[') || total_in(alone) == total_in(merged));
  index.ask_shards(Verb::kAggregate, words);
}

void try_part(const SampleIndex& index, std::string_view part) {
  const std::string_view words[] = {"i", "*"};
  index.reply_of([&](resp::ReplyWriter& out) {
    return merge({&part, 1}, Verb::kSearch, words, index.scope, out);
  });
}

void try_input(std::string_view text) {
  std::vector<std::string_view> words{"i"};
  for (std::string_view rest = text; !rest.empty();) {
    words.push_back(rest.substr(0, rest.find('\n')));
    rest.remove_prefix(std::min(words.back().size() + 1, rest.size()));
  }
  static SampleIndex index = trails();
  index.scope = {.work_max = 20'000'000, .bytes_max = 16 << 20};
  collection::Hash hash;
  for (const std::string_view field : {"note", "kind"}) hash.set(field, text.substr(0, 40));
  index.put("input", hash);
  try_definition(words);
  try_query(index, words);
  try_part(index, text);
  index.erase("input");
}

}  // namespace
}  // namespace holdfast::search

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  holdfast::search::try_input({reinterpret_cast<const char*>(data), size});
  return 0;
}
