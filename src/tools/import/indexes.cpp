#include "tools/import/indexes.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>
#include <utility>

#include "frontend/core/text.hpp"
#include "search/definition.hpp"
#include "tools/import/servers.hpp"
#include "tools/import/stored_indexes.hpp"

namespace holdfast::tools::importing {
namespace {

// Sends an FT.* query, and returns its reply, or nullopt on an error. The error is stored in
// `indexes.refusal`, unless it only means that the server has no search commands.
std::optional<resp::Value> ask_about_search(Link& server, const Words& words,
                                            ServerIndexes& indexes) {
  resp::Value reply = server.call(words);
  const std::string* error = error_in(reply);
  if (error == nullptr) return reply;
  if (lacks_command(reply) || is_error(reply, resp::ErrorCode::kNotInForce)) return std::nullopt;
  server.throw_if_passing(reply);
  indexes.refusal = *error;
  return std::nullopt;
}

void note_index(std::uint32_t database, const Words& creation, ServerIndexes& indexes) {
  const auto words = frontend::views(creation);
  auto definition = search::parse_definition(Args(words).subspan(1));
  if (definition) return indexes.defined.put(database, std::move(*definition));
  indexes.unsupported.push_back(
      fmt::format("the index {} ({})", in_quotes(creation[1]), definition.error()));
}

void note_alias(std::uint32_t database, const std::string& alias, const std::string& index,
                ServerIndexes& indexes) {
  const auto& all = indexes.defined.all();
  if (all.contains({database, index}) && !all.contains({database, alias}))
    indexes.defined.put_alias({database, alias}, index);
}

// Reads a database's indexes with FT._DEFINITIONS, which only Holdfast has. Returns false if the
// server rejects that command.
bool ask_holdfast_for_indexes(Link& server, std::uint32_t database, ServerIndexes& indexes) {
  const auto commands = ask_about_search(server, {"FT._DEFINITIONS"}, indexes);
  if (!commands) return false;
  for (const resp::Value& command : items_in(*commands)) {
    const Words words = texts_in(command);
    if (words.size() < 3) throw Failure(server.name() + " sends a malformed list of indexes");
    if (words[0] == "FT.CREATE") {
      note_index(database, words, indexes);
    } else {
      note_alias(database, words[1], words[2], indexes);
    }
  }
  return true;
}

// Reads a database's indexes with FT._LIST and FT.INFO, skipping any that is dropped in between.
// Returns false if the server has no search module or rejects the queries.
bool ask_module_for_indexes(Link& server, std::uint32_t database, const UnshownOptions& unshown,
                            ServerIndexes& indexes) {
  const auto names = ask_about_search(server, {"FT._LIST"}, indexes);
  if (!names) return false;
  for (const resp::Value& name : items_in(*names)) {
    if (const auto description = ask_about_search(server, {"FT.INFO", text_in(name)}, indexes)) {
      note_index(database, creation_of_index(text_in(name), *description, unshown), indexes);
      continue;
    }
    const resp::Value present = server.demand({"FT._LIST"});
    const bool is_dropped = std::ranges::count(items_in(present), name) == 0;
    indexes.refusal = is_dropped ? "" : "FT.INFO fails: " + indexes.refusal;
    if (!is_dropped) return false;
  }
  return true;
}

// Reads RediSearch's indexes and aliases. They all belong to database 0, although FT._LIST shows
// them in every database.
void ask_redis_for_indexes(Link& server, const Words& possible_aliases,
                           const UnshownOptions& unshown, ServerIndexes& indexes) {
  if (!ask_module_for_indexes(server, 0, unshown, indexes) || indexes.is_empty()) return;
  indexes.has_all_aliases = false;
  for (const std::string& alias : possible_aliases) {
    ServerIndexes ignored;
    if (const auto description = ask_about_search(server, {"FT.INFO", alias}, ignored))
      note_alias(0, alias, Fields::of_pairs(*description).text("index_name"), indexes);
  }
}

// Returns the definition in a form for comparison. The stop words and fields are sorted, because
// Redis reorders stop words and Valkey reorders fields.
Words comparable_words(search::Definition definition) {
  if (definition.stop_words) std::ranges::sort(*definition.stop_words);
  std::ranges::sort(definition.fields, {}, &search::Field::name);
  return search::words_of(definition);
}

// Maps the display name of each index and alias to its normalized definition.
std::map<std::string, Words> comparable_indexes(const kv::IndexDefinitions& indexes,
                                                std::optional<std::uint32_t> as_database) {
  const auto describe = [&](const char* kind, const kv::IndexDefinitions::Name& name) {
    return fmt::format("database {}: the {} {}", as_database.value_or(name.first), kind,
                       in_quotes(name.second));
  };
  std::map<std::string, Words> all;
  for (const auto& [name, defined] : indexes.all()) {
    std::ranges::copy(comparable_words(*defined.definition),
                      std::back_inserter(all[describe("index", name)]));
  }
  for (const auto& [name, index] : indexes.aliases()) all[describe("alias", name)].push_back(index);
  return all;
}

}  // namespace

ServerIndexes ask_for_indexes(Link& server, std::optional<std::uint32_t> database,
                              const Words& possible_aliases, UnshownOptions unshown) {
  constexpr std::uint64_t kFirstWithAllFlags = 20600;
  ServerIndexes indexes;
  std::optional<Product> product;  // queried only if the server is not Holdfast
  const std::uint32_t end = database ? *database + 1 : kv::kDatabasesMax;
  for (std::uint32_t number = database.value_or(0); number < end; ++number) {
    if (server.call({"SELECT", std::to_string(number)}).is_error() && number != 0) break;
    if (!product && ask_holdfast_for_indexes(server, number, indexes)) continue;
    if (!product) product.emplace(server.call({"INFO"}));
    if (product->origin != Origin::kValkey && number != 0) break;
    indexes.refusal.clear();
    if (product->origin != Origin::kValkey) {
      unshown.has_flags = product->has("search") && product->modules["search"] < kFirstWithAllFlags;
      ask_redis_for_indexes(server, possible_aliases, unshown, indexes);
      return indexes;
    }
    if (!ask_module_for_indexes(server, number, unshown, indexes)) break;
  }
  server.call({"SELECT", "0"});
  return indexes;
}

std::optional<kv::IndexDefinitions> indexes_to_import(Environment& environment, Link& source,
                                                      const File* snapshot,
                                                      const DatabaseChoice& databases,
                                                      const LeaveOut& leave_out) {
  const StoredIndexes stored = snapshot == nullptr ? StoredIndexes() : StoredIndexes(*snapshot);
  const Words names = stored.strings();
  ServerIndexes indexes = ask_for_indexes(source, databases.source, names,
                                          {std::bind_front(&StoredIndexes::find_field, &stored)});
  if (!indexes.refusal.empty()) {
    if (snapshot == nullptr || !names.empty()) {
      environment.notice(
          fmt::format("{} does not show its search indexes, so they are not copied. Its user "
                      "needs +ft._list +ft.info ~*. It says {}",
                      source.name(), in_quotes(indexes.refusal)));
    }
    return std::nullopt;
  }
  for (const std::string& index : indexes.unsupported) {
    if (!leave_out({}, index)) throw Failure("Holdfast can't store " + index + kHowToLeaveOut);
  }
  if (!indexes.has_all_aliases && names.empty())
    environment.notice("the aliases of search indexes are not copied; add them with FT.ALIASADD");
  // Finding no index does not prove that there is none, because a hosted server may hide FT._LIST.
  // So report the indexes as unknown.
  if (snapshot != nullptr && indexes.is_empty() && databases.source.value_or(0) == 0)
    return std::nullopt;
  return std::move(indexes.defined);
}

void create_indexes(const std::optional<kv::IndexDefinitions>& indexes, Destination& next) {
  if (!indexes || indexes->empty()) return;
  for (const auto& name : indexes->all() | std::views::keys) {
    next.add_words({}, {"SELECT", std::to_string(name.first)});
    for (const Words& command : indexes->commands_of(name))
      next.add({.count = 1}, frontend::views(command));
  }
  next.add_words({}, {"SELECT", "0"});
}

void replace_indexes(const kv::IndexDefinitions& present, const kv::IndexDefinitions& wanted,
                     const DatabaseChoice& databases, Destination& next) {
  const auto has = [](const kv::IndexDefinitions& indexes, std::uint32_t database,
                      const search::Definition& definition) {
    const auto* found = indexes.find(database, definition.name);
    return found != nullptr && comparable_words(*found->definition) == comparable_words(definition);
  };
  for (const auto& [name, defined] : present.all()) {
    if (has(wanted, databases.source.value_or(name.first), *defined.definition)) continue;
    next.add_words({}, {"SELECT", std::to_string(name.first)});
    next.add_words({}, {"FT._DROPINDEXIFX", name.second});
  }
  for (const auto& [name, defined] : wanted.all()) {
    Words words = search::words_of(*defined.definition);
    words.insert(words.begin(), "FT._CREATEIFNX");
    next.add_words({}, {"SELECT", std::to_string(databases.target_of(name.first))});
    next.add({}, frontend::views(words));
  }
}

bool has_same_index(Cluster& cluster, std::uint32_t database, Args creation) {
  const ServerIndexes present =
      cluster.run({}, [&](Cluster::Node& node) { return ask_for_indexes(node.link, database); });
  const auto* found = present.defined.find(database, creation[1]);
  if (found == nullptr) return false;
  if (!kv::same_word(creation[0], "ft.create")) return found->definition->name == creation[2];
  const auto wanted = search::parse_definition(creation.subspan(1));
  return wanted && comparable_words(*wanted) == comparable_words(*found->definition);
}

Words compare_indexes(Environment& environment, Link& source, Link& node,
                      const DatabaseChoice& databases) {
  const ServerIndexes copied =
      ask_for_indexes(node, databases.target ? databases.target : databases.source);
  Words aliases;
  for (const auto& name : copied.defined.aliases() | std::views::keys)
    aliases.push_back(name.second);
  // Old versions of RediSearch omit some options from FT.INFO. Take those from the target's index,
  // so that they don't show up as differences.
  const auto find_field = [&](const std::string& index, const std::string& name) {
    const auto* found = copied.defined.find(databases.target_of(0), index);
    const auto at = found == nullptr ? std::nullopt : found->definition->find(name);
    return at ? std::optional(found->definition->fields[*at]) : std::nullopt;
  };
  const ServerIndexes original = ask_for_indexes(source, databases.source, aliases, {find_field});
  if (!original.refusal.empty() || !copied.refusal.empty()) {
    const bool is_source = !original.refusal.empty();
    const std::string text =
        (is_source ? source : node).name() +
        " does not show its search indexes: " + in_quotes((is_source ? original : copied).refusal);
    if (!original.defined.empty() || !copied.defined.empty()) return {text};
    environment.notice(text);
    return {};
  }
  Words lines;
  for (const std::string& index : original.unsupported) lines.push_back(index + " can't be copied");
  auto ours = comparable_indexes(copied.defined, databases.source);
  for (const auto& [name, words] : comparable_indexes(original.defined, {})) {
    const auto copy = ours.extract(name);
    if (copy.empty() || copy.mapped() != words)
      lines.push_back(name + (copy.empty() ? " is missing in the cluster" : " differs"));
  }
  for (const std::string& name : ours | std::views::keys)
    lines.push_back(name + " is only in the cluster");
  return lines;
}

}  // namespace holdfast::tools::importing
