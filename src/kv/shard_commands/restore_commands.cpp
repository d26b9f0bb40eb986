// Restores a backup into a running store. A restore is treated as a kind of import, so no key
// expires, is evicted or moves meanwhile. It reuses these fields of ImportState:
//
//   source   identifies the backup
//   owner    is the attempt's number. Committing the restore raises the catalog version to it
//   writes   counts the records so far. It is zero after an abort
//   offset   is the tool's checksum of these records. After the restore it is Databases::revision()

#include "kv/shard_commands/restore_commands.hpp"

#include <algorithm>
#include <utility>

#include "kv/commands/rows.hpp"
#include "kv/core/number_floor.hpp"
#include "kv/request/request.hpp"
#include "kv/request/rights.hpp"
#include "kv/request/state_limits.hpp"
#include "kv/request/transaction.hpp"
#include "kv/shards/shard_state.hpp"
#include "kv/state/declarations.hpp"
#include "kv/state/script_guard.hpp"
#include "kv/state/sessions.hpp"
#include "kv/store/feed_writer.hpp"
#include "kv/store/feeds.hpp"
#include "kv/store/moving_keys.hpp"
#include "kv/store/shifted_times.hpp"
#include "kv/store/snapshot_chunk.hpp"
#include "resp/errors.hpp"

namespace holdfast::kv {
namespace {

// Committing a restore raises the catalog version by about this much, which tells the other shards
// that the restore is over. The jump is large, so that ordinary catalog changes can't add up to it.
constexpr std::uint64_t kVersionsPerRestore = 1'000'000;
constexpr std::uint64_t kRestoredNumberMax = Entry::kRevisionMax / 4;
// The encoding of a RestoredCatalog lists each of its taken users like a setting with this name.
constexpr std::string_view kTakenUser = "taken-user";

// Concatenates the arguments. `holdfast restore` splits long data into several arguments, because
// each argument must fit max-value-bytes.
std::string joined_arguments(Args args) {
  std::string bytes;
  for (const std::string_view part : args) bytes += part;
  return bytes;
}

Reply restore_is_over() {
  return Reply::error(resp::ErrorCode::kImportTaken,
                      {"another process has continued, ended or aborted this restore"});
}

// Returns an error unless the user may run ACL SETUSER. A restore needs that right, because it
// installs the backup's users.
std::optional<Reply> refuse_restorer(const Execution& execution) {
  const auto denial =
      execution.user == nullptr ? std::nullopt : execution.user->check(kSetUserRight, {});
  if (!denial) return std::nullopt;
  return no_permission(*denial, execution.sender);
}

bool has_client_data(const Execution& execution) {
  return execution.databases.size() > hidden_size(execution.databases[0]) ||
         !execution.feeds.empty() || !execution.libraries.all().empty() ||
         !execution.databases.indexes().empty();
}

void drop_restored_data(Execution& execution) {
  execution.feeds = Feeds();
  execution.databases.clear();
  execution.sessions.close_all();
  execution.import.writes = execution.import.offset = 0;
}

// IMPORT CHECK describes this shard's state to `holdfast restore`.
Reply do_import_check(Execution& execution, Args) {
  if (auto refusal = refuse_restorer(execution)) return std::move(*refusal);
  const ImportState& state = execution.import;
  const std::uint64_t last = std::max(execution.shards.catalog_version, state.owner);
  Reply::Array fields({Reply::bulk("phase"), Reply::bulk_of(state.phase_name()),             //
                       Reply::bulk("source"), Reply::bulk(state.source),                     //
                       Reply::bulk("attempt"), size_reply(state.owner),                      //
                       Reply::bulk("next-attempt"), size_reply(last + kVersionsPerRestore),  //
                       Reply::bulk("records"), size_reply(state.writes),                     //
                       Reply::bulk("checksum"), size_reply(state.offset),                    //
                       Reply::bulk("has-data"), flag_reply(has_client_data(execution)),      //
                       Reply::bulk("is-changed"),
                       flag_reply(state.offset != execution.databases.revision())});
  if (has(execution.rules, feature::kClockOffset)) {
    fields.push_back(Reply::bulk("time-ms"));
    fields.push_back(size_reply(execution.databases[0].unix_ms()));
  }
  return Reply::map(std::move(fields));
}

// IMPORT PREPARE attempt backup slots. Begins a restore, and closes the shard to clients. If an
// earlier attempt is unfinished, the data that it has loaded is dropped.
Reply do_import_prepare(Execution& execution, Args args) {
  OptionReader in(args.subspan(2, 2));
  const std::uint64_t attempt = in.count(kSyntaxError, 1, INT64_MAX / 2);
  const std::string source = restore_source(in.count(kSyntaxError));
  if (auto error = in.finish()) return std::move(*error);
  if (auto refusal = refuse_restorer(execution)) return std::move(*refusal);
  ImportState& state = execution.import;
  if (state.is_restoring() && attempt == state.owner && source == state.source) return Reply::ok();
  if (attempt <= std::max(state.owner, execution.shards.catalog_version)) return restore_is_over();
  if (state.is_active() && !state.is_restoring()) return import_refusal(state);
  if (!state.is_active() && has_client_data(execution))
    return Reply::error(resp::ErrorCode::kNotEmpty,
                        {"the cluster has keys, feeds, indexes or functions"});
  if (refuse_unsettled_slots(execution.shards, args.last(1)) ||
      !execution.shards.moves.lost.empty())
    return Reply::error("ERR slots of the store are moving or lost; see `holdfast shard status`");
  drop_restored_data(execution);
  state = {};
  state.phase = ImportState::Phase::kRestoring;
  state.source = source;
  state.owner = attempt;
  state.stepped_ms = execution.databases[0].unix_ms();
  execution.databases.hold_expiry(true);
  return Reply::ok();
}

bool load_restored_pair(Execution& execution, Reader& in) {
  const std::uint32_t database = in.u32();
  const std::uint8_t type = in.u8();
  if (database >= kDatabasesMax || !rules_have_type(execution.rules, type)) return false;
  const Pair pair = get_pair(Type{type}, in);
  const bool is_foreign = database == 0 ? execution.databases[0].is_moving(pair.key)
                                        : execution.shards.has_copy_of_catalog();
  if (!in.ok() || is_foreign || pair.revision > kRestoredNumberMax || !execution.feeds.empty())
    return false;
  Keyspace& keyspace = execution.databases[database];
  raise_revisions(keyspace, pair.revision, 0);
  std::string buffer;
  return stage_key(keyspace, shifted_pair(pair, keyspace.from_unix(), buffer));
}

bool load_restored_script(Execution& execution, Reader& in) {
  const ScriptSource kept = get_script(in);
  const auto script = execution.scripts.compile(kept.source);
  if (!in.ok() || !script) return false;
  if (!kept.used) return execution.scripts.load(*script, kept.source);
  execution.scripts.keep(*script, kept.source, execution.index, evaluated_bytes_max(execution));
  return true;
}

bool load_restored_session(Execution& execution, Reader& in) {
  const Session saved = get_session(in);
  Sessions& sessions = execution.sessions;
  if (!in.ok() || saved.id == 0 || saved.id > INT64_MAX / 2) return false;
  sessions.close(saved.id);
  sessions.add(saved.id, execution.session_time_ms);
  Session& session = *sessions.find(saved.id);
  session.excluded = saved.excluded;
  sessions.acknowledge(session, saved.lowest_awaited);
  std::uint64_t lowest = session.lowest_awaited;
  for (const RecordedReply& reply : saved.replies) {
    if (reply.request < lowest || reply.request == UINT64_MAX) return false;
    lowest = reply.request + 1;
    Reader encoded(reply.encoded.view());
    sessions.record(session, reply.request, reply.command, decode_reply(encoded), reply.slot);
  }
  return true;
}

// Loads the backup's feeds, and checks that each is consistent with its stream. The streams are
// loaded already, because the feeds come after all keys.
bool load_restored_feeds(Execution& execution, Reader& in) {
  const std::string_view encoded = in.bytes();
  const auto fits_stream = [&](const Feed& feed) {
    const Entry* entry = std::as_const(execution.databases)[feed.database].find(feed.stream);
    if (entry == nullptr) return true;
    const auto* stream = find_in<collection::Stream>(entry->content());
    return stream != nullptr && stream->last_id <= collection::StreamId{feed.last, UINT64_MAX};
  };
  Feeds feeds;
  if (!execution.feeds.empty() || !feeds.restore(encoded) ||
      !std::ranges::all_of(feeds, fits_stream))
    return false;
  execution.feeds.adopt(encoded, execution.session_time_ms);
  return true;
}

bool load_restored_swap(Execution& execution, Reader& in) {
  const std::uint32_t database = in.u32();
  const std::uint64_t revision = in.u64();
  if (database >= kDatabasesMax || revision > kRestoredNumberMax) return false;
  raise_revisions(execution.databases[database], revision, revision);
  return true;
}

bool load_restored_numbers(Execution& execution, Reader& in) {
  const RestoredNumbers old = RestoredNumbers::decode(in);
  if (!in.ok() || old.revision > kRestoredNumberMax || old.session_id > INT64_MAX / 2) return false;
  const std::uint64_t now_ms = execution.databases[0].unix_ms();
  const std::uint64_t least = old.are_long ? floor_at(now_ms) : 0;
  const std::uint64_t floor = std::max({least, execution.databases.revision_floor(),
                                        floor_after({old.revision, old.cluster_ms}, now_ms)});
  execution.databases.set_revision_floor(floor);
  execution.feeds.skip_to(floor);
  // New session ids start above floor_at(now_ms), which exceeds every id that any cluster has
  // issued. The variable `floor` may be too low for session ids: if this backup was restored into a
  // sharded store before, that store may have issued higher ones.
  execution.sessions.restore_last_id(
      std::max({execution.sessions.last_id(), old.session_id, floor_at(now_ms)}));
  return true;
}

bool load_restored_record(Execution& execution, Reader& in) {
  switch (RestoreRecord{in.u8()}) {
    case RestoreRecord::kPair:
      return load_restored_pair(execution, in);
    case RestoreRecord::kScript:
      return load_restored_script(execution, in);
    case RestoreRecord::kSession:
      return load_restored_session(execution, in);
    case RestoreRecord::kFeeds:
      return load_restored_feeds(execution, in);
    case RestoreRecord::kSwap:
      return load_restored_swap(execution, in);
    case RestoreRecord::kNumbers:
      return load_restored_numbers(execution, in);
  }
  return false;
}

// Reads one record, and visits the keys whose values load_restored_record() will need for it.
// Returns the encoded feeds if the record has any.
std::string_view for_each_key_of_record(Reader& in, StagedKeyVisitor visit) {
  switch (RestoreRecord{in.u8()}) {
    case RestoreRecord::kPair: {
      const std::uint32_t database = in.u32();
      const std::uint8_t type = in.u8();
      if (database >= kDatabasesMax || type >= kTypeCount) break;
      const Pair pair = get_pair(Type{type}, in);
      if (pair.piece > 0) visit(database, pair.key);
      return {};
    }
    case RestoreRecord::kScript:
      get_script(in);
      return {};
    case RestoreRecord::kSession:
      get_session(in);
      return {};
    case RestoreRecord::kFeeds: {
      const std::string_view encoded = in.bytes();
      if (Feeds feeds; feeds.restore(encoded)) {
        for (const Feed& feed : feeds) visit(feed.database, feed.stream);
      }
      return encoded;
    }
    case RestoreRecord::kSwap:
      in.u32();
      in.u64();
      return {};
    case RestoreRecord::kNumbers:
      RestoredNumbers::decode(in);
      return {};
  }
  in.fail();
  return {};
}

void for_each_key_of_load(Args args, StagedKeyVisitor visit) {
  const std::string records = joined_arguments(args.subspan(5));
  for (Reader in(records); in.ok() && !in.at_end();) for_each_key_of_record(in, visit);
}

// IMPORT LOAD attempt checksum-before checksum-after bytes …
// Loads the next records of the backup. The tool's running checksum, before and after these
// records, reveals a repeated or missing command.
Reply do_import_load(Execution& execution, Args args) {
  constexpr std::uint64_t kRecordWork = 500;
  OptionReader options(args.subspan(2, 3));
  const std::uint64_t attempt = options.count(kSyntaxError);
  const std::uint64_t before = options.count(kSyntaxError);
  const std::uint64_t after = options.count(kSyntaxError);
  if (auto error = options.finish()) return std::move(*error);
  ImportState& state = execution.import;
  if (!state.is_restoring() || attempt != state.owner) return restore_is_over();
  if (state.offset == after) return Reply::ok();
  if (state.offset != before) return restore_is_over();
  if (execution.memory.is_set() && fill_of(execution) > execution.memory.footprint_max)
    return out_of_room(execution);
  const std::string records = joined_arguments(args.subspan(5));
  Databases& databases = execution.databases;
  const auto warm = [&](std::uint32_t database, std::string_view key) {
    warm_staged_key(databases, database, key);
  };
  for (Reader in(records); databases.has_cold_values() && in.ok() && !in.at_end();)
    warm_staged_streams(databases, for_each_key_of_record(in, warm));
  execution.work_done += records.size();
  for (Reader in(records); !in.at_end(); ++state.writes) {
    execution.work_done += kRecordWork;
    if (load_restored_record(execution, in) && in.ok()) continue;
    drop_restored_data(execution);
    return Reply::error("ERR a record of the backup is malformed");
  }
  state.offset = after;
  state.stepped_ms = execution.databases[0].unix_ms();
  return Reply::ok();
}

// Opens the shard to clients again, and reports that all keys have changed: feeds get a `reset`
// entry, client-side caches are invalidated, and blocked clients check their keys again.
void end_restore(Execution& execution) {
  execution.import.phase = ImportState::Phase::kNone;
  execution.databases.hold_expiry(false);
  execution.notifier.changed(std::nullopt);
  if (FeedWriter* writer = execution.notifier.feed_writer) {
    for (std::uint32_t database = 0; database < execution.databases.count(); ++database)
      writer->note_change(database, std::nullopt, KeyChange::kWritten);
    execution.work_done += writer->append();
  }
  execution.import.offset = execution.databases.revision();
}

// Applies the backup's settings, except those that a node of this cluster has in its own
// configuration. A restore into a data directory has the same precedence.
void take_restored_settings(const ClusterSettings& saved, Execution& execution) {
  ClusterSettings settings = settings_in(execution);
  for (const std::string_view name : ClusterSettings::kNames) {
    if (saved.get(name) != ClusterSettings::default_of(name) &&
        execution.declarations.values_of(name).empty())
      settings.set(name, saved.get(name));
  }
  store_settings(std::move(settings), execution);
}

// Adds the backup's users, and returns the reply to IMPORT COMMIT. From feature::kKeptLogins on,
// that has the name and the UserRefusal of each user that was not restored as it is.
Reply take_restored_users(RestoredCatalog& catalog, Execution& execution) {
  if (!has(execution.rules, feature::kLoginsOfBoth)) {
    execution.users.merge(execution.index, catalog.users);
    return Reply::ok();
  }
  if (!has(execution.rules, feature::kKeptLogins)) {
    execution.users.merge_logins(execution.index, catalog.users);
    return Reply::ok();
  }
  Reply::Array refused;
  for (const auto& [name, refusal] : execution.users.screen(catalog.users, catalog.taken_users)) {
    refused.push_back(Reply::bulk_of(name));
    refused.push_back(Reply::integer(std::to_underlying(refusal)));
  }
  execution.users.merge(execution.index, catalog.users);
  return refused.empty() ? Reply::ok() : Reply::array(std::move(refused));
}

// IMPORT COMMIT attempt bytes …
// Installs the backup's users, indexes, settings and functions from `bytes`, and ends the restore.
Reply do_import_commit(Execution& execution, Args args) {
  if (auto refusal = refuse_restorer(execution)) return std::move(*refusal);
  const ImportState& state = execution.import;
  if (args[2] != std::to_string(state.owner) || state.writes == 0) return restore_is_over();
  if (!state.is_restoring()) return Reply::ok();
  const std::string bytes = joined_arguments(args.subspan(3));
  auto catalog = RestoredCatalog::decode(bytes);
  if (catalog && !catalog->taken_users.empty() && !has(execution.rules, feature::kKeptLogins))
    catalog.reset();
  if (!catalog || !execution.libraries.replace_all(catalog->libraries))
    return Reply::error("ERR the users, settings or functions of the backup are malformed");
  Reply reply = take_restored_users(*catalog, execution);
  execution.databases.set_indexes(catalog->indexes);
  take_restored_settings(catalog->settings, execution);
  ShardState& shards = execution.shards;
  if (shards.is_sharded()) shards.catalog_version = std::max(shards.catalog_version, state.owner);
  end_restore(execution);
  return reply;
}

// IMPORT ABORT attempt. Drops the data loaded so far, and ends the restore.
Reply do_import_abort(Execution& execution, Args args) {
  ImportState& state = execution.import;
  if (args[2] != std::to_string(state.owner)) return restore_is_over();
  if (!state.is_restoring()) return state.writes == 0 ? Reply::ok() : restore_is_over();
  drop_restored_data(execution);
  state.source.clear();
  end_restore(execution);
  return Reply::ok();
}

constexpr Flags kOfRestore = flag::kAdmin | flag::kAlone | kNoScript;

// clang-format off
constexpr Command kRestoreCommands[] = {
    {.name = "import|abort", .arity = 3, .flags = kOfRestore | kFrees, .audit = audit::kImport,
     .run = do_import_abort, .since = "0.5.0", .syntax = "attempt",
     .summary = "For `holdfast restore`: drops what was loaded, and serves clients again."},
    {.name = "import|check", .arity = 2, .flags = kOfRestore | kFrees, .run = do_import_check,
     .since = "0.5.0",
     .summary = "For `holdfast restore`: tells whether the shard is empty, and what it has loaded."},
    {.name = "import|commit", .arity = -4, .flags = kOfRestore | flag::kHasPassword,
     .audit = audit::kImport.without_arguments(),
     .reach = Reach::kCatalog, .run = do_import_commit,
     .is_secret = [](Args, std::size_t at) { return at > 2; },
     .since = "0.5.0", .syntax = "attempt bytes [bytes ...]",
     .summary = "For `holdfast restore`: sets users, functions and settings, and opens the store."},
    {.name = "import|load", .arity = -6, .flags = kOfRestore,
     .audit = audit::kImportChunk, .run = do_import_load,
     .for_each_staged_key = for_each_key_of_load,
     .since = "0.5.0", .syntax = "attempt checksum-before checksum-after bytes [bytes ...]",
     .summary = "For `holdfast restore`: takes the next records of a backup."},
    {.name = "import|prepare", .arity = 5, .flags = kOfRestore, .audit = audit::kImport,
     .run = do_import_prepare, .since = "0.5.0", .syntax = "attempt backup slots",
     .summary = "For `holdfast restore`: closes an empty shard to clients."},
};
// clang-format on

}  // namespace

extern constexpr Rows kRestoreRows{group::kServer, feature::kLiveRestore, kRestoreCommands};

void RestoredNumbers::encode(Writer& out) const {
  out.put(revision);
  out.put(session_id);
  out.put(cluster_ms);
  out.put(static_cast<std::uint8_t>(are_long));
}

RestoredNumbers RestoredNumbers::decode(Reader& in) {
  return {in.u64(), in.u64(), in.u64(), in.u8() != 0};
}

// The encoding begins with the command name kSetUser, because a restore changes users. A starting
// node searches its log for that name to learn whether any entry changes users.
std::string RestoredCatalog::encoded() const {
  std::string bytes(kSetUser);
  Writer out(bytes);
  out.put_bytes(users.encoded());
  out.put_bytes(indexes.encoded());
  out.put(static_cast<std::uint32_t>(ClusterSettings::kNames.size() - 2 + taken_users.size()));
  for (const std::string_view name : taken_users) {
    out.put_bytes(kTakenUser);
    out.put_bytes(name);
  }
  for (const std::string_view name : ClusterSettings::kNames) {
    // read-mode is not restored, because some modes are safe only on machines with reliable clocks.
    // data-tiering also depends on the machines, and must be set before the keys arrive.
    if (name == kReadModeSetting || name == kTieringSetting) continue;
    out.put_bytes(name);
    out.put_bytes(settings.get(name));
  }
  for (const std::string_view source : libraries) out.put_bytes(source);
  return bytes;
}

std::optional<RestoredCatalog> RestoredCatalog::decode(std::string_view bytes) {
  Reader in(bytes);
  RestoredCatalog catalog;
  if (in.raw(kSetUser.size()) != kSetUser || !catalog.users.restore(in.bytes())) in.fail();
  if (!catalog.indexes.restore(in.bytes())) in.fail();
  for (std::uint32_t left = in.u32(); left > 0 && in.ok(); --left) {
    const std::string_view name = in.bytes();
    if (name == kTakenUser) {
      catalog.taken_users.push_back(in.bytes());
    } else if (!catalog.settings.set(name, in.bytes())) {
      in.fail();
    }
  }
  while (!in.at_end()) catalog.libraries.push_back(in.bytes());
  if (!in.finished()) return std::nullopt;
  return catalog;
}

bool is_refused_by_restore(const Call& call) {
  const Command& row = *call.outer();
  const bool is_of_nodes = row.is_internal() && !row.has(flag::kTransaction);
  return !is_of_nodes && row.name != "import|status" &&
         std::ranges::count(kRestoreCommands, row.name, &Command::name) == 0;
}

Reply restore_refusal() {
  return Reply::error(resp::ErrorCode::kLoading,
                      {"a backup is being restored into this store. If `holdfast restore` has "
                       "ended, repeat it, or run `holdfast restore --abort`"});
}

// Ends the restore at this shard once the home shard has committed the restore. The commit raises
// the catalog version to a number that was chosen in advance, `state.owner`. A much higher version
// does not mean a commit, but that the home shard was lost and replaced.
void maybe_end_restore(Execution& execution) {
  const ImportState& state = execution.import;
  const std::uint64_t version = execution.shards.catalog_version;
  if (state.is_restoring() && version >= state.owner && version < state.owner + kVersionsPerRestore)
    end_restore(execution);
}

}  // namespace holdfast::kv
