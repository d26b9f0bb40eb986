#include "search/paging.hpp"

#include <algorithm>
#include <utility>

#include "search/arguments.hpp"
#include "search/definition.hpp"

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

Paging::Kind Paging::kind_of(std::string_view bytes) {
  return bytes.empty() ? Kind::kWhole : static_cast<Kind>(bytes.front());
}

Loading::Loading(const Paging& paging, bool is_alone) {
  const bool is_partial = paging.kind == Paging::Kind::kLatePage && !is_alone;
  if (!is_partial && paging.kind != Paging::Kind::kOpenCursor) return;
  keys_.emplace();
  for (const Row& row : paging.rows.rows) keys_->insert(row.key);
}

std::vector<std::string> cursor_origin(const Definition& definition,
                                       std::optional<std::uint64_t> keys_replaced_at) {
  std::vector<std::string> words = words_of(definition);
  words.insert(words.begin(), keys_replaced_at ? std::to_string(*keys_replaced_at) : "");
  return words;
}

void check_cursor_origin(std::span<const std::string> opened, std::span<const std::string> now) {
  if (opened.empty()) return;
  // FT.ALTER appends to a definition. While it builds the index, a node may have either version.
  const auto [in_opened, in_now] =
      std::mismatch(opened.begin() + 1, opened.end(), now.begin() + 1, now.end());
  if (in_opened != opened.end() && in_now != now.end())
    refuse("ERR the index of the cursor was replaced; run the query again");
  if (!opened[0].empty() && !now[0].empty() && opened[0] != now[0])
    refuse("ERR the database of the cursor was replaced; run the query again");
}

}  // namespace holdfast::search
