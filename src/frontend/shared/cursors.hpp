#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "base/time.hpp"
#include "kv/core/command.hpp"

namespace holdfast::frontend {

// The cursors that FT.AGGREGATE has opened at this node. Clients of any node can read them, so all
// access goes through these internal requests, which CursorRequests sends:
//
//   |cursor peek ID OWNER COUNT     Replies with Cursor::command, the next page, and the offsets
//                                   FROM and TO at which that page begins and ends.
//   |cursor pass ID OWNER FROM TO   Moves past that page. Replies 1 if more rows follow, else 0.
//   |cursor close ID OWNER          Replies with OK.
//
// The reply is null if there is no such cursor. A page counts as read only after `pass`, so an
// error before that loses no rows.
class Cursors {
 public:
  static constexpr std::string_view kRequest = "|cursor";

  struct Cursor {
    std::string owner;    // the database and the user
    std::string command;  // the FT.AGGREGATE that opened the cursor, encoded as in the log
    kv::Reply rows;       // all rows of the result, encoded in one bulk string
    std::uint64_t count = 0;
    Duration idle_max = {};
    std::size_t offset = 0;  // where the next page begins in `rows`, in bytes
    Instant deadline = {};

    std::string_view row_bytes() const;
    std::size_t bytes() const;
  };

  bool has(std::uint64_t id) const { return by_id_.contains(id); }
  // Returns false if the total size of all cursors would exceed `bytes_max`. REQUIRES: !has(id).
  bool open(Instant now, std::uint64_t id, Cursor cursor, std::size_t bytes_max);
  kv::Reply answer(Instant now, kv::Args request);

  void close_idle(Instant now);
  Instant next_deadline() const {
    return deadlines_.empty() ? Instant::max() : deadlines_.begin()->first;
  }

 private:
  void renew(Instant now, std::uint64_t id, Cursor& cursor, Duration time);
  void close(std::uint64_t id);

  std::map<std::uint64_t, Cursor> by_id_;
  std::set<std::pair<Instant, std::uint64_t>> deadlines_;
  std::size_t bytes_ = 0;
};

}  // namespace holdfast::frontend
