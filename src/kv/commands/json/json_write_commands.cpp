// The JSON commands that set and remove values of any kind.

#include <map>

#include "kv/commands/json/json_call.hpp"

namespace holdfast::kv {
namespace json_writes {
namespace {

using json::Compact;
using json::Document;
using json::Edits;
using json::Path;
using Version = JsonWrite::Version;

enum class Mode : std::uint8_t { kAlways, kIfMissing, kIfPresent, kMerge };

// Handles a write to a path that has no match, by adding a new object member. For example, `$.a.b`
// adds the member "b" if `$.a` is an object.
void add_member(JsonWrite& call, const Document& document, const Path& path, const Compact& value,
                Edits& edits) {
  const std::optional<std::string_view> label = path.last_label();
  if (!path.is_definite()) return call.fail(Reply::error("Err wrong static path"));
  if (!label) return call.fail(Reply::error("ERR array index out of range"));
  path.select_parents(document.root(), call.limit(), [&](const json::Value& parent) {
    if (parent.is_object()) edits.append(parent, std::string(*label) + value.text, value.depth);
    return false;
  });
}

// Returns the version of `document` that results from writing the value words[1] at the path
// words[0], or nullopt if nothing is written. `document` is null for a missing key.
std::optional<Version> with_value(JsonWrite& call, const Document* document, Args words,
                                  Mode mode) {
  const Path path = call.path(words[0]);
  const Compact value = call.value(words[1]);
  if (document == nullptr) {
    if (mode == Mode::kIfPresent) return std::nullopt;
    if (!path.is_root()) call.fail(Reply::error("ERR new objects must be created at the root"));
    return call.whole(value, nullptr);
  }
  Edits edits = call.edits();
  if (mode == Mode::kIfMissing) {
    if (path.is_definite() && call.first_match(*document, path)) return std::nullopt;
    add_member(call, *document, path, value, edits);
    return call.apply(edits, *document);
  }
  if (path.is_root() && mode != Mode::kMerge) return call.whole(value, document);
  const Document patch = mode == Mode::kMerge ? Document::of(value.text) : Document();
  bool has_match = false;
  call.for_each_target(*document, path, [&](const json::Value& match) {
    has_match = true;
    if (mode == Mode::kMerge) {
      edits.merge(match, patch.root(), value.depth, call.limit());
    } else {
      edits.replace(match, value.text, value.depth);
    }
  });
  if (has_match && edits.empty()) return Version{document->clone()};
  if (!has_match && mode != Mode::kIfPresent) add_member(call, *document, path, value, edits);
  return call.apply(edits, *document);
}

Reply set_or_merge(Execution& execution, Args args, Mode mode, std::string_view event) {
  OptionReader in(args.subspan(4));
  if (mode == Mode::kAlways && !in.set("nx", mode, Mode::kIfMissing))
    in.set("xx", mode, Mode::kIfPresent);
  if (in.take("format") || in.take("fpha"))
    in.fail("ERR the options FORMAT and FPHA are not supported");
  if (auto error = in.finish()) return std::move(*error);
  JsonWrite call(execution, args);
  std::optional<Version> version = with_value(call, call.find(args[1]), args.subspan(2), mode);
  Reply reply = version ? Reply::ok() : Reply::null();
  return call.commit(args[1], std::move(version), event, std::move(reply));
}

Reply set(Execution& execution, Args args) {
  return set_or_merge(execution, args, Mode::kAlways, "json.set");
}

Reply merge(Execution& execution, Args args) {
  return set_or_merge(execution, args, Mode::kMerge, "json.merge");
}

// Each (key, path, value) triple sees the effects of earlier ones. Nothing is stored unless all are
// valid.
Reply mset(Execution& execution, Args args) {
  if (args.size() % 3 != 1) return wrong_arity("json.mset");
  JsonWrite call(execution, args);
  std::map<std::string_view, Version> versions;
  for (std::size_t at = 1; at < args.size() && call.is_ok(); at += 3) {
    const auto earlier = versions.find(args[at]);
    const Document* old =
        earlier != versions.end() ? &earlier->second.document : call.find(args[at]);
    auto version = with_value(call, old, args.subspan(at + 1), Mode::kAlways);
    if (!version) continue;
    // A wildcard path copies the value to many places, so a short command can add a lot of data.
    // Count all growth beyond one copy of the value toward the command's memory limit.
    const std::uint64_t given = (old == nullptr ? 0 : old->weight()) + args[at + 2].size();
    call.hold(std::max(version->document.weight(), given) - given);
    Version& latest = versions[args[at]];
    latest.document = std::move(version->document);
    latest.unshared_bytes += version->unshared_bytes;
  }
  if (!call.is_ok()) return call.finish();
  for (std::size_t at = 1; at < args.size(); at += 3) {
    if (auto changed = versions.extract(args[at]))
      call.store(args[at], std::move(changed.mapped()), "json.mset");
  }
  return Reply::ok();
}

std::optional<Reply> find_error_of_mset(Args args) {
  for (std::size_t at = 1; at + 2 < args.size(); at += 3) {
    if (const auto path = Path::parse_argument(args[at + 1]); !path)
      return Reply::error("ERR " + path.error());
    if (const auto value = json::to_compact(args[at + 2]); !value)
      return Reply::error("ERR " + value.error());
  }
  return std::nullopt;
}

// Executes JSON.DEL. As in Redis 8, removing the root's last child deletes the whole key.
Reply del(Execution& execution, Args args) {
  JsonWrite call(execution, args);
  call.allow_words(3);
  const Document* document = call.find(args[1]);
  const Path path = call.path_at(2);
  if (document == nullptr) return call.finish(Reply::integer(0));
  std::size_t count = 1;
  if (!path.is_root()) {
    Edits edits = call.edits();
    call.for_each_target(*document, path,
                         [&](const json::Value& match) { edits.erase(match, match); });
    std::optional<Version> version = call.apply(edits, *document);
    count = version ? version->changes : 0;
    if (!version || version->document.root().child(0))
      return call.commit(args[1], std::move(version), "json.del", size_reply(count));
  }
  if (!call.is_ok()) return call.finish();
  execution.keyspace().erase(args[1]);
  execution.keyspace().report(EventClass::kModule, "json.del", args[1]);
  return size_reply(count);
}

Reply clear(Execution& execution, Args args) {
  JsonWrite call(execution, args);
  call.allow_words(3);
  const Document* document = call.find(args[1]);
  if (document == nullptr) return call.finish(no_json_key());
  Edits edits = call.edits();
  call.for_each_target(*document, call.path_at(2), [&](const json::Value& match) {
    if (match.child(0)) edits.replace(match, match.is_array() ? "[]" : "{}");
    if (match.is_number() && json::to_double(match.number()) != 0) edits.replace(match, "0");
  });
  std::optional<Version> version = call.apply(edits, *document);
  const std::size_t count = version ? version->changes : 0;
  return call.commit(args[1], std::move(version), "json.clear", size_reply(count));
}

// JSONPath filters can reveal a document's contents, so these commands also need read permission.
// clang-format off
constexpr Command kCommands[] = {
    {.name = "json.clear", .arity = -2, .flags = kFrees, .keys = one_key(Use::kReadUpdate),
     .run = clear, .since = "8.0.0", .syntax = "key [path]",
     .summary = "Empties arrays and objects in a document, and sets numbers to 0."},
    {.name = "json.del", .arity = -2, .flags = kFrees, .keys = one_key(Use::kReadUpdate),
     .run = del, .since = "8.0.0", .syntax = "key [path]",
     .summary = "Deletes a document, or values in it."},
    {.name = "json.forget", .arity = -2, .flags = kFrees, .keys = one_key(Use::kReadUpdate),
     .run = del, .since = "8.0.0", .syntax = "key [path]",
     .summary = "The same as JSON.DEL."},
    {.name = "json.merge", .arity = -4, .flags = kGrows, .keys = one_key(Use::kReadUpdate),
     .run = merge, .since = "8.0.0", .syntax = "key path value",
     .summary = "Applies a merge patch to a document, or to values in it."},
    {.name = "json.mset", .arity = -4, .flags = kGrows | flag::kSplits,
     .keys = {1, -1, 3, Use::kReadUpdate}, .run = mset,
     .find_error = find_error_of_mset, .since = "8.0.0", .syntax = "key path value [key path value ...]",
     .summary = "Sets several documents, or values in them."},
    {.name = "json.set", .arity = -4, .flags = kGrows, .keys = one_key(Use::kReadUpdate),
     .run = set, .since = "8.0.0", .syntax = "key path value [NX | XX]",
     .summary = "Sets a document, or values in it."},
};
// clang-format on

}  // namespace
}  // namespace json_writes

extern constexpr Rows kJsonWriteRows{group::kJson, feature::kDocuments, json_writes::kCommands};

}  // namespace holdfast::kv
