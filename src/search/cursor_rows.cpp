#include "search/cursor_rows.hpp"

#include <algorithm>
#include <bit>
#include <utility>

namespace holdfast::search {
namespace {

// An encoded cursor has this number, the cursor_origin(), the total, and then the rows.
constexpr std::uint64_t kOriginFollows = UINT64_MAX;

enum class CellKind : std::uint8_t { kNull, kNumber, kText, kList };

// Appends a property in a form that suits front coding: similar values begin with the same bytes.
void put_cell(const Property& property, std::string& bytes) {
  Writer out(bytes);
  const auto put_kind = [&](CellKind kind) { out.put(std::to_underlying(kind)); };
  out.put_bytes(property.name);
  if (const auto* number = std::get_if<double>(&property.value)) {
    put_kind(CellKind::kNumber);
    // The high bytes come first. The zeros at the end, of which integers have many, are left out.
    for (auto bits = std::bit_cast<std::uint64_t>(*number); bits != 0; bits <<= 8)
      out.put(static_cast<std::uint8_t>(bits >> 56));
  } else if (const auto* text = std::get_if<std::string>(&property.value)) {
    put_kind(CellKind::kText);
    out.put_raw(*text);
  } else if (const auto* list = std::get_if<List>(&property.value)) {
    put_kind(CellKind::kList);
    for (const std::string& item : *list) out.put_bytes(item);
  } else {
    put_kind(CellKind::kNull);
  }
}

Property property_in(std::string_view cell) {
  Reader in(cell);
  Property property{std::string(in.bytes()), {}};
  switch (static_cast<CellKind>(in.u8())) {
    case CellKind::kNull:
      break;
    case CellKind::kNumber: {
      std::uint64_t bits = 0;
      for (int shift = 56; !in.at_end(); shift -= 8) bits |= std::uint64_t{in.u8()} << shift;
      property.value = std::bit_cast<double>(bits);
      break;
    }
    case CellKind::kText:
      property.value = std::string(in.raw(in.remaining()));
      break;
    case CellKind::kList: {
      List& list = property.value.emplace<List>();
      while (!in.at_end()) list.emplace_back(in.bytes());
      break;
    }
  }
  return property;
}

// The cells of a column before they are packed. The cell of a row with fewer properties is empty.
struct LooseColumn {
  std::string bytes;
  std::vector<std::size_t> ends;

  std::vector<std::string_view> cells() const {
    std::vector<std::string_view> all;
    all.reserve(ends.size());
    for (std::size_t begin = 0; const std::size_t end : ends) {
      all.push_back(std::string_view(bytes).substr(begin, end - begin));
      begin = end;
    }
    return all;
  }
};

}  // namespace

std::string encode_cursor(const Part& result) {
  std::string bytes;
  Writer out(bytes);
  out.put(kOriginFollows);
  out.put(std::uint64_t{result.words.size()});
  for (const std::string& word : result.words) out.put_bytes(word);
  out.put(result.total);
  for (const Row& row : result.rows) row.encode(out);
  return bytes;
}

CursorRows::CursorRows(std::string_view encoded, const Dictionaries& known) {
  Reader in(encoded);
  in.u64();  // kOriginFollows
  for (std::uint64_t left = in.u64(); left > 0 && in.ok(); --left) origin_.emplace_back(in.bytes());
  total_ = in.u64();
  std::vector<LooseColumn> loose(1);
  for (; !in.at_end(); ++size_) {
    const Row row = Row::decode(in);
    while (loose.size() <= row.properties.size()) loose.emplace_back().ends.resize(size_);
    loose[0].bytes += row.key;
    for (std::size_t i = 0; i < row.properties.size(); ++i)
      put_cell(row.properties[i], loose[i + 1].bytes);
    for (LooseColumn& column : loose) column.ends.push_back(column.bytes.size());
  }
  for (const LooseColumn& column : loose) columns_.emplace_back(column.cells(), known);
}

std::string CursorRows::next_page(std::size_t& next, std::uint64_t count) const {
  // The size of a page is limited, because making it blocks the node's event loop.
  constexpr std::size_t kPageBytesMax = 4 << 20;
  Paging page{.kind = Paging::Kind::kCursorPage};
  page.rows.total = total_;
  page.rows.words = origin_;
  for (std::size_t bytes = 0; count > 0 && next < size_ && bytes < kPageBytesMax; --count, ++next) {
    Row& row = page.rows.rows.emplace_back();
    row.key = columns_[0].at(next);
    for (const PackedStrings& column : std::span(columns_).subspan(1)) {
      const std::string cell = column.at(next);
      if (cell.empty()) break;
      row.properties.push_back(property_in(cell));
    }
    bytes += row.bytes();
  }
  return page.encode();
}

Dictionaries CursorRows::dictionaries() const {
  Dictionaries all;
  for (const PackedStrings& column : columns_)
    all.insert(all.end(), column.dictionaries().begin(), column.dictionaries().end());
  return all;
}

std::size_t CursorRows::bytes() const {
  std::size_t sum = 0;
  for (const std::string& word : origin_) sum += sizeof(std::string) + word.size();
  for (const PackedStrings& column : columns_) sum += column.bytes();
  return sum;
}

}  // namespace holdfast::search
