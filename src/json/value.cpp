#include "json/value.hpp"

#include <algorithm>
#include <bit>

#include "base/checksum.hpp"
#include "base/work_meter.hpp"
#include "json/scanner.hpp"

namespace holdfast::json {
namespace {

// The work counted for a search is the distance from its start to its result, capped at this many
// bytes. Counting the bytes that are really read would give different results on different
// replicas, which may divide the text into blocks differently.
constexpr std::uint32_t kSearchedBytesMax = 2000;

bool has_prefix(Place place, std::string_view text) {
  while (text.size() > place.rest().size()) {
    if (place.rest().empty() || !text.starts_with(place.rest())) return false;
    text.remove_prefix(place.rest().size());
    place = place.after(place.rest().size());
  }
  // Check the name's last letter (before `":`) first, because similar names mostly differ there.
  const std::size_t last = text.size() - std::min<std::size_t>(text.size(), 3);
  return place.rest()[last] == text[last] && place.rest().starts_with(text);
}

Place after_label(Place place) {
  Scanner scanner({});
  while (!place.rest().empty()) {
    if (const std::uint64_t colons = scanner.read(place.rest()).colons; colons != 0)
      return place.after(static_cast<std::size_t>(std::countr_zero(colons)) + 1);
    place = place.after(std::min(place.rest().size(), Scanner::kWindowBytes));
  }
  return place;
}

// Scans forward through an array or object, from the start of one of its items, and skips nested
// values. It stops at whichever comes first:
// - the `number`-th comma,
// - the comma before the member named by `label`,
// - the closing bracket.
class CommaSearch {
 public:
  CommaSearch(const Place& from, std::uint32_t number, std::string_view label = {})
      : stop_(from), number_(number), label_(label) {
    if (!from.rest().empty() && !search_leaf(from, {})) {
      if (!label.empty()) probes_ = probes_for(checksum(label));
      const auto leaf_end = static_cast<std::uint32_t>(from.offset() + from.rest().size());
      if (!search_below(*from.root(), 0, leaf_end)) stop_ = Place(from.root(), UINT32_MAX);
    }
    count_work(Effort::kJsonStep, std::min(stop_.offset() - from.offset(), kSearchedBytesMax));
  }

  const Place& stop() const { return stop_; }
  bool has_found() const { return stop_.byte() == ','; }
  std::uint32_t commas() const { return commas_; }

 private:
  static constexpr std::int32_t kDepthToLeap = 6;

  bool search_below(const Block& block, std::uint32_t offset, std::uint32_t from) {
    if (block.level == 1 && !label_.empty() && depth_ == 0) {
      for (const BlockRef& leaf : block.children()) __builtin_prefetch(leaf->word_for(probes_[0]));
    }
    for (const BlockRef& child : block.children()) {
      const std::uint32_t begin = std::exchange(offset, offset + child->bytes);
      if (offset <= from || (begin >= from && try_skip(*child))) continue;
      if (child->is_leaf() ? search_leaf({stop_.root(), begin, child->text()}, child->before)
                           : search_below(*child, begin, from))
        return true;
    }
    return false;
  }

  bool try_skip(const Block& block) {
    const std::int32_t lowest = depth_ + block.nesting.lowest;
    if (lowest < 0) return false;
    if (lowest == 0 && block.nesting.commas > 0) {
      if (commas_ + block.nesting.commas >= number_) return false;
      if (!label_.empty() && block.may_have(probes_)) return false;
      commas_ += block.nesting.commas;
    }
    depth_ += block.nesting.change;
    return true;
  }

  bool search_leaf(const Place& from, Lexing lexing) {
    const std::string_view text = from.rest();
    Scanner scanner(lexing);
    for (std::size_t window = 0; window < text.size(); window += Scanner::kWindowBytes) {
      const Scanner::Marks marks = scanner.read(text.substr(window));
      if (marks.brackets == 0 && depth_ == 0 && label_.empty() &&
          number_ - commas_ > Scanner::kWindowBytes) {
        commas_ += static_cast<std::uint32_t>(std::popcount(marks.commas));
        continue;
      }
      std::uint64_t ahead = UINT64_MAX;
      while (const auto next = ahead & (marks.brackets | (depth_ == 0 ? marks.commas : 0))) {
        if (depth_ >= kDepthToLeap) {
          ahead = leap(marks, next);
          continue;
        }
        ahead = ~(next ^ (next - 1));
        const std::size_t at = window + static_cast<std::size_t>(std::countr_zero(next));
        if (!stops_at(from, at)) continue;
        stop_ = from.after(at);
        return true;
      }
    }
    return false;
  }

  // A shortcut for deeply nested text. The search can end only at depth zero, which is at least
  // `depth_` bytes away. So this skips that many bytes, and updates `depth_` by counting the
  // skipped brackets. Returns the mask of the bytes that remain in the 64-byte window.
  std::uint64_t leap(const Scanner::Marks& marks, std::uint64_t brackets) {
    const int end = std::countr_zero(brackets) + depth_;
    const std::uint64_t after = end < 64 ? UINT64_MAX << end : 0;
    const std::uint64_t passed = brackets & ~after;
    depth_ += std::popcount(passed) - 2 * std::popcount(passed & marks.closing);
    return after;
  }

  bool stops_at(const Place& from, std::size_t at) {
    const char mark = from.rest()[at];
    if (mark == ',')
      return ++commas_ == number_ || (!label_.empty() && has_prefix(from.after(at + 1), label_));
    depth_ += opens(mark) ? 1 : -1;
    return depth_ < 0;
  }

  Place stop_;
  std::uint32_t number_;
  std::string_view label_;
  FilterProbes probes_;
  std::int32_t depth_ = 0;
  std::uint32_t commas_ = 0;
};

// Strips the opening quote and the last `suffix` bytes, and unescapes the rest.
std::string unquoted(std::string_view text, std::size_t suffix) {
  if (text.size() <= suffix) return {};
  return unescape(std::string(text.substr(1, text.size() - 1 - suffix)));
}

// Compares the bytes, and counts no work.
bool have_same_text(Excerpt left, Excerpt right, const PausingLimit& limit) {
  if (left.size != right.size) return false;
  for (std::size_t unread = left.size; unread > 0;) {
    const std::string_view a = left.begin.rest(), b = right.begin.rest();
    const std::size_t common = std::min({unread, a.size(), b.size()});
    if (a.substr(0, common) != b.substr(0, common) || !limit.may_go_on(common)) return false;
    left.begin = left.begin.after(common);
    right.begin = right.begin.after(common);
    unread -= common;
  }
  return true;
}

}  // namespace

Kind Value::kind() const {
  if (is_number()) {
    std::string buffer;
    const auto is_of_double = [](char byte) { return byte == '.' || byte == 'e'; };
    return std::ranges::any_of(view(buffer), is_of_double) ? Kind::kDouble : Kind::kInteger;
  }
  if (is_string()) return Kind::kString;
  if (is_container()) return is_array() ? Kind::kArray : Kind::kObject;
  return place_.byte() == 't' || place_.byte() == 'f' ? Kind::kBoolean : Kind::kNull;
}

bool Value::is_number() const {
  const char first = place_.byte();
  return first == '-' || (first >= '0' && first <= '9');
}

Number Value::number() const {
  std::string buffer;
  return read_number(view(buffer)).value_or(Number());
}

std::string Value::string() const {
  std::string buffer;
  return unquoted(view(buffer), 1);
}

std::uint32_t Value::size() const {
  if (!is_string())
    return has_children() ? CommaSearch(place_.after(1), UINT32_MAX).commas() + 1 : 0;
  const Range range{begin(), end()};
  if (range.size() < kSearchedBytesMax) return static_cast<std::uint32_t>(string().size());
  count_work(Effort::kJsonStep, kSearchedBytesMax);
  return range.size() - 2 + read_prefix(*place_.root(), range.begin).escape_bytes -
         read_prefix(*place_.root(), range.end).escape_bytes;
}

bool Value::has_children() const {
  return is_container() && depth_ < kDepthMax && !closes(place_.after(1).byte());
}

std::optional<Value> Value::item_after(Place place, std::uint32_t commas, bool has_label,
                                       std::uint32_t depth) {
  if (commas > 0) {
    const CommaSearch search(place, commas);
    if (!search.has_found()) return std::nullopt;
    place = search.stop().after(1);
  }
  if (!has_label) return Value(place, 0, depth);
  const Place value = after_label(place);
  count_work(Effort::kJsonStep, value.offset() - place.offset());
  return Value(value, value.offset() - place.offset(), depth);
}

std::optional<Value> Value::child(std::uint32_t index) const {
  if (!has_children()) return std::nullopt;
  return item_after(place_.after(1), index, is_object(), depth_ + 1);
}

std::optional<Value> Value::next(std::uint32_t distance) const {
  return item_after(place_, distance, label_bytes_ > 0, depth_);
}

bool Value::for_each(absl::FunctionRef<bool(const Value&)> visit) const {
  for (auto one = child(0); one; one = one->next()) {
    if (!visit(*one)) return false;
  }
  return true;
}

std::optional<Value> Value::member(std::string_view wanted, Rules rules) const {
  constexpr std::uint32_t kPassedFiltersMax = 200;
  if (!is_object() || !has_children()) return std::nullopt;
  count_work(Effort::kCopy, 4 * wanted.size());
  Place item = place_.after(1);
  if (!has_prefix(item, wanted)) {
    const CommaSearch search(item, UINT32_MAX, wanted);
    std::uint32_t filters = (search.stop().offset() - item.offset()) / 600;
    if (rules.has_name_filters) filters = std::min(filters, kPassedFiltersMax);
    count_work(Effort::kJsonNames, std::min(search.commas(), 100 + filters));
    if (!search.has_found()) return std::nullopt;
    item = search.stop().after(1);
  }
  return Value(item.after(wanted.size()), static_cast<std::uint32_t>(wanted.size()), depth_ + 1);
}

std::string Value::label() const {
  count_work(Effort::kJsonStep, kSearchedBytesMax / 10 + label_bytes_);
  std::string out;
  append_range(place_.root(), {item_begin(), begin()}, out);
  return out;
}

std::string Value::name() const {
  return unquoted(label(), 2);
}

std::string Value::text() const {
  std::string out;
  append_text(out);
  return out;
}

void Value::append_text(std::string& out) const {
  const std::uint32_t bytes = excerpt().size;
  out.reserve(out.size() + bytes + 1);  // + 1 for a bracket that the caller may append
  if (bytes > place_.rest().size())
    return append_range(place_.root(), {begin(), begin() + bytes}, out);
  out += place_.rest().substr(0, bytes);
}

Excerpt Value::excerpt() const {
  const std::uint32_t bytes = end() - begin();
  count_work(Effort::kCopy, std::uint64_t{4} * bytes);
  return {place_, bytes};
}

// Returns the value's text. A text that spans several leaves is copied into `buffer` first.
std::string_view Value::view(std::string& buffer) const {
  const Range range{begin(), end()};
  count_work(Effort::kCopy, std::uint64_t{8} * range.size());
  if (range.size() <= place_.rest().size()) return place_.rest().substr(0, range.size());
  buffer.reserve(range.size());
  append_range(place_.root(), range, buffer);
  return buffer;
}

std::uint32_t Value::end() const {
  if (depth_ == 0) return place_.root() == nullptr ? 0 : place_.root()->bytes;
  return CommaSearch(place_, 1).stop().offset();
}

bool are_equal(const Value& left, const Value& right, const PausingLimit& limit, Rules rules) {
  const Kind kind = left.kind();
  if (kind != right.kind() || limit.is_reached()) return false;
  if (kind == Kind::kDouble) return left.number() == right.number();
  if (!left.is_container()) {
    return left.end() - left.begin() == right.end() - right.begin() &&
           have_same_text(left.excerpt(), right.excerpt(), limit);
  }
  if (left.size() != right.size()) return false;
  std::optional<Value> in_order = right.child(0);
  return left.for_each([&](const Value& child) {
    if (!in_order) return false;
    std::optional<Value> other = std::exchange(in_order, in_order->next());
    if (kind == Kind::kObject && child.begin() > child.item_begin()) {
      const std::string label = child.label();
      if (other->label() != label) other = right.member(label, rules);
    }
    return other && are_equal(child, *other, limit, rules);
  });
}

}  // namespace holdfast::json
