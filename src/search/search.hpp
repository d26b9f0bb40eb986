#pragma once

#include <cstdint>
#include <expected>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/slot_set.hpp"
#include "resp/reply_writer.hpp"
#include "search/definition.hpp"
#include "search/index.hpp"

// The commands that read an index. A store with one shard calls answer(). With several, each shard
// calls answer_part(), and the client's node calls merge().

namespace holdfast::search {

enum class Verb : std::uint8_t { kSearch, kAggregate, kInfo, kTagValues };

struct Error {
  std::string text;               // the whole text of the reply
  bool is_too_much_work = false;  // a higher Scope::work_max may help
};

// A search may see and use only what is given here.
struct Scope {
  std::uint64_t now_ms = 0;  // keys and fields that expire at this time or before are absent
  const SlotSet* hidden = nullptr;
  std::uint64_t work_max = UINT64_MAX;   // nanoseconds, roughly
  std::uint64_t bytes_max = 512U << 20;  // of the results that are held at once
  std::uint64_t* work_done = nullptr;    // is increased, also after an error
};

// Writes the reply in the shape of the writer's protocol. After an error, nothing was written.
std::expected<void, Error> answer(const Index& index, Verb verb, Words words, const Scope& scope,
                                  resp::ReplyWriter& out);

// Returns one shard's part of the result.
std::expected<std::string, Error> answer_part(const Index& index, Verb verb, Words words,
                                              const Scope& scope);
// Does what answer() does, from the parts of all shards. Only the scope's limits are used.
std::expected<void, Error> merge(std::span<const std::string_view> parts, Verb verb, Words words,
                                 const Scope& scope, resp::ReplyWriter& out);

// Returns the keys of up to `count` documents that a search would find.
std::vector<std::string> some_keys(const Index& index, std::size_t count, const Scope& scope);

}  // namespace holdfast::search
