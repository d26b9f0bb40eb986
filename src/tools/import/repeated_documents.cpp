#include "tools/import/repeated_documents.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "base/integer.hpp"
#include "json/path.hpp"
#include "tools/common/terminal.hpp"
#include "tools/import/changed_keys.hpp"
#include "tools/import/document_text.hpp"

namespace holdfast::tools::importing {
namespace {

// A Lua script that acts like JSON.DEL, but keeps the key and its expiry even if the root becomes
// empty. To do so, it temporarily wraps the document in an array. ARGV[1] is the path without "$".
constexpr std::string_view kDeleteButKeepRoot = R"(
local key, steps, call = KEYS[1], ARGV[1], redis.call
local size = call('JSON.OBJLEN', key, '$')[1] or call('JSON.ARRLEN', key, '$')[1] or 0
if #call('JSON.TYPE', key, '$' .. steps) < size then return call('JSON.DEL', key, '$' .. steps) end
call('JSON.SET', key, '$', '[' .. call('JSON.GET', key) .. ']')
call('JSON.DEL', key, '$[0]' .. steps)
return call('JSON.SET', key, '$', call('JSON.GET', key, '[0]')))";

// Whether deleting `path` may leave the document's root empty. Only a path with a single segment,
// such as $.a, can do so, because only such a path selects children of the root.
bool may_empty_root(const json::Path& path) {
  bool has_parent = false;
  const json::Document empty = json::Document::of("{}");
  if (!path.is_root())
    path.select_parents(empty.root(), WorkLimit(), [&](const auto&) { return has_parent = true; });
  return has_parent;
}

}  // namespace

void RepeatedDocuments::add(const Place& place, Args args) {
  const auto is = [&](std::string_view name) { return kv::same_word(args[0], name); };
  if (origin == Origin::kUnknown && has_documents_) note_expiry(args);
  if (origin == Origin::kRedis8 || !is_json_command(args)) return next_.add(place, args);
  has_documents_ = true;
  // Warn about a path with a filter, because the JSON modules disagree on what filters match.
  // RedisJSON 2.4 even applies filters to numbers.
  if (args.size() > 2 && args[2].contains("[?")) name_doubt(args);
  if ((is("json.del") || is("json.forget")) && args.size() == 3) return add_deletion(place, args);
  if (origin == Origin::kRedisStack) return next_.add(place, args);
  if (is("json.set") || is("json.mset")) return add_setting(place, args);
  if (is("json.arrtrim") && args.size() == 5) return add_trimming(place, args);
  if (args.size() > 3) name_rounding(args[1], args.subspan(3));
  // Warn about commands whose result may differ from Holdfast's. Valkey's JSON.CLEAR also clears
  // strings and booleans, and its arithmetic turns a result such as 3.0 into an integer.
  if (is("json.clear") || is("json.nummultby") ||
      (is("json.numincrby") && !parse_integer(args.back())))
    name_doubt(args);
  next_.add(place, args);
}

// Handles JSON.DEL. If the root becomes empty, Redis 8 and Holdfast delete the key, but other
// servers don't. For input from those servers, a script that keeps the key replaces the command.
void RepeatedDocuments::add_deletion(const Place& place, Args args) {
  const auto path = json::Path::parse(args[2]);
  if (!path || !may_empty_root(*path)) return next_.add(place, args);
  const std::string steps = json::Path::with_dollar(args[2]).substr(1);
  const bool may_refer_to_root = !path->is_definite() && steps.contains('$');
  if (origin != Origin::kUnknown && !may_refer_to_root)
    return next_.add_words(place, {"EVAL", kDeleteButKeepRoot, "1", args[1], steps});
  name_doubt(args);
  next_.add(place, args);
}

// Handles JSON.SET and JSON.MSET. Valkey differs from Holdfast in two ways:
//  - Replacing the root removes the key's expiry. We add a PERSIST to get the same result.
//  - A path with wildcards or filters can create members. We only warn about such paths.
void RepeatedDocuments::add_setting(const Place& place, Args args) {
  next_.add(place, args);
  const std::size_t step = kv::same_word(args[0], "json.mset") ? 3 : args.size();
  for (std::size_t at = 1; at + 2 < args.size(); at += step) {
    name_rounding(args[at], args.subspan(at + 2, 1));
    const auto path = json::Path::parse(args[at + 1]);
    if (!path) continue;
    if (path->is_root() && origin == Origin::kValkey)
      next_.add_words(place.uncounted(), {"PERSIST", args[at]});
    if (path->is_root() ? expiring_.contains(std::hash<std::string_view>()(args[at]))
                        : !path->is_definite())
      name_doubt(args, at);
  }
}

// Rewrites a JSON.ARRTRIM from Valkey so that it has the same effect in Holdfast. Unlike Holdfast,
// Valkey does not count negative indexes from the end.
void RepeatedDocuments::add_trimming(const Place& place, Args args) {
  if (!args[3].starts_with('-') && !args[4].starts_with('-')) return next_.add(place, args);
  if (origin == Origin::kUnknown) {
    name_doubt(args);
    return next_.add(place, args);
  }
  const bool keeps_none = args[4].starts_with('-');
  next_.add_words(place,
                  {args[0], args[1], args[2], keeps_none ? "1" : "0", keeps_none ? "0" : args[4]});
}

void RepeatedDocuments::note_expiry(Args args) {
  if (args.size() < 2) return;
  const auto is = [&](std::string_view name) { return kv::same_word(args[0], name); };
  const auto hash_at = [&](std::size_t at) { return std::hash<std::string_view>()(args[at]); };
  if (is("pexpireat") || is("expireat") || is("pexpire") || is("expire"))
    expiring_.insert(hash_at(1));
  if (is("del") || is("unlink") || is("persist")) expiring_.erase(hash_at(1));
}

void RepeatedDocuments::name_doubt(Args args, std::size_t key_at) {
  if (!named_.emplace(args[key_at]).second) return;
  environment_.notice(fmt::format(
      "{} may differ from its source: this {} can have another result in {}",
      in_quotes(args[key_at]), in_quotes(args[0]),
      origin == Origin::kUnknown
          ? "Redis Stack or Valkey, and the input does not say which server has written it"
          : "the server that has written it"));
}

void RepeatedDocuments::name_rounding(std::string_view key, Args values) {
  for (const std::string_view value : values) {
    const std::string rounding = describe_rounding(key, value);
    if (!rounding.empty() && named_.emplace(key).second) environment_.notice(rounding);
  }
}

}  // namespace holdfast::tools::importing
