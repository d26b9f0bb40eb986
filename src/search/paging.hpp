#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "search/rows.hpp"

// A search first selects the rows of a result page, and only then loads their documents. With
// several shards or a cursor, these phases may be separate internal requests, sent by the node to
// which the client is connected. Each request carries the client's command, and a Paging that says
// which phase to run.

namespace holdfast::search {

struct Definition;

struct Paging {
  enum class Kind : std::uint8_t {
    kWhole,       // one request does everything; for FT.INFO, `rows` counts the open cursors
    kLatePage,    // for a large LIMIT offset: searches, but loads documents only for `rows`
    kOpenCursor,  // returns all rows, with only the fields that the pipeline's steps use
    kCursorPage,  // loads the remaining fields of `rows`, which are one page of a cursor
  };

  static constexpr std::uint8_t kWantsOrigin = 1;

  Kind kind = Kind::kWhole;
  // For kLatePage, this is how many requests were already sent for this page. For kOpenCursor, it
  // is kWantsOrigin if the sender can read a result that has a cursor_origin().
  std::uint8_t round = 0;
  Part rows = {};

  std::string encode() const;
  static Paging decode(std::string_view bytes);  // may throw a Refusal; empty input gives kWhole
  static Kind kind_of(std::string_view bytes);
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

// Describes what a cursor's rows come from: first Scope::keys_replaced_at, which is empty for one
// of several shards, and then words_of(definition). It travels in Part::words, with the result of
// kOpenCursor and with each kCursorPage.
std::vector<std::string> cursor_origin(const Definition& definition,
                                       std::optional<std::uint64_t> keys_replaced_at);
// Throws a Refusal unless the rows of the origin `opened` can be loaded from the origin `now`.
// Their documents would otherwise seem to be deleted, and the cursor would end early without an
// error.
void check_cursor_origin(std::span<const std::string> opened, std::span<const std::string> now);

}  // namespace holdfast::search
