#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/time.hpp"
#include "kv/core/command.hpp"
#include "search/cursor_rows.hpp"

namespace holdfast::frontend {

// The cursors that FT.AGGREGATE has opened at this node. Clients of any node can read them, so all
// access goes through these internal requests, which CursorRequests sends:
//
//   |cursor peek ID OWNER COUNT     Replies with Cursor::command, the next page, and the rows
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
    std::string owner;                            // the database and the user
    std::pair<std::uint32_t, std::string> index;  // its database and its name
    std::string command;  // the FT.AGGREGATE that opened the cursor, encoded as in the log
    search::CursorRows rows;
    std::uint64_t count = 0;
    Duration idle_max = {};
    std::size_t next = 0;  // the first row of the next page
    Instant deadline = {};

    std::size_t bytes() const;  // without the shared dictionaries
  };

  bool has(std::uint64_t id) const { return by_id_.contains(id); }
  // Returns false if the total size of all cursors would exceed `bytes_max`. REQUIRES: !has(id).
  bool open(Instant now, std::uint64_t id, Cursor cursor, std::size_t bytes_max);
  kv::Reply answer(Instant now, kv::Args request);
  void close(std::uint64_t id);  // does nothing if there is no such cursor

  // The dictionaries that a new cursor may share.
  search::Dictionaries dictionaries() const;
  // Counts the cursors for an FT.INFO in `database`; see search::Description::add_cursors().
  search::Part census(std::uint32_t database) const;

  void close_idle(Instant now);
  Instant next_deadline() const {
    return deadlines_.empty() ? Instant::max() : deadlines_.begin()->first;
  }

 private:
  struct Shared {
    search::Dictionaries::value_type dictionary;
    std::size_t users = 0;
  };

  void renew(Instant now, std::uint64_t id, Cursor& cursor, Duration time);

  std::map<std::uint64_t, Cursor> by_id_;
  std::set<std::pair<Instant, std::uint64_t>> deadlines_;
  std::vector<Shared> shared_;  // the oldest first
  std::map<decltype(Cursor::index), std::uint64_t> counts_;
  std::size_t bytes_ = 0;
};

}  // namespace holdfast::frontend
