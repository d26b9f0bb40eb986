#include "tools/import/indexes.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>
#include <set>
#include <utility>

#include "frontend/core/text.hpp"
#include "kv/rdb/rdb_module.hpp"
#include "search/definition.hpp"
#include "tools/import/index_description.hpp"
#include "tools/import/servers.hpp"
#include "tools/import/snapshot_reader.hpp"

namespace holdfast::tools::importing {
namespace {

// Returns nullopt for an error, and notes it unless the server just has no search.
std::optional<resp::Value> ask_about_search(Link& server, const Words& words,
                                            ServerIndexes& indexes) {
  resp::Value reply = server.call(words);
  const std::string* error = error_in(reply);
  if (error == nullptr) return reply;
  if (lacks_command(reply) || is_error(reply, resp::ErrorCode::kNotInForce)) return std::nullopt;
  if (resp::classify_error(*error).is_passing()) server.throw_if_error(reply, words[0]);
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

// Returns false if the server does not answer as Holdfast does.
bool ask_holdfast_for_indexes(Link& server, std::uint32_t database, ServerIndexes& indexes) {
  const auto commands = ask_about_search(server, {"FT._DEFINITIONS"}, indexes);
  if (!commands) return false;
  for (const resp::Value& command : items_in(*commands)) {
    Words words;
    for (const resp::Value& word : items_in(command)) words.push_back(text_in(word));
    if (words.size() < 3) throw Failure(server.name() + " sends a malformed list of indexes");
    if (words[0] == "FT.CREATE") {
      note_index(database, words, indexes);
    } else {
      note_alias(database, words[1], words[2], indexes);
    }
  }
  return true;
}

// Redis has indexes only in database 0. An index may be dropped between the questions.
void ask_redis_for_indexes(Link& server, const Words& possible_aliases, ServerIndexes& indexes) {
  const auto names = ask_about_search(server, {"FT._LIST"}, indexes);
  if (!names || items_in(*names).empty()) return;
  indexes.has_all_aliases = false;
  for (const resp::Value& name : items_in(*names)) {
    if (const auto description = ask_about_search(server, {"FT.INFO", text_in(name)}, indexes)) {
      note_index(0, creation_of_index(text_in(name), *description), indexes);
      continue;
    }
    const resp::Value present = server.demand({"FT._LIST"});
    const bool is_dropped = std::ranges::count(items_in(present), name) == 0;
    indexes.refusal = is_dropped ? "" : "FT.INFO fails: " + indexes.refusal;
    if (!is_dropped) return;
  }
  for (const std::string& alias : possible_aliases) {
    ServerIndexes ignored;
    if (const auto description = ask_about_search(server, {"FT.INFO", alias}, ignored))
      note_alias(0, alias, Fields::of_pairs(*description).text("index_name"), indexes);
  }
}

// Returns all strings that the search module has put before the keys. In any version of its format,
// the aliases are among them.
Words strings_of_search_module(const File& snapshot) {
  constexpr std::size_t kHeaderBytes = 9;
  FileSource bytes(snapshot);
  Input input(bytes);
  if (!is_snapshot(input)) return {};
  RdbInput in(input);
  in.pass(kHeaderBytes);
  Words strings;
  for (unsigned opcode = in.byte();; opcode = in.byte()) {
    if (opcode == kv::rdb::kAuxiliary) {
      in.pass_string();
      in.pass_string();
    } else if (opcode == kv::rdb::kModuleData) {
      in.pass_module_data(kv::ModuleId{in.length()}.name() == "ft_index0" ? &strings : nullptr);
    } else {
      break;
    }
  }
  std::set<std::string> distinct;
  for (const std::string& string : strings) distinct.insert(string.substr(0, string.find('\0')));
  distinct.erase("");
  return {distinct.begin(), distinct.end()};
}

// Redis lists its stop words in an order of its own.
Words comparable_words(search::Definition definition) {
  if (definition.stop_words) std::ranges::sort(*definition.stop_words);
  return search::words_of(definition);
}

// Maps the description of each index and alias to what must be equal.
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
                              const Words& possible_aliases) {
  ServerIndexes indexes;
  const std::uint32_t end = database ? *database + 1 : kv::kDatabasesMax;
  for (std::uint32_t number = database.value_or(0); number < end; ++number) {
    if (server.call({"SELECT", std::to_string(number)}).is_error() && number != 0) break;
    if (ask_holdfast_for_indexes(server, number, indexes)) continue;
    if (number != 0) break;
    indexes.refusal.clear();
    ask_redis_for_indexes(server, possible_aliases, indexes);
    return indexes;
  }
  server.call({"SELECT", "0"});
  return indexes;
}

std::optional<kv::IndexDefinitions> indexes_to_import(Environment& environment, Link& source,
                                                      const File* snapshot,
                                                      const DatabaseChoice& databases,
                                                      const LeaveOut& leave_out) {
  const Words names = snapshot == nullptr ? Words() : strings_of_search_module(*snapshot);
  ServerIndexes indexes = ask_for_indexes(source, databases.source, names);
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
    if (!leave_out({}, index))
      throw Failure("Holdfast can't store " + index + ". --skip-unsupported goes on without it");
  }
  if (!indexes.has_all_aliases && names.empty())
    environment.notice("the aliases of search indexes are not copied; add them with FT.ALIASADD");
  // A hosted server may hide FT._LIST, although its snapshot has indexes.
  if (indexes.has_all_aliases && !names.empty() && databases.source.value_or(0) == 0)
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
  const ServerIndexes original = ask_for_indexes(source, databases.source, aliases);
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
