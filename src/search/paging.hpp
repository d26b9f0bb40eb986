#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "search/rows.hpp"

// A search first selects the rows of a result page, and only then loads their documents. With
// several shards or a cursor, these phases may be separate internal requests, sent by the node to
// which the client is connected. Each request carries the client's command, and a Paging that says
// which phase to run.

namespace holdfast::search {

struct Paging {
  enum class Kind : std::uint8_t {
    kWhole,       // one request does everything
    kLatePage,    // for a large LIMIT offset: searches, but loads documents only for `rows`
    kOpenCursor,  // returns all rows, with only the fields that the pipeline's steps use
    kCursorPage,  // loads the remaining fields of `rows`, which are one page of a cursor
  };

  Kind kind = Kind::kWhole;
  std::uint8_t round = 0;  // for kLatePage, how many requests were already sent for this page
  Part rows = {};

  std::string encode() const;
  static Paging decode(std::string_view bytes);  // may throw a Refusal; empty input gives kWhole
};

// Selects the result rows whose documents a shard must load.
class Loading {
 public:
  // `is_alone` says that the result will not be merged with those of other shards.
  Loading(const Paging& paging, bool is_alone);

  bool wants(std::string_view key) const { return !keys_ || keys_->contains(key); }

 private:
  // The keys to load, or nullopt for all keys. The views point into the constructor's `paging`.
  std::optional<std::set<std::string_view>> keys_;
};

// Returns the encoded Paging for a cursor's next page, and advances `offset`, which starts at zero.
// `rows` is the result of kOpenCursor. The cursor is exhausted when offset == rows.size().
std::string next_cursor_page(std::string_view rows, std::size_t& offset, std::uint64_t count);
std::string encode_cursor(const Part& result);

}  // namespace holdfast::search
