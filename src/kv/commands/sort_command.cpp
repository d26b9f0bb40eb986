#include <algorithm>
#include <expected>
#include <optional>
#include <string>
#include <vector>

#include "base/integer.hpp"
#include "base/work_meter.hpp"
#include "kv/commands/rows.hpp"
#include "kv/core/floats.hpp"
#include "kv/core/reply_items.hpp"
#include "kv/core/scratch_limit.hpp"
#include "kv/core/text.hpp"
#include "kv/store/live_hash.hpp"
#include "kv/store/load_limit.hpp"
#include "kv/store/typed.hpp"

// SORT key [BY pattern] [LIMIT offset count] [GET pattern ...] [ASC | DESC] [ALPHA] [STORE key]
//
// Replicas must give the same replies, so texts are compared by their bytes. Redis does that only
// with STORE, and otherwise follows the locale of the server.

namespace holdfast::kv {
namespace {

using collection::Direction;
using collection::List;
using collection::Set;
using collection::SortedSet;

// A pattern of BY or GET. It names a string, or a field of a hash, for each element.
class Pattern {
 public:
  explicit Pattern(std::string_view text) : before_(text.substr(0, text.find('*'))) {
    is_element_ = text == "#";
    is_constant_ = before_.size() == text.size();
    if (is_constant_) return;
    after_ = text.substr(before_.size() + 1);
    const std::size_t arrow = after_.find("->");
    if (arrow == std::string_view::npos || arrow + 2 == after_.size()) return;
    field_ = after_.substr(arrow + 2);
    after_ = after_.substr(0, arrow);
  }

  bool is_constant() const { return is_constant_; }
  std::size_t bytes() const { return before_.size() + after_.size() + field_.size(); }

  // Returns nullopt if there is no such value.
  std::optional<Value> find(const Keyspace& keyspace, std::string_view element) const {
    if (is_element_) return Value(std::string(element));
    if (is_constant_) return std::nullopt;
    std::string key(before_);
    key.append(element).append(after_);
    LoadLimit::count(keyspace, key);
    if (field_.empty()) {
      const Entry* entry = find_string(keyspace, key).value_or(nullptr);
      return entry == nullptr ? std::nullopt : std::optional(entry->value());
    }
    const auto hash = LiveHash::find(keyspace, key);
    const auto field = hash ? hash->find(field_) : std::nullopt;
    if (field) count_work(Effort::kCopy, 12 * field->value.view().size());
    return field ? std::optional(Value(std::string(field->value.view()))) : std::nullopt;
  }

 private:
  std::string_view before_;  // the part before the '*'
  std::string_view after_;
  std::string_view field_;  // empty: the value is a string
  bool is_element_;
  bool is_constant_;
};

struct SortOptions {
  std::optional<Pattern> by;
  std::vector<Pattern> gets;
  std::optional<std::string_view> store;
  std::int64_t offset = 0;
  std::int64_t count = -1;  // negative: all
  bool is_descending = false;
  bool is_alphabetical = false;
  std::uint32_t rules = kRules;  // those in force
};

std::expected<SortOptions, Reply> parse_sort_options(Args words, bool may_store) {
  SortOptions options;
  OptionReader in(words);
  while (in.has_more()) {
    if (in.take("limit", 2)) {
      options.offset = in.integer();
      options.count = in.integer();
    } else if (may_store && in.take("store", 1)) {
      options.store = in.word();
    } else if (in.take("by", 1)) {
      options.by = Pattern(in.word());
    } else if (in.take("get", 1)) {
      options.gets.emplace_back(in.word());
    } else if (!in.set("asc", options.is_descending, false) &&
               !in.set("desc", options.is_descending) &&
               !in.set("alpha", options.is_alphabetical)) {
      in.fail();
    }
  }
  return in.result(std::move(options));
}

struct Element {
  std::string text;
  double number = 0;              // without ALPHA, decides the order
  std::optional<Value> weight{};  // with ALPHA and BY, decides the order
};

// Reads `count` elements of a list, a set or a sorted set, beginning with `index`.
std::vector<Element> read_elements(const Content& content, std::uint64_t index, std::uint64_t count,
                                   Direction direction) {
  ScratchLimit::count(count * ScratchLimit::kElementBytes);
  std::vector<Element> elements;
  elements.reserve(count);
  const auto add = [&](std::string_view text) {
    count_work(Effort::kCopy, 4 * text.size());
    ScratchLimit::count(text.size());
    elements.push_back({.text = std::string(text)});
  };
  if (const auto* list = find_in<List>(content)) {
    list->visit(index, count, direction, add);
  } else if (const auto* set = find_in<Set>(content)) {
    set->visit(index, count, add);
  } else if (const auto* sorted_set = find_in<SortedSet>(content)) {
    sorted_set->visit(index, count, direction,
                      [&](const SortedSet::Member& member) { add(member.name.view()); });
  }
  return elements;
}

// Reads a number as strtod() does: after any spaces, and up to the first zero byte.
std::optional<double> parse_number(std::string_view text, std::uint32_t rules) {
  text = text.substr(0, text.find('\0'));
  if (text.empty() && !has(rules, feature::kRedis8Replies)) return 0;
  text.remove_prefix(std::min(text.find_first_not_of(" \t\n\v\f\r"), text.size()));
  return parse_double(text);
}

// Looks up what decides the order. Returns false if something is not a number, but should be one.
bool add_weights(const Keyspace& keyspace, const SortOptions& options,
                 std::vector<Element>& elements) {
  if (options.is_alphabetical && !options.by) return true;
  for (Element& element : elements) {
    std::optional<Value> weight;
    if (options.by) weight = options.by->find(keyspace, element.text);
    if (weight) count_work(Effort::kCopy, weight->view().size());
    if (options.is_alphabetical) {
      if (weight) ScratchLimit::count(weight->view().size());
      element.weight = std::move(weight);
    } else if (weight || !options.by) {
      const auto number = parse_number(weight ? weight->view() : element.text, options.rules);
      if (!number) return false;
      element.number = *number;
    }
  }
  return true;
}

// Elements with the same number are sorted by their text. Those with the same weight keep their
// order, and those without one come first.
void sort_elements(const SortOptions& options, std::vector<Element>& elements) {
  // An element takes long to move.
  count_sorting(2 * elements.size());
  const auto is_before = [&](const Element& one, const Element& other) {
    if (!options.is_alphabetical && one.number != other.number) return one.number < other.number;
    if (!options.is_alphabetical || !options.by) return one.text < other.text;
    if (!one.weight || !other.weight) return !one.weight && other.weight;
    return one.weight->view() < other.weight->view();
  };
  std::ranges::stable_sort(elements, [&](const Element& one, const Element& other) {
    return options.is_descending ? is_before(other, one) : is_before(one, other);
  });
}

// Returns the elements of the collection within LIMIT, sorted.
std::expected<std::vector<Element>, Reply> sorted(const Keyspace& keyspace, const Entry& entry,
                                                  SortOptions options) {
  const auto size = static_cast<std::int64_t>(count_in(entry.content()));
  const std::int64_t offset = std::clamp<std::int64_t>(options.offset, 0, size);
  const std::int64_t count =
      options.count < 0 ? size - offset : std::min(options.count, size - offset);
  if (options.by && options.by->is_constant()) {
    if (entry.type() != Type::kSet) {
      const std::int64_t first = options.is_descending ? size - 1 - offset : offset;
      return read_elements(entry.content(), static_cast<std::uint64_t>(first),
                           static_cast<std::uint64_t>(count),
                           options.is_descending ? Direction::kBackward : Direction::kForward);
    }
    // A set has no order that clients know. Redis sorts it in this way for STORE and in scripts.
    options.by = std::nullopt;
    options.is_alphabetical = true;
  }
  std::vector<Element> elements =
      read_elements(entry.content(), 0, static_cast<std::uint64_t>(size), Direction::kForward);
  if (!add_weights(keyspace, options, elements)) {
    return std::unexpected(Reply::error("ERR One or more scores can't be converted into double"));
  }
  sort_elements(options, elements);
  elements.erase(elements.begin() + offset + count, elements.end());
  elements.erase(elements.begin(), elements.begin() + offset);
  return elements;
}

// `items` is empty, and limits the length of the reply.
Reply sort(const Keyspace& keyspace, std::string_view key, const SortOptions& options,
           ReplyItems items) {
  const Entry* entry = keyspace.find(key);
  if (entry == nullptr) return Reply::array({});
  const Type type = entry->type();
  if (type != Type::kList && type != Type::kSet && type != Type::kSortedSet) return wrong_type();
  const auto elements = sorted(keyspace, *entry, options);
  if (!elements) return elements.error();
  for (const Element& element : *elements) {
    if (options.gets.empty()) items.add(element.text);
    for (const Pattern& get : options.gets) {
      const auto value = get.find(keyspace, element.text);
      value ? items.add(value->view()) : items.add_null();
    }
    if (items.is_too_long()) break;
  }
  return items.take(Reply::array);
}

Reply store(Keyspace& keyspace, std::string_view key, const Reply::Array& items) {
  List list;
  for (const Reply& item : items) {
    const auto* text = std::get_if<Reply::Bulk>(&item.value);
    list.push_back(text == nullptr ? "" : text->bytes.view());
  }
  set_typed(keyspace, key, std::move(list));
  if (!items.empty()) keyspace.report(EventClass::kList, "sortstore", key);
  return size_reply(items.size());
}

Reply do_sort(Execution& execution, Args args) {
  auto options = parse_sort_options(args.subspan(2), true);
  if (!options) return options.error();
  options->rules = execution.rules;
  Keyspace& keyspace = execution.keyspace();
  if (!options->store)
    return sort(keyspace, args[1], *options, ReplyItems(execution.replied_bytes_max));
  const Reply reply = sort(keyspace, args[1], *options, ReplyItems());
  if (reply.is_error()) return reply;
  return store(keyspace, *options->store, std::get<Reply::Array>(reply.value));
}

Reply do_sort_ro(const Keyspace& keyspace, std::uint32_t rules, Args args) {
  auto options = parse_sort_options(args.subspan(2), false);
  if (!options) return options.error();
  options->rules = rules;
  return sort(keyspace, args[1], *options, ReplyItems());
}

// A pattern adds a look-up for each element, and a long pattern counts as several.
std::uint64_t work_of_sort(const EstimatedCall& call) {
  const Args args = call.args;
  const auto options = parse_sort_options(args.subspan(2), true);
  const Entry* entry = call.keyspace.find(args[1]);
  if (!options || entry == nullptr || entry->type() == Type::kString) return 0;
  const auto look_ups = [](const Pattern& pattern) { return 1 + pattern.bytes() / 256; };
  const std::uint64_t size = count_in(entry->content());
  const std::uint64_t replied =
      options->count < 0 ? size : std::min(size, static_cast<std::uint64_t>(options->count));
  const bool has_weights = options->by && !options->by->is_constant();
  const bool keeps_order = options->by && !has_weights && entry->type() != Type::kSet;
  std::uint64_t count = keeps_order ? replied : std::max(size, weight_of(entry->content()) / 256);
  if (has_weights) count += size * look_ups(*options->by);
  for (const Pattern& get : options->gets) count += replied * look_ups(get);
  return kInsertWork * count;
}

}  // namespace

// clang-format off
constexpr Command kSortCommands[] = {
    {.name = "sort", .arity = -2, .flags = kGrows | flag::kKeyPatterns, .keys = kSourceAndStored,
     .run = do_sort, .work = {work_of_sort},
     .categories = categories({"list", "set", "sortedset", "write", "dangerous"}), .since = "1.0.0",
     .syntax = "key [BY pattern] [LIMIT offset count] [GET pattern ...] [ASC | DESC] [ALPHA] "
         "[STORE destination]",
     .summary = "Orders a list, set or sorted set by value or by other keys."},
    {.name = "sort_ro", .arity = -2, .flags = flag::kKeyPatterns | flag::kMovableKeys,
     .keys = one_key(Use::kRead), .run = do_sort_ro, .work = {work_of_sort},
     .categories = categories({"list", "set", "sortedset", "read", "dangerous"}), .since = "7.0.0",
     .syntax = "key [BY pattern] [LIMIT offset count] [GET pattern ...] [ASC | DESC] [ALPHA]",
     .summary = "Like SORT, without STORE."},
};
// clang-format on
extern constexpr Rows kSortRows{group::kGeneric, feature::kCollections, kSortCommands};

}  // namespace holdfast::kv
