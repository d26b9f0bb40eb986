#include "lincheck/history.hpp"

#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <utility>

#include "base/check.hpp"
#include "base/overload.hpp"
#include "lincheck/collections.hpp"

namespace holdfast::lincheck {

namespace {

// A kCollection has the name of its command.
constexpr std::array<std::pair<Kind, std::string_view>, 8> kNames{{{Kind::kPut, "put"},
                                                                   {Kind::kAppend, "append"},
                                                                   {Kind::kGet, "get"},
                                                                   {Kind::kIncr, "incr"},
                                                                   {Kind::kDel, "del"},
                                                                   {Kind::kMset, "mset"},
                                                                   {Kind::kMget, "mget"},
                                                                   {Kind::kPersist, "persist"}}};

constexpr std::size_t kShown = 48;  // bytes; longer values are shortened

void add_escaped(std::string_view bytes, std::string& text) {
  for (const char byte : bytes) {
    const auto code = static_cast<unsigned char>(byte);
    if (byte == '"' || byte == '\\') {
      text += {'\\', byte};
    } else if (code >= 0x20 && code < 0x7f) {
      text += byte;
    } else {
      text += fmt::format("\\x{:02x}", code);
    }
  }
}

std::string in_quotes(std::string_view bytes) {
  std::string text = "\"";
  if (bytes.size() <= kShown) {
    add_escaped(bytes, text);
    return text + "\"";
  }
  add_escaped(bytes.substr(0, kShown / 2), text);
  text += "…";
  add_escaped(bytes.substr(bytes.size() - kShown / 2), text);
  return text + "\" (" + std::to_string(bytes.size()) + " bytes)";
}

bool takes_many_keys(Kind kind) {
  return kind == Kind::kDel || kind == Kind::kMset || kind == Kind::kMget;
}

std::size_t values_expected(const Operation& operation) {
  switch (operation.kind) {
    case Kind::kPut:
    case Kind::kAppend:
      return 1;
    case Kind::kMset:
      return operation.keys.size();
    case Kind::kCollection:
      return operation.command->arguments;
    case Kind::kGet:
    case Kind::kIncr:
    case Kind::kDel:
    case Kind::kMget:
    case Kind::kPersist:
      return 0;
  }
  return 0;
}

bool output_fits(const Operation& operation) {
  if (std::holds_alternative<std::monostate>(operation.output)) return true;
  const auto* found = std::get_if<std::vector<OptionalValue>>(&operation.output);
  switch (operation.kind) {
    case Kind::kPut:
    case Kind::kMset:
      return false;
    case Kind::kGet:
    case Kind::kMget:
      return found != nullptr && found->size() == operation.keys.size();
    case Kind::kAppend:
    case Kind::kIncr:
    case Kind::kDel:
    case Kind::kPersist:
      return found == nullptr;
    case Kind::kCollection: {
      const Answer answer = operation.command->answer;
      if (answer == Answer::kNumber) return found == nullptr;
      return found != nullptr && (answer == Answer::kElements || found->size() == 1);
    }
  }
  return false;
}

Operation make(std::uint64_t client, Kind kind, std::vector<std::string> keys,
               std::vector<std::string> values, std::int64_t call_ns) {
  Operation operation;
  operation.client = client;
  operation.kind = kind;
  operation.keys = std::move(keys);
  operation.values = std::move(values);
  operation.call_ns = call_ns;
  return operation;
}

}  // namespace

Operation put(std::uint64_t client, std::string key, std::string value, std::int64_t call_ns) {
  return make(client, Kind::kPut, {std::move(key)}, {std::move(value)}, call_ns);
}

Operation append(std::uint64_t client, std::string key, std::string value, std::int64_t call_ns) {
  return make(client, Kind::kAppend, {std::move(key)}, {std::move(value)}, call_ns);
}

Operation get(std::uint64_t client, std::string key, std::int64_t call_ns) {
  return make(client, Kind::kGet, {std::move(key)}, {}, call_ns);
}

Operation incr(std::uint64_t client, std::string key, std::int64_t delta, std::int64_t call_ns) {
  Operation operation = make(client, Kind::kIncr, {std::move(key)}, {}, call_ns);
  operation.delta = delta;
  return operation;
}

Operation del(std::uint64_t client, std::vector<std::string> keys, std::int64_t call_ns) {
  return make(client, Kind::kDel, std::move(keys), {}, call_ns);
}

Operation mset(std::uint64_t client, std::vector<std::string> keys, std::vector<std::string> values,
               std::int64_t call_ns) {
  CHECK(keys.size() == values.size());
  return make(client, Kind::kMset, std::move(keys), std::move(values), call_ns);
}

Operation mget(std::uint64_t client, std::vector<std::string> keys, std::int64_t call_ns) {
  return make(client, Kind::kMget, std::move(keys), {}, call_ns);
}

Operation persist(std::uint64_t client, std::string key, std::int64_t call_ns) {
  return make(client, Kind::kPersist, {std::move(key)}, {}, call_ns);
}

Operation collection(std::uint64_t client, std::string_view command, std::vector<std::string> keys,
                     std::vector<std::string> arguments, std::int64_t call_ns) {
  Operation operation =
      make(client, Kind::kCollection, std::move(keys), std::move(arguments), call_ns);
  operation.command = find_collection_command(command);
  CHECK(operation.command != nullptr);
  return operation;
}

bool is_read(const Operation& operation) {
  if (operation.kind == Kind::kCollection) return operation.command->is_read;
  return operation.kind == Kind::kGet || operation.kind == Kind::kMget;
}

std::string_view name(const Operation& operation) {
  return operation.kind == Kind::kCollection ? operation.command->name : name(operation.kind);
}

std::string_view name(Kind kind) {
  for (const auto& [known, text] : kNames) {
    if (known == kind) return text;
  }
  return {};
}

std::optional<Kind> find_kind(std::string_view text) {
  for (const auto& [kind, known] : kNames) {
    if (known == text) return kind;
  }
  return std::nullopt;
}

std::optional<std::string> defect(const Operation& operation) {
  const std::string kind(name(operation));
  if (operation.keys.empty()) return kind + " needs a key";
  const std::size_t keys = operation.kind == Kind::kCollection ? operation.command->keys : 1;
  if (operation.keys.size() != keys && !takes_many_keys(operation.kind)) {
    return kind + (keys == 1 ? " takes one key" : " takes two keys");
  }
  if (const std::size_t expected = values_expected(operation);
      operation.values.size() != expected) {
    return kind + " needs " + std::to_string(expected) + " values here, not " +
           std::to_string(operation.values.size());
  }
  if (!output_fits(operation)) return "the output does not fit " + kind;
  if (operation.return_ns && *operation.return_ns < operation.call_ns) {
    return "the operation returned before it was called";
  }
  const bool has_output = !std::holds_alternative<std::monostate>(operation.output);
  if (!operation.return_ns && has_output) return "the operation has an output but did not return";
  if (operation.expires_ns && operation.kind != Kind::kPut)
    return "the operation " + kind + " can't set an expiry time";
  if (operation.kind == Kind::kPersist && operation.return_ns && !has_output) {
    return "a persist that returned needs an output";
  }
  return std::nullopt;
}

std::string describe(const OptionalValue& found) {
  return found ? in_quotes(*found) : "nothing";
}

std::string describe(const Operation& operation) {
  std::string text(name(operation));
  const bool has_pairs = operation.kind == Kind::kMset;
  for (std::size_t i = 0; i < operation.keys.size(); ++i) {
    text += " " + in_quotes(operation.keys[i]);
    if (has_pairs) text += "=" + in_quotes(operation.values[i]);
  }
  for (const std::string& value : operation.values) {
    if (!has_pairs) text += " " + in_quotes(value);
  }
  if (operation.kind == Kind::kIncr && operation.delta != 1) {
    text += " by " + std::to_string(operation.delta);
  }
  if (operation.expires_ns) text += " until " + std::to_string(*operation.expires_ns);
  if (!operation.return_ns) return text + " -> unknown outcome";
  std::visit(Overload{[](std::monostate) {},
                      [&](const std::vector<OptionalValue>& found) {
                        text += " ->";
                        for (const OptionalValue& one : found) text += " " + describe(one);
                      },
                      [&](std::int64_t number) { text += " -> " + std::to_string(number); }},
             operation.output);
  return text;
}

}  // namespace holdfast::lincheck
