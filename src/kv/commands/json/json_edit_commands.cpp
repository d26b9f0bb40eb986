// The JSON commands that change values of one JSON type, such as arrays. For a JSONPath, the reply
// has an item per match, which is null for a match of the wrong type. For a legacy path, the reply
// is the item of the last match that has the right type.

#include <absl/numeric/int128.h>

#include <cmath>

#include "kv/commands/json/json_call.hpp"

namespace holdfast::kv {
namespace json_edits {
namespace {

using json::Number;
using Spelling = JsonCall::Spelling;
using Item = std::optional<Reply>;  // nullopt for a match of the wrong JSON type

constexpr std::string_view kNoArray = "not an array";

class PathEdit : public JsonWrite {
 public:
  using Change = absl::FunctionRef<Item(const json::Value&, json::Edits&)>;

  PathEdit(Execution& execution, Args args, std::string_view path_text, std::string_view event)
      : JsonWrite(execution, args),
        key_(args[1]),
        event_(event),
        document_(find(key_)),
        path_(path(path_text)) {}

  bool is_legacy() const { return path_.is_legacy(); }

  // Calls `change` for each match of the path, stores the result, and returns the command's reply.
  //
  // `cause` and `spelling` are for the error "Path '…' does not exist or <cause>". A legacy path
  // gets that error if it matches no value of the right type. `spelling` chooses ".a" or "$.a".
  Reply run(std::string_view cause, Change change, Spelling spelling = Spelling::kDollar) {
    if (document_ == nullptr) return finish(no_json_key());
    json::Edits changes = edits();
    Reply::Array items;
    Item last;
    const auto visit = [&](const json::Value& match) {
      Item item = change(match, changes);
      if (!is_legacy()) {
        items.push_back(std::move(item).value_or(Reply::null()));
      } else if (item) {
        last = std::move(item);
      }
    };
    if (is_legacy()) {
      for_each_target(*document_, path_, visit);
    } else {
      for_each_match(*document_, path_, visit);
    }
    if (is_legacy() && !last) fail(missing_path(spelling, cause));
    return commit(key_, apply(changes, *document_), event_,
                  last ? std::move(*last) : Reply::array(std::move(items)));
  }

  json::Compact elements(Args texts) {
    json::Compact all = value(texts.front());
    for (const std::string_view text : texts.subspan(1)) {
      const json::Compact one = value(text);
      all.text.append(1, ',').append(one.text);
      all.depth = std::max(all.depth, one.depth);
    }
    return all;
  }

 private:
  std::string_view key_;
  std::string_view event_;
  const json::Document* document_;
  json::Path path_;
};

enum class Operation : bool { kAdd, kMultiply };

// Adds or multiplies two numbers. Two integers give an exact integer, or an overflow error. An
// integer result above INT64_MAX is allowed only if an operand is above INT64_MAX too.
std::expected<Number, const char*> calculate(Operation operation, const Number& left,
                                             const Number& right) {
  const bool adds = operation == Operation::kAdd;
  const double a = json::to_double(left), b = json::to_double(right);
  const double rounded = adds ? a + b : a * b;
  if (!std::isfinite(rounded)) return std::unexpected("result is not a number");
  if (std::holds_alternative<double>(left) || std::holds_alternative<double>(right)) return rounded;
  if (std::abs(rounded) < 0x1p65) {
    const auto widen = [](auto number) { return absl::int128(number); };
    const absl::int128 x = std::visit(widen, left), y = std::visit(widen, right);
    const absl::int128 exact = adds ? x + y : x * y;
    if (exact >= INT64_MIN && exact <= INT64_MAX) return static_cast<std::int64_t>(exact);
    if (std::max(x, y) > INT64_MAX && exact > 0 && exact <= UINT64_MAX)
      return static_cast<std::uint64_t>(exact);
  }
  return std::unexpected("ERR numeric overflow");
}

// Executes JSON.NUMINCRBY or JSON.NUMMULTBY. The reply is JSON text in RESP2, and an array of
// numbers in RESP3.
Reply change_numbers(Execution& execution, Args args, Operation operation, std::string_view event) {
  PathEdit edit(execution, args, args[2], event);
  const std::optional<Number> operand = json::read_number(edit.value(args[3]).text);
  if (!operand) edit.fail(Reply::error("bad input number"));
  std::string texts(1, '['), text;
  const auto change = [&](const json::Value& match, json::Edits& edits) -> Item {
    if (texts.size() > 1) texts += ',';
    if (!match.is_number()) {
      texts += "null";
      return std::nullopt;
    }
    const auto result = calculate(operation, match.number(), *operand);
    if (!result) {
      edit.fail(Reply::error(result.error()));
      return std::nullopt;
    }
    text.clear();
    json::append_number(text, *result);
    edits.replace(match, text);
    texts += text;
    return json_number_reply(*result);
  };
  Reply numbers = edit.run("does not contains a number", change);
  if (numbers.is_error()) return numbers;
  if (edit.is_legacy())
    return Reply::by_protocol(Reply::bulk(std::move(text)), Reply::array(Reply::Array(1, numbers)));
  return Reply::by_protocol(Reply::bulk(std::move(texts) + ']'), std::move(numbers));
}

Reply increment(Execution& execution, Args args) {
  return change_numbers(execution, args, Operation::kAdd, "json.numincrby");
}

Reply multiply(Execution& execution, Args args) {
  return change_numbers(execution, args, Operation::kMultiply, "json.nummultby");
}

Reply toggle(Execution& execution, Args args) {
  PathEdit edit(execution, args, args[2], "json.toggle");
  return edit.run("not a bool", [&](const json::Value& match, json::Edits& edits) -> Item {
    if (match.kind() != json::Kind::kBoolean) return std::nullopt;
    const std::string_view text = match.boolean() ? "false" : "true";
    edits.replace(match, text);
    return edit.is_legacy() ? Reply::bulk_of(text) : flag_reply(!match.boolean());
  });
}

Reply string_append(Execution& execution, Args args) {
  PathEdit edit(execution, args, args.size() > 3 ? args[2] : ".", "json.strappend");
  edit.allow_words(4);
  const std::string text = edit.value(args.back()).text;
  if (!text.starts_with('"'))
    return edit.finish(wrong_json_type("string", json::Document::of(text).root()));
  const std::string_view escaped = std::string_view(text).substr(1, text.size() - 2);
  const std::size_t added = json::unescape(std::string(escaped)).size();
  return edit.run("not a string", [&](const json::Value& match, json::Edits& edits) -> Item {
    if (!match.is_string()) return std::nullopt;
    edits.extend_string(match, escaped);
    return size_reply(match.size() + added);
  });
}

Reply array_append(Execution& execution, Args args) {
  PathEdit edit(execution, args, args[2], "json.arrappend");
  const json::Compact added = edit.elements(args.subspan(3));
  const auto change = [&](const json::Value& match, json::Edits& edits) -> Item {
    if (!match.is_array()) return std::nullopt;
    edits.append(match, added.text, added.depth);
    return size_reply(match.size() + args.size() - 3);
  };
  return edit.run(kNoArray, change, Spelling::kGiven);
}

Reply array_insert(Execution& execution, Args args) {
  PathEdit edit(execution, args, args[2], "json.arrinsert");
  const std::int64_t index = edit.integer_at(3);
  const json::Compact added = edit.elements(args.subspan(4));
  return edit.run(kNoArray, [&](const json::Value& match, json::Edits& edits) -> Item {
    if (!match.is_array()) return std::nullopt;
    const std::int64_t size = match.size();
    if (index < -size || index > size) {
      edit.fail(Reply::error("ERR index out of bounds"));
    } else if (index == size) {
      edits.append(match, added.text, added.depth);
    } else {
      edits.insert_before(match.child(nearest_element(index, size)).value(), added.text,
                          added.depth);
    }
    return Reply::integer(size + std::ssize(args) - 4);
  });
}

Reply array_pop(Execution& execution, Args args) {
  if (args.size() > 3 && same_word(args[2], "format") && !parse_integer(args[3]))
    return Reply::error("ERR the option FORMAT of JSON.ARRPOP is not supported");
  PathEdit edit(execution, args, args.size() > 2 ? args[2] : ".", "json.arrpop");
  edit.allow_words(4);
  const std::int64_t index = edit.integer_at(3, -1);
  return edit.run(kNoArray, [&](const json::Value& match, json::Edits& edits) -> Item {
    if (!match.is_array()) return std::nullopt;
    const auto popped = match.child(index == 0 ? 0 : nearest_element(index, match.size()));
    if (!popped) return Reply::null();
    edits.erase(*popped, *popped);
    std::string text;
    edit.append_text(*popped, text);
    return Reply::bulk(std::move(text));
  });
}

Reply array_trim(Execution& execution, Args args) {
  PathEdit edit(execution, args, args[2], "json.arrtrim");
  const std::int64_t start = edit.integer_at(3), stop = edit.integer_at(4);
  return edit.run(kNoArray, [&](const json::Value& match, json::Edits& edits) -> Item {
    if (!match.is_array()) return std::nullopt;
    const std::uint32_t size = match.size();
    const std::uint32_t first = nearest_element(start, size), last = nearest_element(stop, size);
    if (size == 0 || start >= size || first > last) {
      edits.replace(match, "[]");
      return Reply::integer(0);
    }
    if (first > 0) edits.erase(match.child(0).value(), match.child(first - 1).value());
    if (last + 1 < size) edits.erase(match.child(last + 1).value(), match.child(size - 1).value());
    return size_reply(last + 1 - first);
  });
}

// clang-format off
constexpr Command kCommands[] = {
    {.name = "json.arrappend", .arity = -4, .flags = kGrows, .keys = one_key(Use::kReadUpdate),
     .run = array_append, .since = "8.0.0", .syntax = "key path value [value ...]",
     .summary = "Appends values to arrays in a document."},
    {.name = "json.arrinsert", .arity = -5, .flags = kGrows, .keys = one_key(Use::kReadUpdate),
     .run = array_insert, .since = "8.0.0", .syntax = "key path index value [value ...]",
     .summary = "Inserts values into arrays in a document."},
    {.name = "json.arrpop", .arity = -2, .flags = kFrees, .keys = one_key(Use::kReadUpdate),
     .run = array_pop, .since = "8.0.0", .syntax = "key [path [index]]",
     .summary = "Removes and returns an element of arrays in a document."},
    {.name = "json.arrtrim", .arity = 5, .flags = kFrees, .keys = one_key(Use::kReadUpdate),
     .run = array_trim, .since = "8.0.0", .syntax = "key path start stop",
     .summary = "Keeps only a range of arrays in a document."},
    {.name = "json.numincrby", .arity = 4, .flags = kGrows, .keys = one_key(Use::kReadUpdate),
     .run = increment, .since = "8.0.0", .syntax = "key path value",
     .summary = "Adds to numbers in a document."},
    {.name = "json.nummultby", .arity = 4, .flags = kGrows, .keys = one_key(Use::kReadUpdate),
     .run = multiply, .since = "8.0.0", .syntax = "key path value",
     .summary = "Multiplies numbers in a document."},
    {.name = "json.strappend", .arity = -3, .flags = kGrows, .keys = one_key(Use::kReadUpdate),
     .run = string_append, .since = "8.0.0", .syntax = "key [path] value",
     .summary = "Appends to strings in a document."},
    {.name = "json.toggle", .arity = 3, .flags = kGrows, .keys = one_key(Use::kReadUpdate),
     .run = toggle, .since = "8.0.0", .syntax = "key path",
     .summary = "Inverts booleans in a document."},
};
// clang-format on

}  // namespace
}  // namespace json_edits

extern constexpr Rows kJsonEditRows{group::kJson, feature::kDocuments, json_edits::kCommands};

}  // namespace holdfast::kv
