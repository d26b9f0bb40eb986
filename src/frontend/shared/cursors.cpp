#include "frontend/shared/cursors.hpp"

#include <algorithm>
#include <ranges>

#include "base/integer.hpp"

namespace holdfast::frontend {
namespace {

// While a page is being loaded, its cursor stays open for at least this long, even if the cursor's
// idle timeout is shorter.
constexpr Duration kPageTimeMax = std::chrono::minutes(1);

// Only large dictionaries are shared, because each new cursor examines all shared ones.
bool is_shareable(const search::Dictionaries::value_type& dictionary) {
  constexpr std::size_t kSharedBytesMin = 16 << 10;
  return dictionary->bytes() >= kSharedBytesMin;
}

}  // namespace

std::size_t Cursors::Cursor::bytes() const {
  constexpr std::size_t kOwnBytes = 512;
  std::size_t sum = kOwnBytes + owner.size() + index.second.size() + command.size() + rows.bytes();
  for (const auto& dictionary : rows.dictionaries()) {
    if (!is_shareable(dictionary)) sum += dictionary->bytes();
  }
  return sum;
}

bool Cursors::open(Instant now, std::uint64_t id, Cursor cursor, std::size_t bytes_max) {
  bytes_ += cursor.bytes();
  ++counts_[cursor.index];
  for (const auto& dictionary : cursor.rows.dictionaries() | std::views::filter(is_shareable)) {
    auto shared = std::ranges::find(shared_, dictionary, &Shared::dictionary);
    if (shared == shared_.end()) shared = shared_.insert(shared, {dictionary});
    if (shared->users++ == 0) bytes_ += dictionary->bytes();
  }
  renew(now, id, by_id_.emplace(id, std::move(cursor)).first->second, kPageTimeMax);
  if (bytes_ > bytes_max) close(id);
  return has(id);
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
    std::size_t end = cursor.next;
    std::string page = cursor.rows.next_page(end, cursor.count);
    return kv::Reply::array({kv::Reply::bulk_of(cursor.command), kv::Reply::bulk(std::move(page)),
                             kv::Reply::bulk(std::to_string(cursor.next)),
                             kv::Reply::bulk(std::to_string(end))});
  }
  if (request[1] == "close") {
    close(id);
    return kv::Reply::ok();
  }
  // The request is `pass`, which advances the cursor past a page that `peek` has returned. Reject
  // it if another client has advanced the cursor in between.
  if (number(4) != cursor.next) return kv::Reply::null();
  cursor.next = number(5);
  const bool has_more = cursor.next < cursor.rows.size();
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
  if (!closed) return;
  const Cursor& cursor = closed.mapped();
  deadlines_.erase({cursor.deadline, id});
  bytes_ -= cursor.bytes();
  if (--counts_[cursor.index] == 0) counts_.erase(cursor.index);
  for (const auto& dictionary : cursor.rows.dictionaries() | std::views::filter(is_shareable)) {
    const auto shared = std::ranges::find(shared_, dictionary, &Shared::dictionary);
    if (--shared->users > 0) continue;
    bytes_ -= dictionary->bytes();
    shared_.erase(shared);
  }
}

search::Dictionaries Cursors::dictionaries() const {
  return shared_ | std::views::transform(&Shared::dictionary) |
         std::ranges::to<search::Dictionaries>();
}

search::Part Cursors::census(std::uint32_t database) const {
  search::Part part;
  part.total = by_id_.size();
  for (const auto& [index, count] : counts_) {
    if (index.first != database) continue;
    search::Row& row = part.rows.emplace_back();
    row.key = index.second;
    row.score = static_cast<double>(count);
  }
  return part;
}

}  // namespace holdfast::frontend
