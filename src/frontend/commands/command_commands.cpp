#include <algorithm>
#include <array>
#include <iterator>

#include "frontend/commands/rows.hpp"
#include "frontend/commands/syntax.hpp"
#include "frontend/text.hpp"
#include "kv/acl/categories.hpp"
#include "kv/core/glob.hpp"
#include "kv/core/key_positions.hpp"

namespace holdfast::frontend {
namespace {

using kv::CommandSpec;

Reply status_set(std::string_view words) {
  std::vector<Reply> list;
  while (!words.empty()) {
    const auto end = std::min(words.find(' '), words.size());
    list.push_back(Reply::status(std::string(words.substr(0, end))));
    words.remove_prefix(std::min(end + 1, words.size()));
  }
  return Reply::set(std::move(list));
}

Reply flags_of(const CommandSpec& spec) {
  using namespace kv::flag;
  constexpr std::array<std::pair<kv::Flags, const char*>, 11> kNames{{
      {kWrite, "write"},
      {kReadonly, "readonly"},
      {kDenyOom, "denyoom"},
      {kAdmin, "admin"},
      {kLoading, "loading"},
      {kStale, "stale"},
      {kFast, "fast"},
      {kNoAuth, "no_auth"},
      {kMovableKeys, "movablekeys"},
      {kNoScript, "noscript"},
      {kBlocking, "blocking"},
  }};
  std::vector<Reply> names;
  for (const auto& [flag, name] : kNames) {
    if ((spec.flags & flag) != 0) names.push_back(Reply::status(name));
  }
  if (spec.group == "pubsub") names.push_back(Reply::status("pubsub"));
  return Reply::set(std::move(names));
}

// {"type": type, "spec": {name: number, …}}
Reply search_step(const char* type, std::initializer_list<std::pair<const char*, int>> numbers) {
  std::vector<Reply> spec;
  for (const auto& [name, number] : numbers) {
    spec.push_back(Reply::bulk(name));
    spec.push_back(Reply::integer(number));
  }
  return Reply::map(
      {Reply::bulk("type"), Reply::bulk(type), Reply::bulk("spec"), Reply::map(std::move(spec))});
}

// Returns one key specification.
Reply key_spec(std::string_view use, Reply begin_search, Reply find_keys) {
  return Reply::map({Reply::bulk("flags"), status_set(use), Reply::bulk("begin_search"),
                     std::move(begin_search), Reply::bulk("find_keys"), std::move(find_keys)});
}
// The search for the keys begins at position `first`.
Reply key_spec(std::string_view use, int first, Reply find_keys) {
  return key_spec(use, search_step("index", {{"index", first}}), std::move(find_keys));
}

// `last` counts from `first`, or from the end of the arguments if it is negative.
Reply key_range(std::string_view use, int first, int last, int step) {
  return key_spec(use, first,
                  search_step("range", {{"lastkey", last}, {"keystep", step}, {"limit", 0}}));
}

Reply key_ranges(const CommandSpec& spec) {
  const auto& [first, last, step, use, count_at, after, after_from, may_store, counted_step] =
      spec.keys;
  const auto use_at = [&](int at) { return kv::key_use(spec, static_cast<std::size_t>(at)); };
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
  const bool is_split = use.find('|') != std::string_view::npos;
  const auto from = [end = last](int at) { return end < 0 ? end : end - at; };
  if (!is_split) return Reply::set({key_range(use, first, from(first), step)});
  return Reply::set({key_range(use_at(first), first, 0, step),
                     key_range(use_at(first + step), first + step, from(first + step), step)});
}

bool is_in_category(const CommandSpec& spec, std::string_view name) {
  return (kv::categories_of(spec) & kv::find_category(name).value_or(0)) != 0;
}

// [name, arity, flags, first key, last key, step, ACL categories, tips, key specs, subcommands]
Reply info_entry(const CommandSpec& spec) {
  std::vector<Reply> categories;
  for (const std::string_view name : kv::category_names()) {
    if (!is_in_category(spec, name)) continue;
    categories.push_back(Reply::status("@" + std::string(name)));
  }
  Reply::Array subs;
  for (const CommandSpec* sub : subcommands(spec)) subs.push_back(info_entry(*sub));
  return Reply::array({Reply::bulk(std::string(spec.name)), Reply::integer(spec.arity),
                       flags_of(spec), Reply::integer(spec.keys.first),
                       Reply::integer(spec.keys.last), Reply::integer(spec.keys.step),
                       Reply::set(std::move(categories)), Reply::set({}), key_ranges(spec),
                       // Redis also sends a set if there are no subcommands.
                       subs.empty() ? Reply::set({}) : Reply::array(std::move(subs))});
}

// `pattern` is parsed from `value`; nullopt matches nothing.
bool in_filter(const CommandSpec& spec, std::string_view by, std::string_view value,
               const std::optional<kv::Glob>& pattern) {
  if (same_word(by, "pattern")) return pattern && pattern->matches(spec.name);
  if (same_word(by, "module")) return false;
  return is_in_category(spec, value);
}

// Calls visit(spec, args, position) for each key of the command that the call asks about. For ONCE,
// `spec` and `args` belong to the command inside it. Returns an error reply if there are no keys.
template <class Visit>
std::optional<Reply> for_each_asked_key(LocalCall& call, Visit visit) {
  const kv::Args asked = call.args.subspan(2);
  const CommandSpec* spec = find_spec(asked);
  if (spec == nullptr) return Reply::error("ERR Invalid command specified");
  if (spec->keys.first == 0 && (spec->flags & kv::flag::kMovableKeys) == 0) {
    return Reply::error("ERR The command has no key arguments");
  }
  if (!kv::arity_matches(*spec, asked.size())) {
    return Reply::error("ERR Invalid number of arguments specified for command");
  }
  const kv::KeyedCommand keyed = kv::keyed_command(*spec, asked);
  bool has_keys = keyed.spec != nullptr && keyed.spec->keys.count_at != 0;  // may have none
  if (keyed.spec != nullptr) {
    kv::for_each_key(*keyed.spec, keyed.args, [&](std::size_t at) {
      has_keys = true;
      visit(*keyed.spec, keyed.args, at);
    });
  }
  if (!has_keys) return Reply::error("ERR Invalid arguments specified for command");
  return std::nullopt;
}

Reply do_command(LocalCall&) {
  Reply::Array entries;
  for (const CommandSpec* spec : top_specs()) entries.push_back(info_entry(*spec));
  return Reply::array(std::move(entries));
}

Reply do_command_count(LocalCall&) {
  return Reply::integer(static_cast<std::int64_t>(top_specs().size()));
}

// COMMAND INFO [name …]: the reply contains null for an unknown name.
Reply do_command_info(LocalCall& call) {
  if (call.args.size() == 2) return do_command(call);
  Reply::Array entries;
  for (const std::string_view name : call.args.subspan(2)) {
    const CommandSpec* spec = find_spec(name);
    entries.push_back(spec != nullptr ? info_entry(*spec) : Reply::null());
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
  for (const CommandSpec* spec : all_specs()) {
    if (filtered && !in_filter(*spec, args[3], args[4], pattern)) continue;
    names.push_back(Reply::bulk(std::string(spec->name)));
  }
  return Reply::array(std::move(names));
}

Reply do_command_getkeys(LocalCall& call) {
  Reply::Array keys;
  auto refusal = for_each_asked_key(call, [&](const CommandSpec&, kv::Args args, std::size_t at) {
    keys.push_back(Reply::bulk(std::string(args[at])));
  });
  return refusal ? std::move(*refusal) : Reply::array(std::move(keys));
}

// [[key, [flag, …]], …]
Reply do_command_getkeysandflags(LocalCall& call) {
  Reply::Array keys;
  auto refusal =
      for_each_asked_key(call, [&](const CommandSpec& spec, kv::Args args, std::size_t at) {
        keys.push_back(Reply::array(
            {Reply::bulk(std::string(args[at])), status_set(kv::key_use(spec, args, at))}));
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

std::string_view type_of(const CommandSpec& spec, const Argument& argument) {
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
  if (argument.name == "increment" && spec.name == "incrbyfloat") return "double";
  return is_integer(argument.name) ? "integer" : "string";
}

// Returns the index of the key's specification in the list that COMMAND INFO returns.
std::int64_t key_specification(const CommandSpec& spec, bool is_first_key) {
  const bool differ = spec.keys.use.find('|') != std::string_view::npos;
  return differ && !is_first_key ? 1 : 0;
}

Reply describe_all(const CommandSpec& spec, const std::vector<Argument>& arguments, bool& any_key);

Reply describe(const CommandSpec& spec, const Argument& argument, bool& any_key) {
  Fields fields;
  const std::string_view type = type_of(spec, argument);
  fields.add("name", argument.name);
  fields.add("type", type);
  if (type == "key") {
    fields.add("key_spec_index", Reply::integer(key_specification(spec, !any_key)));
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

Reply describe_all(const CommandSpec& spec, const std::vector<Argument>& arguments, bool& any_key) {
  Reply::Array described;
  for (const Argument& argument : arguments) {
    described.push_back(describe(spec, argument, any_key));
  }
  return Reply::array(std::move(described));
}

Reply docs_of(const CommandSpec& spec) {
  Fields fields;
  fields.add("summary", spec.summary);
  fields.add("since", spec.since);
  fields.add("group", spec.group);
  if (const auto arguments = parse_syntax(spec.syntax); !arguments.empty()) {
    bool any_key = false;
    fields.add("arguments", describe_all(spec, arguments, any_key));
  }
  const Specs subs = subcommands(spec);
  Fields docs;
  for (const CommandSpec* sub : subs) docs.add(sub->name, docs_of(*sub));
  if (!subs.empty()) fields.add("subcommands", docs.take());
  return fields.take();
}

// COMMAND DOCS [name …]: describes the named commands, or all. Unknown names are left out.
Reply do_command_docs(LocalCall& call) {
  Specs wanted = call.args.size() == 2 ? top_specs() : Specs();
  for (const std::string_view name : call.args.subspan(2)) {
    if (const CommandSpec* spec = find_spec(name)) wanted.push_back(spec);
  }
  Fields docs;
  for (const CommandSpec* spec : wanted) docs.add(spec->name, docs_of(*spec));
  return docs.take();
}

}  // namespace

constexpr std::array kCommandTable = {
    in_categories({"connection"},
                  row("command", -1, kNone, do_command, "server", "2.8.13", "",
                      "Returns detailed information about all commands.", Kind::kContainer)),
    in_categories({"connection"}, row("command|count", 2, kNone, do_command_count, "server",
                                      "2.8.13", "", "Returns a count of commands.")),
    in_categories({"connection"}, row("command|getkeys", -3, kNone, do_command_getkeys, "server",
                                      "2.8.13", "command [argument ...]",
                                      "Extracts the key names from an arbitrary command.")),
    in_categories({"connection"},
                  row("command|getkeysandflags", -3, kNone, do_command_getkeysandflags, "server",
                      "7.0.0", "command [argument ...]",
                      "Extracts the key names and access flags for an arbitrary command.")),
    in_categories({"connection"}, help_of("command|help", "server", "5.0.0")),
    in_categories({"connection"},
                  row("command|info", -2, kNone, do_command_info, "server", "2.8.13",
                      "[command ...]", "Returns information about one, multiple or all commands.")),
    in_categories({"connection"},
                  row("command|list", -2, kNone, do_command_list, "server", "7.0.0",
                      "[FILTERBY <MODULE name | ACLCAT category | PATTERN pattern>]",
                      "Returns a list of command names.")),
    in_categories(
        {"connection"},
        row("command|docs", -2, kNone, do_command_docs, "server", "7.0.0", "[command ...]",
            "Returns documentary information about one, multiple or all commands.")),
};
constinit const LocalRows kCommandRows = kCommandTable;

}  // namespace holdfast::frontend
