#include "frontend/shared/cursors.hpp"

#include <algorithm>

#include "base/integer.hpp"
#include "search/paging.hpp"

namespace holdfast::frontend {
namespace {

// While a page is being loaded, its cursor stays open for at least this long, even if the cursor's
// idle timeout is shorter.
constexpr Duration kPageTimeMax = std::chrono::minutes(1);

}  // namespace

std::string_view Cursors::Cursor::row_bytes() const {
  return std::get<kv::Reply::Bulk>(rows.value).bytes.view();
}

std::size_t Cursors::Cursor::bytes() const {
  constexpr std::size_t kOwnBytes = 512;
  return kOwnBytes + owner.size() + command.size() + row_bytes().size();
}

bool Cursors::open(Instant now, std::uint64_t id, Cursor cursor, std::size_t bytes_max) {
  if (bytes_ + cursor.bytes() > bytes_max) return false;
  bytes_ += cursor.bytes();
  renew(now, id, by_id_.emplace(id, std::move(cursor)).first->second, kPageTimeMax);
  return true;
}

kv::Reply Cursors::answer(Instant now, kv::Args request) {
  if (request.size() < 4) return kv::Reply::null();
  const auto number = [&](std::size_t at) {
    return at < request.size() ? parse_unsigned<std::uint64_t>(request[at]).value_or(0) : 0;
  };
  const std::uint64_t id = number(2);
  const auto found = by_id_.find(id);
  if (found == by_id_.end() || found->second.owner != request[3]) return kv::Reply::null();
  Cursor& cursor = found->second;
  renew(now, id, cursor,
        std::max(cursor.idle_max, request[1] == "peek" ? kPageTimeMax : Duration()));
  if (request[1] == "peek") {
    if (number(4) > 0) cursor.count = number(4);
    std::size_t end = cursor.offset;
    std::string page = search::next_cursor_page(cursor.row_bytes(), end, cursor.count);
    return kv::Reply::array({kv::Reply::bulk_of(cursor.command), kv::Reply::bulk(std::move(page)),
                             kv::Reply::bulk(std::to_string(cursor.offset)),
                             kv::Reply::bulk(std::to_string(end))});
  }
  if (request[1] == "close") {
    close(id);
    return kv::Reply::ok();
  }
  // The request is `pass`, which advances the cursor past a page that `peek` has returned. Reject
  // it if another client has advanced the cursor in between.
  if (number(4) != cursor.offset) return kv::Reply::null();
  cursor.offset = number(5);
  const bool has_more = cursor.offset < cursor.row_bytes().size();
  if (!has_more) close(id);
  return kv::Reply::integer(has_more ? 1 : 0);
}

void Cursors::close_idle(Instant now) {
  while (next_deadline() <= now) close(deadlines_.begin()->second);
}

void Cursors::renew(Instant now, std::uint64_t id, Cursor& cursor, Duration time) {
  deadlines_.erase({cursor.deadline, id});
  cursor.deadline = now + time;
  deadlines_.emplace(cursor.deadline, id);
}

void Cursors::close(std::uint64_t id) {
  const auto closed = by_id_.extract(id);
  deadlines_.erase({closed.mapped().deadline, id});
  bytes_ -= closed.mapped().bytes();
}

}  // namespace holdfast::frontend
