#include "search/rows.hpp"

#include <algorithm>
#include <array>
#include <bit>
#include <charconv>
#include <cmath>
#include <utility>

#include "search/arguments.hpp"

namespace holdfast::search {
namespace {

constexpr std::uint8_t kPartFormat = 1;
const Value kNoValue;

void put_value(const Value& value, Writer& out) {
  out.put(static_cast<std::uint8_t>(value.index()));
  if (const auto* number = std::get_if<double>(&value))
    out.put(std::bit_cast<std::uint64_t>(*number));
  if (const auto* text = std::get_if<std::string>(&value)) out.put_bytes(*text);
  if (const auto* list = std::get_if<List>(&value)) {
    out.put(std::uint64_t{list->size()});
    for (const std::string& item : *list) out.put_bytes(item);
  }
}

Value get_value(Reader& in) {
  const std::uint8_t kind = in.u8();
  if (kind == 1) return std::bit_cast<double>(in.u64());
  if (kind == 2) return std::string(in.bytes());
  if (kind == 3) {
    List list;
    for (std::uint64_t left = in.u64(); left > 0 && in.ok(); --left) list.emplace_back(in.bytes());
    return list;
  }
  if (kind != 0) in.fail();
  return {};
}

void write_properties(const Row& row, resp::ReplyWriter& out) {
  out.map(row.properties.size());
  for (const auto& [name, value] : row.properties) {
    out.bulk(name);
    if (const auto* text = std::get_if<std::string>(&value)) {
      out.bulk(*text);
    } else if (const auto* list = std::get_if<List>(&value)) {
      out.array(list->size());
      for (const std::string& item : *list) out.bulk(item);
    } else if (is_null(value)) {
      out.null();
    } else {
      out.bulk(text_in(value));
    }
  }
}

}  // namespace

std::optional<double> number_in(const Value& value) {
  if (const auto* number = std::get_if<double>(&value)) return *number;
  const auto* text = std::get_if<std::string>(&value);
  return text != nullptr ? parse_number(*text) : std::nullopt;
}

std::string text_in(const Value& value) {
  if (const auto* text = std::get_if<std::string>(&value)) return *text;
  const auto* number = std::get_if<double>(&value);
  if (number == nullptr) return {};
  if (std::isnan(*number)) return "nan";
  if (std::abs(*number) < 0x1p63 && *number == std::trunc(*number))
    return std::to_string(static_cast<std::int64_t>(*number));
  std::array<char, 32> text{};
  return {text.begin(),
          std::to_chars(text.begin(), text.end(), *number, std::chars_format::general, 12).ptr};
}

std::size_t bytes_in(const Value& value) {
  if (const auto* text = std::get_if<std::string>(&value)) return text->size();
  std::size_t sum = 0;
  if (const auto* list = std::get_if<List>(&value)) {
    for (const std::string& item : *list) sum += sizeof(std::string) + item.size();
  }
  return sum;
}

std::weak_ordering compare(const Value& a, const Value& b, bool is_descending) {
  if (is_null(a) || is_null(b)) return is_null(a) <=> is_null(b);
  const Value& first = is_descending ? b : a;
  const Value& second = is_descending ? a : b;
  if (a.index() != b.index()) return first.index() <=> second.index();
  if (const auto* text = std::get_if<std::string>(&first))
    return *text <=> std::get<std::string>(second);
  if (const auto* list = std::get_if<List>(&first)) return *list <=> std::get<List>(second);
  const double x = std::get<double>(first);
  const double y = std::get<double>(second);
  if (x < y) return std::weak_ordering::less;
  if (x > y) return std::weak_ordering::greater;
  return std::isnan(x) <=> std::isnan(y);
}

void Row::encode(Writer& out) const {
  out.put_bytes(key);
  out.put(std::bit_cast<std::uint64_t>(score));
  out.put(std::bit_cast<std::uint64_t>(distance));
  put_value(order, out);
  out.put(std::uint64_t{properties.size()});
  for (const auto& [name, value] : properties) {
    out.put_bytes(name);
    put_value(value, out);
  }
}

Row Row::decode(Reader& in) {
  Row row;
  row.key = in.bytes();
  row.score = std::bit_cast<double>(in.u64());
  row.distance = std::bit_cast<double>(in.u64());
  if (std::isnan(row.distance)) in.fail();
  row.order = get_value(in);
  for (std::uint64_t more = in.u64(); more > 0 && in.ok(); --more)
    row.properties.push_back({std::string(in.bytes()), get_value(in)});
  return row;
}

const Value& Row::get(std::string_view name) const {
  const auto found = std::ranges::find(properties, name, &Property::name);
  return found != properties.end() ? found->value : kNoValue;
}

void Row::set(std::string_view name, Value value) {
  const auto found = std::ranges::find(properties, name, &Property::name);
  if (found != properties.end()) {
    found->value = std::move(value);
  } else {
    properties.push_back({std::string(name), std::move(value)});
  }
}

std::size_t Row::bytes() const {
  std::size_t sum = sizeof(Row) + key.size() + bytes_in(order);
  for (const auto& [name, value] : properties)
    sum += sizeof(Property) + name.size() + bytes_in(value);
  return sum;
}

void Part::keep_nearest() {
  if (!nearest) return;
  std::ranges::sort(rows, [](const Row& a, const Row& b) {
    return a.distance != b.distance ? a.distance < b.distance : a.key < b.key;
  });
  if (rows.size() > *nearest) rows.resize(*nearest);
  total = rows.size();
}

std::string encode(const Part& part) {
  std::string bytes;
  Writer out(bytes);
  out.put(kPartFormat);
  out.put(part.total);
  out.put(static_cast<std::uint8_t>(part.nearest.has_value()));
  if (part.nearest) out.put(*part.nearest);
  out.put(std::uint64_t{part.words.size()});
  for (const std::string& word : part.words) out.put_bytes(word);
  out.put(std::uint64_t{part.rows.size()});
  for (const Row& row : part.rows) row.encode(out);
  return bytes;
}

std::optional<Part> decode_part(std::string_view bytes) {
  Reader in(bytes);
  if (in.u8() != kPartFormat) return std::nullopt;
  Part part;
  part.total = in.u64();
  if (in.u8() != 0) part.nearest = in.u64();
  for (std::uint64_t left = in.u64(); left > 0 && in.ok(); --left)
    part.words.emplace_back(in.bytes());
  for (std::uint64_t left = in.u64(); left > 0 && in.ok(); --left)
    part.rows.push_back(Row::decode(in));
  if (!in.finished()) return std::nullopt;
  return part;
}

void write_rows(const Part& result, const RowLayout& layout, resp::ReplyWriter& out) {
  const std::size_t width = std::size_t{layout.has_key} + layout.has_score + layout.has_properties;
  const auto total = static_cast<std::int64_t>(result.total);
  const auto begins = [&](bool is_wanted, std::string_view label) {
    if (is_wanted && out.resp3()) out.status(label);
    return is_wanted;
  };
  if (out.resp3()) {
    out.map(5);
    out.status("attributes");
    out.array(0);
    out.status("format");
    out.status("STRING");
    out.status("results");
    out.array(result.rows.size());
  } else {
    out.array(1 + result.rows.size() * width);
    out.integer(total);
  }
  for (const Row& row : result.rows) {
    if (out.resp3()) out.map(width + 1);
    if (begins(layout.has_key, "id")) out.bulk(row.key);
    if (begins(layout.has_score, "score")) out.number(row.score);
    if (begins(layout.has_properties, "extra_attributes")) write_properties(row, out);
    if (begins(out.resp3(), "values")) out.array(0);
  }
  if (begins(out.resp3(), "total_results")) out.integer(total);
  if (begins(out.resp3(), "warning")) out.array(0);
}

bool has_no_rows(std::string_view reply) {
  constexpr std::string_view kLabel = "+results\r\n";
  if (reply.starts_with('*')) return reply.starts_with("*1\r\n");
  return reply.substr(reply.find(kLabel) + kLabel.size()).starts_with("*0\r\n");
}

}  // namespace holdfast::search
