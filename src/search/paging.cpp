#include "search/paging.hpp"

#include <algorithm>
#include <utility>

#include "search/arguments.hpp"

namespace holdfast::search {

std::string Paging::encode() const {
  return std::string{static_cast<char>(kind), static_cast<char>(round)} + search::encode(rows);
}

Paging Paging::decode(std::string_view bytes) {
  if (bytes.empty()) return {};
  Reader in(bytes);
  const auto kind = static_cast<Kind>(in.u8());
  const std::uint8_t round = in.u8();
  std::optional<Part> rows = in.ok() ? decode_part(bytes.substr(2)) : std::nullopt;
  if (!rows || kind > Kind::kCursorPage) refuse(kBadPart);
  return {kind, round, std::move(*rows)};
}

Loading::Loading(const Paging& paging, bool is_alone) {
  const bool is_partial = paging.kind == Paging::Kind::kLatePage && !is_alone;
  if (!is_partial && paging.kind != Paging::Kind::kOpenCursor) return;
  keys_.emplace();
  for (const Row& row : paging.rows.rows) keys_->insert(row.key);
}

// Serializes a cursor's whole result: the total, and then the rows. This layout lets
// next_cursor_page() read the total and one page without decoding the other rows.
std::string encode_cursor(const Part& result) {
  std::string bytes;
  Writer out(bytes);
  out.put(result.total);
  for (const Row& row : result.rows) row.encode(out);
  return bytes;
}

std::string next_cursor_page(std::string_view rows, std::size_t& offset, std::uint64_t count) {
  // The size of a page is limited, because decoding it blocks the node's event loop.
  constexpr std::size_t kPageBytesMax = 2 << 20;
  Paging page{.kind = Paging::Kind::kCursorPage};
  page.rows.total = Reader(rows).u64();
  const std::string_view rest = rows.substr(std::max(offset, sizeof(page.rows.total)));
  Reader in(rest);
  for (; count > 0 && in.ok() && !in.at_end() && rest.size() - in.remaining() < kPageBytesMax;
       --count)
    page.rows.rows.push_back(Row::decode(in));
  offset = rows.size() - (in.ok() ? in.remaining() : 0);
  return page.encode();
}

}  // namespace holdfast::search
