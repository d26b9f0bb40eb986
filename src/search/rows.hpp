#pragma once

#include <compare>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "base/codec.hpp"
#include "resp/reply_writer.hpp"

namespace holdfast::search {

using List = std::vector<std::string>;
// A value in a result: nothing, a number, a string, or the list of a TOLIST.
using Value = std::variant<std::monostate, double, std::string, List>;

inline bool is_null(const Value& value) {
  return value.index() == 0;
}
// Returns the value as a number. A numeric string is parsed.
std::optional<double> number_in(const Value& value);
// Returns the value as text. As in Redis, a non-integer gets up to 12 significant digits.
std::string text_in(const Value& value);
std::size_t bytes_in(const Value& value);
// Numbers sort before strings, and strings before lists. Null sorts last in both directions.
std::weak_ordering compare(const Value& a, const Value& b, bool is_descending = false);

struct Property {
  std::string name;
  Value value;
};

// A document or a group in a result.
struct Row {
  std::string key;
  double score = 0;
  double distance = 0;  // for KNN
  Value order;          // the sort key of FT.SEARCH
  std::vector<Property> properties;

  void encode(Writer& out) const;
  static Row decode(Reader& in);  // marks `in` as failed if the bytes are malformed
  const Value& get(std::string_view name) const;
  void set(std::string_view name, Value value);
  std::size_t bytes() const;  // the approximate memory usage
};

// The result of one shard, or of the whole store.
struct Part {
  std::uint64_t total = 0;
  std::optional<std::uint64_t> nearest;  // the k of KNN
  std::vector<Row> rows;
  // For FT.INFO, this is the definition as words_of() returns it. A cursor has its cursor_origin().
  std::vector<std::string> words;

  // For KNN, removes all rows but the k nearest, and sorts these by distance.
  void keep_nearest();
};

inline constexpr std::string_view kBadPart = "ERR a shard has sent a malformed search result";

std::string encode(const Part& part);
std::optional<Part> decode_part(std::string_view bytes);

// These options choose the contents of each row of the reply.
struct RowLayout {
  bool has_key = false;
  bool has_score = false;
  bool has_properties = true;
};
void write_rows(const Part& result, const RowLayout& layout, resp::ReplyWriter& out);
// Whether `reply`, which write_rows() has written, has no rows.
bool has_no_rows(std::string_view reply);

}  // namespace holdfast::search
