#include "json/edits.hpp"

#include <algorithm>
#include <tuple>

#include "json/rope_builder.hpp"

namespace holdfast::json {
namespace {

// Builds the edited document from ranges of the old text and from new text. Where elements or
// members were added or removed, it repairs the commas, so that exactly one separates neighbours.
class Joiner {
 public:
  explicit Joiner(const Document& old) : old_(old), place_(old.blocks()) {}

  void keep(Range range, bool is_before_items) {
    if (is_between_items_ && !range.empty() && byte_at(range.begin) == ',') ++range.begin;
    if (!range.empty()) {
      separate(byte_at(range.begin));
      const char last = is_before_items ? byte_at(range.end - 1) : '\0';
      is_at_opening_ = opens(last);
      copy({range.begin, last == ',' ? range.end - 1 : range.end});
    }
    is_between_items_ |= is_before_items;
  }

  void add(std::string_view text, bool has_items) {
    if (text.empty()) return;
    separate(text.front());
    builder_.append(text);
    is_at_opening_ = false;
    is_between_items_ = has_items;
  }

  Document finish(std::uint32_t offset) {
    if (is_between_items_) {
      if (byte_at(offset) == ',') ++offset;
      separate(byte_at(offset));
    }
    return Document(builder_.finish(old_.rope(), offset));
  }

 private:
  void separate(char next) {
    if (is_between_items_ && !is_at_opening_ && !closes(next)) builder_.append(",");
    is_between_items_ = false;
  }

  // Returns the old text from `offset` to the end of its leaf. The leaf is cached, so that nearby
  // changes need no search from the root.
  std::string_view rest_at(std::uint32_t offset) {
    if (offset < place_.offset() || offset - place_.offset() >= place_.rest().size())
      place_ = Place(old_.blocks(), offset);
    return place_.rest().substr(offset - place_.offset());
  }
  char byte_at(std::uint32_t offset) { return offset < old_.size() ? rest_at(offset)[0] : '\0'; }
  void copy(Range range) {
    const std::string_view rest = rest_at(range.begin);
    if (range.size() > rest.size()) return builder_.append(old_.rope(), range);
    builder_.append(rest.substr(0, range.size()));
  }

  const Document& old_;
  Place place_;
  RopeBuilder builder_;
  bool is_between_items_ = false;
  bool is_at_opening_ = false;
};

// Appends `patch` to `out`, but omits members whose value is null. RFC 7396 prescribes this where a
// merge patch has no existing object to merge into.
void append_without_nulls(const Value& patch, std::string& out) {
  if (!patch.is_object()) return patch.append_text(out);
  out += '{';
  patch.for_each([&](const Value& member) {
    if (member.kind() == Kind::kNull) return true;
    if (out.back() != '{') out += ',';
    append_without_nulls(member, out += member.label());
    return true;
  });
  out += '}';
}

}  // namespace

void Edits::add(Range removed, std::string_view text, bool has_items, std::uint32_t depth) {
  if (depth > kDepthMax) error_ = Error::kTooDeep;
  if (added_.size() + text.size() > bytes_max_) error_ = Error::kTooLong;
  if (error_) return;
  count_work(Effort::kJsonChange, text.size());
  const auto begin = static_cast<std::uint32_t>(added_.size());
  added_ += text;
  splices_.push_back({removed, {begin, static_cast<std::uint32_t>(added_.size())}, has_items});
}

void Edits::replace(const Value& value, std::string_view text, std::uint32_t depth) {
  add({value.begin(), value.end()}, text, false, value.depth() + depth);
}

void Edits::insert_before(const Value& child, std::string_view items, std::uint32_t depth) {
  add({child.item_begin(), child.item_begin()}, items, true, child.depth() + depth);
}

void Edits::append(const Value& container, std::string_view items, std::uint32_t depth) {
  const std::uint32_t bracket = container.end() - 1;
  add({bracket, bracket}, items, true, container.depth() + 1 + depth);
}

void Edits::extend_string(const Value& string, std::string_view escaped) {
  const std::uint32_t quote = string.end() - 1;
  add({quote, quote}, escaped, false, 0);
}

void Edits::erase(const Value& first, const Value& last) {
  add({first.item_begin(), last.end()}, {}, true, 0);
}

void Edits::merge(const Value& target, const Value& patch, std::uint32_t depth,
                  const WorkLimit& limit) {
  if (error_) return;
  std::string added;
  if (!target.is_object() || !patch.is_object()) {
    append_without_nulls(patch, added);
    return replace(target, added, depth);
  }
  patch.for_each([&](const Value& member) {
    const std::string label = member.label();
    const std::optional<Value> old = target.member(label, rules_);
    if (member.kind() == Kind::kNull) {
      if (old) erase(*old, *old);
    } else if (old) {
      merge(*old, member, depth - 1, limit);
    } else {
      if (!added.empty()) added += ',';
      append_without_nulls(member, added += label);
    }
    return !limit.is_reached();
  });
  if (!added.empty()) append(target, added, depth - 1);
}

std::expected<Edits::Result, Edits::Error> Edits::apply_to(const Document& document) {
  // These two constants estimate the cost of an edit. About kNearBytes of unchanged text are copied
  // on each side of a change, and each tree level costs as much as copying kBytesForDepth bytes.
  constexpr std::uint32_t kNearBytes = 1000;
  constexpr std::uint64_t kBytesForDepth = 100;
  if (error_) return std::unexpected(*error_);
  // Sort by offset. At the same offset, insertions come first, then removals from longest to
  // shortest. Ties keep the order in which the changes were added.
  const auto order = [](const Splice& one) {
    return std::tuple(one.removed.begin, !one.removed.empty(), ~one.removed.end, one.added.begin,
                      one.added.end);
  };
  if (!std::ranges::is_sorted(splices_, {}, order)) {
    count_sorting(splices_.size());
    std::ranges::sort(splices_, {}, order);
  }
  Joiner joiner(document);
  Result result;
  Range last;
  std::uint64_t copied = 0;
  for (const auto& [removed, added, has_items] : splices_) {
    if (removed.begin < last.end || removed == last) continue;
    joiner.keep({last.end, removed.begin}, has_items);
    joiner.add(std::string_view(added_).substr(added.begin, added.size()), has_items);
    copied += std::min(removed.begin - last.end, 2 * kNearBytes);
    result.unshared_bytes += removed.size();
    ++result.changes;
    last = removed;
  }
  result.document = joiner.finish(last.end);
  copied += std::min(document.size() - last.end, kNearBytes);
  count_work(Effort::kJsonChange, copied + kBytesForDepth * depth_of(document.size()));
  result.unshared_bytes += copied;
  if (result.document.size() > std::max(bytes_max_, document.size()))
    return std::unexpected(Error::kTooLong);
  return result;
}

}  // namespace holdfast::json
