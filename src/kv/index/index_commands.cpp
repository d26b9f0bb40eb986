// The commands that change the definitions of search indexes; see docs/search.md.

#include "kv/index/index_commands.hpp"

#include <algorithm>
#include <utility>

#include "base/integer.hpp"
#include "kv/commands/rows.hpp"
#include "kv/core/text.hpp"
#include "kv/request/command_table.hpp"
#include "resp/errors.hpp"
#include "search/definition.hpp"

namespace holdfast::kv {
namespace {

constexpr std::uint64_t kWorkPerDefiningWord = 400;

// Whether a command fails if its change has been made already. For example, FT.CREATE fails if the
// index exists. The commands whose names end with IFNX or IFX reply OK instead.
enum class Repetition : bool { kFails, kSucceeds };

Reply when_repeated(Repetition repetition, Reply error) {
  return repetition == Repetition::kFails ? std::move(error) : Reply::ok();
}

const search::Definition* find_definition(const Execution& execution, std::string_view name) {
  const auto* defined = execution.databases.indexes().find(execution.database, name);
  return defined == nullptr ? nullptr : defined->definition.get();
}

search::Syntax syntax_of(const Execution& execution) {
  return has(execution.rules, feature::kIndexTuning) ? search::Syntax::kWithTuning
                                                     : search::Syntax::kWithoutTuning;
}

bool may_define(const Execution& execution, Args args, const search::Definition& definition) {
  return execution.user == nullptr ||
         execution.user->may_use_prefixes(*parse_call(args).row, args, definition.prefixes,
                                          {.reads = true, .writes = false});
}

// Applies `change` to a copy, so that nothing has changed if the result exceeds a limit.
Reply change_definitions(Execution& execution, absl::FunctionRef<void(IndexDefinitions&)> change) {
  constexpr std::uint64_t kWorkPerName = 200;
  IndexDefinitions changed = execution.databases.indexes();
  change(changed);
  const std::size_t count = std::max(changed.all().size(), changed.aliases().size());
  execution.note_work(kWorkPerName * count + changed.bytes());
  if (count > IndexDefinitions::kCountMax || changed.bytes() > IndexDefinitions::kBytesMax) {
    return Reply::error(
        "ERR a store can have 1024 indexes and 1024 aliases, with 4 MiB of definitions in all");
  }
  execution.databases.set_indexes(std::move(changed));
  return Reply::ok();
}

Reply put_definition(Execution& execution, search::Definition definition) {
  return change_definitions(execution, [&](IndexDefinitions& all) {
    all.put(execution.database, std::move(definition));
  });
}

Reply drop_index_name(Execution& execution, std::string_view name) {
  return change_definitions(execution, [&](IndexDefinitions& all) {
    all.drop({execution.database, std::string(name)});
  });
}

template <Repetition kRepetition>
Reply do_ft_create(Execution& execution, Args args) {
  if (find_definition(execution, args[1]) != nullptr)
    return when_repeated(kRepetition, index_exists());
  execution.note_work(kWorkPerDefiningWord * args.size());
  auto definition = search::parse_definition(args.subspan(1), syntax_of(execution));
  if (!definition) return Reply::error(std::move(definition.error()));
  if (!may_define(execution, args, *definition)) return no_right_to_index();
  return put_definition(execution, std::move(*definition));
}

template <search::IfFieldExists kIfExists>
Reply do_ft_alter(Execution& execution, Args args) {
  const search::Definition* old = find_definition(execution, args[1]);
  if (old == nullptr) return unknown_index();
  if (!may_define(execution, args, *old)) return no_right_to_index();
  execution.note_work(kWorkPerDefiningWord *
                      (args.size() + 4 * old->fields.size() + old->prefixes.size() +
                       (old->stop_words ? old->stop_words->size() : 0)));
  auto definition = search::altered(*old, args.subspan(1), kIfExists, syntax_of(execution));
  if (!definition) return Reply::error(std::move(definition.error()));
  return put_definition(execution, std::move(*definition));
}

bool deletes_documents(Args args) {
  return args.size() == 3 && same_word(args[2], "dd");
}

// A pseudo-command for the ACL check of FT.DROPINDEX with DD, which also deletes the documents.
constexpr Command kDeleteDocumentsRight = [] {
  Command right = kDropIndexRight;
  right.is_dangerous = [](Args) { return true; };
  return right;
}();

// Drops an index's definition. The option DD (delete documents) is not executed here: the client's
// node deletes the documents first, and then sends the command without DD. An empty argument in
// place of DD is accepted, because some client libraries send one to keep the documents.
template <Repetition kRepetition>
Reply do_ft_dropindex(Execution& execution, Args args) {
  if (deletes_documents(args)) {
    return Reply::error(
        "ERR FT.DROPINDEX with DD takes several steps, so it can't be in a transaction or in ONCE");
  }
  if (args.size() > 3 || (args.size() == 3 && !args[2].empty())) return syntax_error();
  const search::Definition* definition = find_definition(execution, args[1]);
  if (definition == nullptr) return when_repeated(kRepetition, unknown_index());
  if (!may_define(execution, args, *definition)) return no_right_to_index();
  return drop_index_name(execution, definition->name);
}

Reply do_ft_aliasupdate(Execution& execution, Args args) {
  const search::Definition* target = find_definition(execution, args[2]);
  const search::Definition* former = find_definition(execution, args[1]);
  if (target == nullptr || target->name != args[2])
    return Reply::error("Unknown index name (or name is an alias itself)");
  if (former != nullptr && former->name == args[1])
    return Reply::error("Alias conflicts with an existing index name");
  if (!may_define(execution, args, *target) ||
      (former != nullptr && !may_define(execution, args, *former)))
    return no_right_to_index();
  return change_definitions(execution, [&](IndexDefinitions& all) {
    all.put_alias({execution.database, std::string(args[1])}, target->name);
  });
}

// Returns the index to which the alias `name` points, or null if `name` is not an alias.
const search::Definition* find_aliased(const Execution& execution, std::string_view name) {
  const search::Definition* definition = find_definition(execution, name);
  return definition != nullptr && definition->name != name ? definition : nullptr;
}

template <Repetition kRepetition>
Reply do_ft_aliasadd(Execution& execution, Args args) {
  if (find_aliased(execution, args[1]) == nullptr) return do_ft_aliasupdate(execution, args);
  return when_repeated(kRepetition, Reply::error("Alias already exists"));
}

template <Repetition kRepetition>
Reply do_ft_aliasdel(Execution& execution, Args args) {
  const search::Definition* target = find_aliased(execution, args[1]);
  if (target == nullptr) return when_repeated(kRepetition, Reply::error("Alias does not exist"));
  if (!may_define(execution, args, *target)) return no_right_to_index();
  return drop_index_name(execution, args[1]);
}

// Deletes a batch of an index's documents, for FT.DROPINDEX with DD. Keys that are frozen for a
// slot move must not change, so they are skipped. If any key was frozen, the reply is a refusal,
// which makes the client's node send the batch again.
Reply do_delete_indexed(Execution& execution, Args args) {
  const search::Definition* definition = find_definition(execution, args[1]);
  if (definition == nullptr) return unknown_index();
  if (execution.user != nullptr &&
      !execution.user->may_use_prefixes(kDeleteDocumentsRight, args, definition->prefixes,
                                        {.reads = true, .writes = true}, execution.rules))
    return no_right_to_index();
  Keyspace& keyspace = execution.keyspace();
  const Type type = definition->on == search::KeyType::kHash ? Type::kHash : Type::kJson;
  Reply reply = Reply::ok();
  for (const std::string_view key : args.subspan(2)) {
    const Entry* entry = keyspace.is_hidden(key_slot(key)) ? nullptr : keyspace.find(key);
    if (entry == nullptr || entry->type() != type || !definition->covers(key)) continue;
    if (keyspace.is_moving(key)) {
      reply = Reply::refused({Refusal::Kind::kOutOfOrder});
    } else {
      delete_key(keyspace, key);
    }
  }
  return reply;
}

constexpr Command kCreateIndexRight{
    .name = "ft.create", .flags = flag::kWrite, .group = &group::kSearch};

// It changes nothing that is replicated, but is in the log so that every replica counts.
Reply do_count_prefixes(Execution& execution, Args args) {
  constexpr std::uint64_t kWorkPerKey = 100;
  const auto step = parse_unsigned<std::uint32_t>(args[1]);
  if (!step) return syntax_error();
  Keyspace& keyspace = execution.keyspace();
  const Args prefixes = args.subspan(2);
  if (!may_need_counting(keyspace, prefixes, 0)) return flag_reply(false);
  keyspace.stored().tables().count_prefixes(prefixes, kCountedKeysPerStep);
  execution.note_work(kWorkPerKey * kCountedKeysPerStep);
  return flag_reply(may_need_counting(keyspace, prefixes, std::uint64_t{*step} + 1));
}

constexpr Flags kDefines = kNoScript | kGrows;
constexpr Flags kUndefines = kNoScript | kFrees;
constexpr std::string_view kCreateIndexSyntax =
    "index [ON HASH | ON JSON] [PREFIX count prefix [prefix ...]] [SCORE score] "
    "[LANGUAGE language] [STOPWORDS count [word ...]] SCHEMA field [field ...]";
constexpr std::string_view kAlterIndexSyntax = "index SCHEMA ADD field [field ...]";

}  // namespace

bool may_need_counting(const Keyspace& keyspace, Args prefixes, std::uint64_t steps) {
  const KeyTables& tables = keyspace.tables();
  const auto is_new = [&](std::string_view prefix) {
    return !prefix.empty() && !tables.cold_rule().indexed_prefixes.contains(prefix);
  };
  return keyspace.size() > (steps + 1) * kCountedKeysPerStep &&
         tables.prefix_totals().effect_of_all().covered_weight != 0 &&
         std::ranges::any_of(prefixes, is_new);
}

Reply index_exists() {
  return Reply::error("Index already exists");
}

Reply unknown_index() {
  return Reply::error(resp::ErrorCode::kUnknownIndex);
}

Reply no_right_to_index() {
  return Reply::error(resp::ErrorCode::kNoPermission,
                      {"User does not have the required permissions to query the index"});
}

// clang-format off
constexpr Command kIndexCommands[] = {
    {.name = "ft.create", .arity = -4, .flags = kDefines | flag::kPinsValues,
     .reach = Reach::kCatalog,
     .run = do_ft_create<Repetition::kFails>, .since = "8.0.0", .syntax = kCreateIndexSyntax,
     .summary = "Defines an index of the hashes or JSON documents whose keys have some prefixes."},
    {.name = "ft._createifnx", .arity = -4, .flags = kDefines | flag::kPinsValues,
     .reach = Reach::kCatalog,
     .run = do_ft_create<Repetition::kSucceeds>, .since = "8.0.0", .syntax = kCreateIndexSyntax,
     .summary = "Like FT.CREATE, but does nothing if the index exists."},
    {.name = "ft.alter", .arity = -5, .flags = kDefines, .reach = Reach::kCatalog,
     .run = do_ft_alter<search::IfFieldExists::kRefuse>, .since = "8.0.0",
     .syntax = kAlterIndexSyntax, .summary = "Adds fields to an index."},
    {.name = "ft._alterifnx", .arity = -5, .flags = kDefines, .reach = Reach::kCatalog,
     .run = do_ft_alter<search::IfFieldExists::kSkip>, .since = "8.0.0",
     .syntax = kAlterIndexSyntax, .summary = "Like FT.ALTER, but skips the fields that exist."},
    {.name = "ft.dropindex", .arity = -2, .flags = kUndefines,
     .audit = audit::kFlush, .reach = Reach::kCatalog,
     .run = do_ft_dropindex<Repetition::kFails>, .is_dangerous = deletes_documents,
     .since = "8.0.0", .syntax = "index [DD]",
     .summary = "Removes an index and its aliases, and with DD also its documents."},
    {.name = "ft._dropindexifx", .arity = 2, .flags = kUndefines, .reach = Reach::kCatalog,
     .run = do_ft_dropindex<Repetition::kSucceeds>, .since = "8.0.0", .syntax = "index",
     .summary = "Like FT.DROPINDEX, but does nothing if the index is missing."},
    {.name = "ft.aliasadd", .arity = 3, .flags = kDefines, .reach = Reach::kCatalog,
     .run = do_ft_aliasadd<Repetition::kFails>, .since = "8.0.0", .syntax = "alias index",
     .summary = "Gives an index a further name."},
    {.name = "ft._aliasaddifnx", .arity = 3, .flags = kDefines, .reach = Reach::kCatalog,
     .run = do_ft_aliasadd<Repetition::kSucceeds>, .since = "8.0.0", .syntax = "alias index",
     .summary = "Like FT.ALIASADD, but does nothing if the alias exists."},
    {.name = "ft.aliasupdate", .arity = 3, .flags = kDefines, .reach = Reach::kCatalog,
     .run = do_ft_aliasupdate, .since = "8.0.0", .syntax = "alias index",
     .summary = "Points a new or existing alias to an index."},
    {.name = "ft.aliasdel", .arity = 2, .flags = kUndefines, .reach = Reach::kCatalog,
     .run = do_ft_aliasdel<Repetition::kFails>, .since = "8.0.0", .syntax = "alias",
     .summary = "Removes an alias."},
    {.name = "ft._aliasdelifx", .arity = 2, .flags = kUndefines, .reach = Reach::kCatalog,
     .run = do_ft_aliasdel<Repetition::kSucceeds>, .since = "8.0.0", .syntax = "alias",
     .summary = "Like FT.ALIASDEL, but does nothing if the alias is missing."},
    {.name = kDeleteIndexed, .arity = -3, .flags = kUndefines, .reach = Reach::kAllKeys,
     .run = do_delete_indexed, .checked_as = &kDeleteDocumentsRight},
    {.name = kCountPrefixes, .arity = -3, .flags = kNoScript | flag::kAlone,
     .reach = Reach::kAllKeys, .run = do_count_prefixes, .checked_as = &kCreateIndexRight,
     .feature = feature::kPrefixCounts},
};
// clang-format on
extern constexpr Rows kIndexRows{group::kSearch, feature::kIndexes, kIndexCommands};

}  // namespace holdfast::kv
