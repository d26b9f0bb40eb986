#include <algorithm>
#include <array>
#include <iterator>
#include <utility>

#include "frontend/commands/modules.hpp"
#include "frontend/commands/rows.hpp"
#include "frontend/commands/syntax.hpp"
#include "frontend/core/text.hpp"
#include "kv/core/categories.hpp"
#include "kv/core/glob.hpp"
#include "kv/core/key_positions.hpp"

namespace holdfast::frontend {
namespace {

using kv::Command;

Reply flags_of(kv::Use use) {
  std::vector<Reply> list;
  for (const auto word : std::views::split(kv::traits_of(use).flags, ' '))
    list.push_back(Reply::status(std::string(std::string_view(word))));
  return Reply::set(std::move(list));
}

Reply flags_of(const Command& spec) {
  using namespace kv::flag;
  constexpr std::array<std::pair<kv::Flags, const char*>, 12> kNames{{
      {kWrite, "write"},
      {kReadonly, "readonly"},
      {kDenyOom, "denyoom"},
      {kAdmin, "admin"},
      {kLocal, "loading"},
      {kLocal, "stale"},
      {kFast, "fast"},
      {kNoAuth, "no_auth"},
      {kMovableKeys, "movablekeys"},
      {kNoScript, "noscript"},
      {kBlocking, "blocking"},
      {kPubsub, "pubsub"},
  }};
  std::vector<Reply> names;
  for (const auto& [flag, name] : kNames) {
    if ((spec.flags & flag) != 0) names.push_back(Reply::status(name));
  }
  return Reply::set(std::move(names));
}

// {"type": type, "spec": {name: number, …}}
Reply search_step(const char* type, std::initializer_list<std::pair<const char*, int>> numbers) {
  Fields spec;
  for (const auto& [name, number] : numbers) spec.add(name, Reply::integer(number));
  return Reply::map({Reply::bulk("type"), Reply::bulk(type), Reply::bulk("spec"), spec.take()});
}

// Returns one key specification.
Reply key_spec(kv::Use use, Reply begin_search, Reply find_keys) {
  return Reply::map({Reply::bulk("flags"), flags_of(use), Reply::bulk("begin_search"),
                     std::move(begin_search), Reply::bulk("find_keys"), std::move(find_keys)});
}
// The search for the keys begins at position `first`.
Reply key_spec(kv::Use use, int first, Reply find_keys) {
  return key_spec(use, search_step("index", {{"index", first}}), std::move(find_keys));
}

// `last` counts from `first`, or from the end of the arguments if it is negative.
Reply key_range(kv::Use use, int first, int last, int step) {
  return key_spec(use, first,
                  search_step("range", {{"lastkey", last}, {"keystep", step}, {"limit", 0}}));
}

Reply key_ranges(const Command& spec) {
  const auto& [first, last, step, use, later_use, count_at, counted_step, after, after_from,
               may_store, use_in] = spec.keys;
  const auto use_at = [&](int at) { return spec.keys.use_at(static_cast<std::size_t>(at)); };
  if (count_at != 0) {
    const Reply counted =
        search_step("keynum", {{"keynumidx", 0}, {"firstkey", 1}, {"keystep", counted_step}});
    if (first == 0) return Reply::set({key_spec(use, count_at, counted)});
    return Reply::set({key_range(use_at(first), first, 0, step),
                       key_spec(use_at(count_at + 1), count_at, counted)});
  }
  if (!after.empty()) {
    Reply keyword = Reply::map({Reply::bulk("keyword"), Reply::bulk(shown_name(after)),
                                Reply::bulk("startfrom"), Reply::integer(after_from)});
    const Reply search = Reply::map(
        {Reply::bulk("type"), Reply::bulk("keyword"), Reply::bulk("spec"), std::move(keyword)});
    const Reply half = search_step("range", {{"lastkey", -1}, {"keystep", 1}, {"limit", 2}});
    return Reply::set({key_spec(use, search, half)});
  }
  if (first == 0) return Reply::set({});
  if (may_store) {
    const Reply unknown = search_step("unknown", {});
    return Reply::set(
        {key_range(use_at(first), first, 0, step), key_spec(use_at(first + 1), unknown, unknown)});
  }
  const auto from = [end = last](int at) { return end < 0 ? end : end - at; };
  if (!later_use) return Reply::set({key_range(use, first, from(first), step)});
  return Reply::set({key_range(use_at(first), first, 0, step),
                     key_range(use_at(first + step), first + step, from(first + step), step)});
}

bool is_in_category(const Command& spec, std::string_view name) {
  return (kv::categories_of(spec) & kv::find_category(name).value_or(0)) != 0;
}

// [name, arity, flags, first key, last key, step, ACL categories, tips, key specs, subcommands]
Reply info_entry(const Command& spec, const Specs& all) {
  std::vector<Reply> categories;
  for (const std::string_view name : kv::kCategoryNames) {
    if (!is_in_category(spec, name)) continue;
    categories.push_back(Reply::status("@" + std::string(name)));
  }
  Reply::Array subs;
  for (const Command* sub : subcommands(spec, all)) subs.push_back(info_entry(*sub, all));
  return Reply::array({Reply::bulk(std::string(spec.name)), Reply::integer(spec.arity),
                       flags_of(spec), Reply::integer(spec.keys.first),
                       Reply::integer(spec.keys.last), Reply::integer(spec.keys.step),
                       Reply::set(std::move(categories)), Reply::set({}), key_ranges(spec),
                       // Redis also sends a set if there are no subcommands.
                       subs.empty() ? Reply::set({}) : Reply::array(std::move(subs))});
}

// `pattern` is parsed from `value`; nullopt matches nothing.
bool in_filter(const Command& spec, std::string_view by, std::string_view value,
               const std::optional<kv::Glob>& pattern) {
  if (same_word(by, "pattern")) return pattern && pattern->matches(spec.name);
  if (same_word(by, "module")) return !value.empty() && module_of(spec) == value;
  return is_in_category(spec, value);
}

// Calls visit(spec, args, position) for each key of the command that the call asks about. For ONCE,
// `spec` and `args` belong to the command inside it. Returns an error reply if there are no keys.
template <class Visit>
std::optional<Reply> for_each_asked_key(LocalCall& call, Visit visit) {
  const kv::Args asked = call.args.subspan(2);
  const ClientCall keyed = resolve(asked);
  const Command* spec = keyed.spec();
  if (spec == nullptr) return Reply::error("ERR Invalid command specified");
  if (spec->keys.first == 0 && !spec->has(kv::flag::kMovableKeys)) {
    return Reply::error("ERR The command has no key arguments");
  }
  if (!spec->accepts(asked.size())) {
    return Reply::error("ERR Invalid number of arguments specified for command");
  }
  const Command* executed = !keyed.once ? spec : keyed.is_valid() ? keyed.row : nullptr;
  bool has_keys = executed != nullptr && executed->keys.count_at != 0;  // may have none
  if (executed != nullptr) {
    kv::for_each_key(executed->keys, keyed.args, [&](std::size_t at) {
      has_keys = true;
      visit(*executed, keyed.args, at);
    });
  }
  if (!has_keys) return Reply::error("ERR Invalid arguments specified for command");
  return std::nullopt;
}

// Clients keep this reply for routing, so it also has the commands that need newer rules.
Reply do_command(LocalCall& call) {
  const Specs all = specs_at(call.services);
  Reply::Array entries;
  for (const Command* spec : top_specs(all)) entries.push_back(info_entry(*spec, all));
  return Reply::array(std::move(entries));
}

Reply do_command_count(LocalCall& call) {
  return number_reply(top_specs(specs_at(call.services)).size());
}

// A description takes kilobytes, so a request that repeats a name could fill the memory.
std::optional<Reply> refuse_repeated_names(const LocalCall& call, const Specs& all) {
  const auto is_known = [&](std::string_view name) { return find_spec(name, all) != nullptr; };
  const auto known = std::ranges::count_if(call.args.subspan(2), is_known);
  if (std::cmp_less_equal(known, all.size())) return std::nullopt;
  return Reply::error("ERR more commands are named than exist; name each one once");
}

// COMMAND INFO [name …]: the reply contains null for an unknown name.
Reply do_command_info(LocalCall& call) {
  if (call.args.size() == 2) return do_command(call);
  const Specs all = specs_at(call.services);
  if (auto refusal = refuse_repeated_names(call, all)) return std::move(*refusal);
  Reply::Array entries;
  for (const std::string_view name : call.args.subspan(2)) {
    const Command* spec = find_spec(name, all);
    entries.push_back(spec != nullptr ? info_entry(*spec, all) : Reply::null());
  }
  return Reply::array(std::move(entries));
}

// COMMAND LIST [FILTERBY MODULE name | ACLCAT category | PATTERN pattern]
Reply do_command_list(LocalCall& call) {
  const kv::Args args = call.args;
  const bool filtered = args.size() == 5 && same_word(args[2], "filterby");
  if (args.size() != 2 && !filtered) return syntax_error();
  if (filtered && !same_word(args[3], "pattern") && !same_word(args[3], "module") &&
      !same_word(args[3], "aclcat")) {
    return syntax_error();
  }
  const auto pattern = kv::Glob::parse(filtered ? args[4] : "", kv::Case::kIgnored);
  Reply::Array names;
  for (const Command* spec : specs_at(call.services)) {
    if (filtered && !in_filter(*spec, args[3], args[4], pattern)) continue;
    names.push_back(Reply::bulk(std::string(spec->name)));
  }
  return Reply::array(std::move(names));
}

Reply do_command_getkeys(LocalCall& call) {
  Reply::Array keys;
  auto refusal = for_each_asked_key(call, [&](const Command&, kv::Args args, std::size_t at) {
    keys.push_back(Reply::bulk(std::string(args[at])));
  });
  return refusal ? std::move(*refusal) : Reply::array(std::move(keys));
}

// [[key, [flag, …]], …]
Reply do_command_getkeysandflags(LocalCall& call) {
  Reply::Array keys;
  auto refusal = for_each_asked_key(call, [&](const Command& spec, kv::Args args, std::size_t at) {
    keys.push_back(
        Reply::array({Reply::bulk(std::string(args[at])), flags_of(spec.keys.use_at(at, args))}));
  });
  return refusal ? std::move(*refusal) : Reply::array(std::move(keys));
}

// COMMAND DOCS: describes commands from the text in the command tables.

bool is_key(std::string_view name) {
  constexpr std::array<std::string_view, 6> kKeys{"destination", "key",    "key1",
                                                  "key2",        "newkey", "source"};
  return std::ranges::find(kKeys, name) != kKeys.end();
}

bool is_integer(std::string_view name) {
  constexpr std::array<std::string_view, 28> kIntegers{
      "bit",       "count",  "cursor",   "decrement", "end",      "frequency",    "id",
      "increment", "index",  "length",   "limit",     "lowest",   "milliseconds", "node",
      "numkeys",   "offset", "protocol", "rank",      "replicas", "request",      "seconds",
      "session",   "size",   "slot",     "start",     "stop",     "timeout",      "ttl"};
  return std::ranges::binary_search(kIntegers, name);
}

std::string_view type_of(const Command& spec, const Argument& argument) {
  switch (argument.type) {
    case Argument::Type::kToken:
      return "pure-token";
    case Argument::Type::kOneOf:
      return "oneof";
    case Argument::Type::kBlock:
      return "block";
    case Argument::Type::kName:
      break;
  }
  if (spec.keys.first > 0 && is_key(argument.name)) return "key";
  if (argument.name.starts_with("unix-")) return "unix-time";
  if (argument.name == "pattern") return "pattern";
  if (argument.name == "increment" && spec.has(flag::kFloatIncrement)) return "double";
  return is_integer(argument.name) ? "integer" : "string";
}

Reply describe_all(const Command& spec, const std::vector<Argument>& arguments, bool& any_key);

Reply describe(const Command& spec, const Argument& argument, bool& any_key) {
  Fields fields;
  const std::string_view type = type_of(spec, argument);
  fields.add("name", argument.name);
  fields.add("type", type);
  if (type == "key") {
    // This is the index of the key's specification in the list that COMMAND INFO returns.
    fields.add("key_spec_index", Reply::integer(spec.keys.later_use && any_key ? 1 : 0));
    any_key = true;
  }
  if (!argument.token.empty()) fields.add("token", argument.token);
  std::vector<Reply> flags;
  if (argument.optional) flags.push_back(Reply::status("optional"));
  if (argument.multiple) flags.push_back(Reply::status("multiple"));
  if (!flags.empty()) fields.add("flags", Reply::set(std::move(flags)));
  if (!argument.arguments.empty()) {
    fields.add("arguments", describe_all(spec, argument.arguments, any_key));
  }
  return fields.take();
}

Reply describe_all(const Command& spec, const std::vector<Argument>& arguments, bool& any_key) {
  Reply::Array described;
  for (const Argument& argument : arguments) {
    described.push_back(describe(spec, argument, any_key));
  }
  return Reply::array(std::move(described));
}

Reply docs_of(const Command& spec, const Specs& all) {
  Fields fields;
  fields.add("summary", spec.summary);
  fields.add("since", spec.since);
  fields.add("group", spec.group->name);
  if (const auto arguments = parse_syntax(spec.syntax); !arguments.empty()) {
    bool any_key = false;
    fields.add("arguments", describe_all(spec, arguments, any_key));
  }
  const Specs subs = subcommands(spec, all);
  Fields docs;
  for (const Command* sub : subs) docs.add(sub->name, docs_of(*sub, all));
  if (!subs.empty()) fields.add("subcommands", docs.take());
  return fields.take();
}

// COMMAND DOCS [name …]: describes the named commands, or all. Unknown names are left out.
Reply do_command_docs(LocalCall& call) {
  const Specs all = specs_at(call.services);
  if (auto refusal = refuse_repeated_names(call, all)) return std::move(*refusal);
  Specs wanted = call.args.size() == 2 ? top_specs(all) : Specs();
  for (const std::string_view name : call.args.subspan(2)) {
    if (const Command* spec = find_spec(name, all)) wanted.push_back(spec);
  }
  Fields docs;
  for (const Command* spec : wanted) docs.add(spec->name, docs_of(*spec, all));
  return docs.take();
}

}  // namespace

// clang-format off
constexpr LocalCommand kCommandTable[] = {
    {.spec = {.name = "command", .arity = -1, .categories = categories({"connection"}),
     .since = "2.8.13", .summary = "The same as COMMAND INFO without names."}, .run = do_command,
     .kind = Kind::kContainer, .at_once = AtOnce::kUnaffected, .is_at_sentinel = true},
    {.spec = {.name = "command|count", .arity = 2, .categories = categories({"connection"}),
     .since = "2.8.13", .summary = "Counts the commands, without subcommands."},
     .run = do_command_count, .at_once = AtOnce::kUnaffected, .is_at_sentinel = true},
    {.spec = {.name = "command|getkeys", .arity = -3, .categories = categories({"connection"}),
     .since = "2.8.13", .syntax = "command [argument ...]",
     .summary = "Tells which words of a request are keys."}, .run = do_command_getkeys,
     .at_once = AtOnce::kUnaffected},
    {.spec = {.name = "command|getkeysandflags", .arity = -3,
     .categories = categories({"connection"}), .since = "7.0.0", .syntax = "command [argument ...]",
     .summary = "Like COMMAND GETKEYS, and tells how each key is used."},
     .run = do_command_getkeysandflags, .at_once = AtOnce::kUnaffected},
    help_of("command|help", group::kServer, "5.0.0", categories({"connection"})),
    {.spec = {.name = "command|info", .arity = -2, .categories = categories({"connection"}),
     .since = "2.8.13", .syntax = "[command ...]",
     .summary = "Shows the arity, flags, keys and categories of commands."},
     .run = do_command_info, .at_once = AtOnce::kUnaffected, .is_at_sentinel = true},
    {.spec = {.name = "command|list", .arity = -2, .categories = categories({"connection"}),
     .since = "7.0.0", .syntax = "[FILTERBY <MODULE name | ACLCAT category | PATTERN pattern>]",
     .summary = "Names the commands, or those that fit a filter."}, .run = do_command_list,
     .at_once = AtOnce::kUnaffected, .is_at_sentinel = true},
    {.spec = {.name = "command|docs", .arity = -2, .categories = categories({"connection"}),
     .since = "7.0.0", .syntax = "[command ...]",
     .summary = "Shows the summary and the arguments of commands."}, .run = do_command_docs,
     .at_once = AtOnce::kUnaffected, .is_at_sentinel = true},
};
// clang-format on
constexpr LocalRows kCommandRows{group::kServer, kCommandTable};

}  // namespace holdfast::frontend
