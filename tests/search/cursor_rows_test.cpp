#include "search/cursor_rows.hpp"

#include <gmock/gmock.h>

#include <algorithm>
#include <cmath>

#include "base/checksum.hpp"
#include "search/sample_index.hpp"

namespace holdfast::search {
namespace {

Part all_rows_of(const CursorRows& rows, std::uint64_t page_size) {
  Part all;
  for (std::size_t next = 0; next < rows.size();) {
    const Part page = Paging::decode(rows.next_page(next, page_size)).rows;
    all.total = page.total;
    all.words = page.words;
    all.rows.insert(all.rows.end(), page.rows.begin(), page.rows.end());
  }
  return all;
}

// Returns rows with random keys and prices.
Part random_orders(std::uint64_t first, std::uint64_t end) {
  Part part;
  for (std::uint64_t n = first; n < end; ++n) {
    Row& row = part.rows.emplace_back();
    row.key = "order:" + std::to_string(checksum("a", n)) + std::to_string(checksum("b", n));
    row.set("price", static_cast<double>(checksum("c", n)));
  }
  return part;
}

TEST(CursorRows, ValuesOfAllKinds_ComeBackExactly) {
  const std::string long_text(70'000, 'x');
  const std::vector<Value> values{{},        0.0,
                                  -0.0,      1.0,
                                  -1.5,      0.1,
                                  HUGE_VAL,  std::nan(""),
                                  "",        std::string(1, '\0'),
                                  long_text, long_text + "y",
                                  List{},    List{"", "a"}};
  Part part;
  part.total = 77;
  part.words = {"", "index"};
  for (std::size_t n = 0; n < 300; ++n) {
    Row& row = part.rows.emplace_back();
    row.key = std::string(n * 7 % 290, 'k');
    for (std::size_t i = 0; i < n % 4; ++i)
      row.set(std::string(i, 'p'), values[(n + i) % values.size()]);
  }
  const CursorRows rows(encode_cursor(part), {});
  EXPECT_EQ(rows.index(), "index");
  for (const std::uint64_t page_size : {7U, 1000U})
    EXPECT_TRUE(encode(all_rows_of(rows, page_size)) == encode(part));
  EXPECT_EQ(CursorRows(encode_cursor({}), {}).size(), 0U);
}

TEST(CursorRows, OtherOrderOfOverlappingRows_StoresOnlyPositionsAndTheNewRows) {
  const Dictionaries known = CursorRows(encode_cursor(random_orders(0, 4000)), {}).dictionaries();
  Part part = random_orders(2000, 4010);
  std::ranges::reverse(part.rows);
  const CursorRows rows(encode_cursor(part), known);
  std::size_t new_strings = 0;
  for (const auto& dictionary : rows.dictionaries()) {
    if (std::ranges::count(known, dictionary) == 0) new_strings += dictionary->size();
  }
  EXPECT_EQ(new_strings, 2U * 10);
  EXPECT_LT(rows.bytes(), 4 * rows.size());
  EXPECT_TRUE(encode(all_rows_of(rows, 100)) == encode(part));
}

TEST(CursorRows, FewRowsOfALargeDictionary_DoNotKeepItAlive) {
  const Dictionaries known = CursorRows(encode_cursor(random_orders(0, 4000)), {}).dictionaries();
  for (const auto& used : CursorRows(encode_cursor(random_orders(0, 3)), known).dictionaries())
    EXPECT_EQ(used->size(), 3U);
}

}  // namespace
}  // namespace holdfast::search
