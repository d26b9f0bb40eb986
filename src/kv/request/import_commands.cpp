// The commands with which `holdfast import --follow` replicates a Redis server into the cluster.
//
// The tool numbers the source's writes, and sends them in steps. A step is a transaction that
// begins with IMPORT STEP, which carries the numbers of its writes and the position after them in
// the source's replication stream. The writes and the position are stored together or not at all,
// so the tool may send a step any number of times, and another process of the tool can continue at
// the stored position.
//
// From feature::kImportHistory on, the cluster remembers its imports, so that the tool can detect
// that the operator is repeating an earlier one. IMPORT END keeps the source and the position, and
// IMPORT BEGIN keeps the list of earlier sources.
//
// Steps that copy the source's snapshot also record that snapshot's position. That position is
// kept apart from `replication-id`, which must stay empty until the copy is complete.
//
// From feature::kShards on, the source may be a Redis Cluster. Each of its masters has its own
// write numbers and its own position. In a store with several shards, each shard has its own
// ImportState, and no slot moves while the import is active.

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "base/integer.hpp"
#include "kv/commands/estimates.hpp"
#include "kv/commands/rows.hpp"
#include "kv/request/request.hpp"
#include "kv/shards/shard_state.hpp"
#include "kv/store/key_scan.hpp"
#include "resp/errors.hpp"

namespace holdfast::kv {
namespace {

using Phase = ImportState::Phase;

void describe_progress(const ImportProgress& state, std::uint32_t rules,
                       std::vector<Reply>& fields) {
  fields.insert(fields.end(), {Reply::bulk("writes"), size_reply(state.writes),                   //
                               Reply::bulk("replication-id"), Reply::bulk(state.replication_id),  //
                               Reply::bulk("offset"), size_reply(state.offset),                   //
                               Reply::bulk("database"), size_reply(state.database)});
  if (!has(rules, feature::kImportHistory)) return;
  const auto& [id, offset, only, into] = state.snapshot;
  fields.insert(fields.end(),
                {Reply::bulk("snapshot-id"), Reply::bulk(id),         //
                 Reply::bulk("snapshot-offset"), size_reply(offset),  //
                 Reply::bulk("only-database"), only ? size_reply(*only) : Reply::null()});
  if (into) fields.insert(fields.end(), {Reply::bulk("into-database"), size_reply(*into)});
}

Reply describe_import(const ImportState& state, std::uint32_t rules) {
  std::vector<Reply> fields{Reply::bulk("phase"),  Reply::bulk_of(state.phase_name()),  //
                            Reply::bulk("source"), Reply::bulk(state.source),           //
                            Reply::bulk("owner"),  size_reply(state.owner)};
  describe_progress(state, rules, fields);
  if (!has(rules, feature::kImportHistory)) return Reply::map(std::move(fields));
  std::vector<Reply> earlier(state.earlier_sources.size());
  std::ranges::transform(state.earlier_sources, earlier.begin(), Reply::bulk_of);
  std::vector<Reply> masters;
  for (const auto& [name, progress] : state.masters) {
    std::vector<Reply> master{Reply::bulk("name"), Reply::bulk(name)};
    describe_progress(progress, rules, master);
    masters.push_back(Reply::map(std::move(master)));
  }
  fields.insert(fields.end(), {Reply::bulk("earlier-sources"), Reply::array(std::move(earlier)),  //
                               Reply::bulk("masters"), Reply::array(std::move(masters))});
  if (!state.spanning.empty()) {
    fields.insert(fields.end(),
                  {Reply::bulk("spanning-splittable"), Reply::bulk(state.spanning.splittable),  //
                   Reply::bulk("spanning-atomic"), Reply::bulk(state.spanning.atomic)});
  }
  return Reply::map(std::move(fields));
}

// Returns the progress of each master of the source. A standalone server counts as one master.
std::vector<ImportProgress*> progress_in(ImportState& state) {
  if (state.masters.empty()) return {&state};
  std::vector<ImportProgress*> all;
  all.reserve(state.masters.size());
  for (ImportState::Master& master : state.masters) all.push_back(&master.progress);
  return all;
}

// Derives the phase, and the fields for monitoring, from the progress of the masters.
void sum_up_import(ImportState& state) {
  std::uint64_t offset = 0;
  std::uint64_t stepped_ms = UINT64_MAX;
  state.phase = Phase::kFollowing;
  for (const ImportProgress* progress : progress_in(state)) {
    if (progress->replication_id.empty()) state.phase = Phase::kCopying;
    offset += progress->offset;
    stepped_ms = std::min(stepped_ms, progress->stepped_ms);
  }
  state.offset = offset;
  state.stepped_ms = stepped_ms;
}

// Returns the sources of earlier imports, newest first and without `url`.
std::vector<std::string> sources_before(std::string_view url, const ImportState& state) {
  constexpr std::size_t kSourcesMax = 100;
  std::vector<std::string> sources = state.earlier_sources;
  if (!state.source.empty()) sources.insert(sources.begin(), state.source);
  std::erase(sources, url);
  sources.resize(std::min(sources.size(), kSourcesMax));
  return sources;
}

// The URL must be short and printable, because it appears in errors and in the lines of INFO.
bool is_plain_url(std::string_view text) {
  constexpr std::size_t kBytesMax = 512;
  return text.size() <= kBytesMax && text.contains("://") &&
         std::ranges::all_of(text, [](char c) { return c > ' ' && c <= '~'; });
}

std::optional<std::uint32_t> read_import_target(OptionReader& in, std::uint32_t rules) {
  if (!has(rules, feature::kImportTarget) || !in.take("into", 1)) return std::nullopt;
  return static_cast<std::uint32_t>(in.count(kSyntaxError, 0, kDatabasesMax - 1));
}

// IMPORT BEGIN url [REPLACE] [IF phase owner] [INTO database] [SLOTS ranges] [MASTERS name …]
// Starts an import. Unless REPLACE is given, the destination must be empty: the database after
// INTO, or else the whole cluster. With IF, the command fails unless the import still has this
// phase and owner.
//
// If an import is already active, the sender becomes its owner. The import starts over if the list
// of masters has changed, or if both MASTERS and REPLACE are given.
Reply do_import_begin(Execution& execution, Args args) {
  OptionReader in(args.subspan(3));
  const bool replaces = in.take("replace");
  const bool remembers = has(execution.rules, feature::kImportHistory);
  const bool knows_shards = has(execution.rules, feature::kShards);
  const Args expected = remembers && in.take("if", 2) ? in.words(2) : Args();
  const auto into = read_import_target(in, execution.rules);
  const Args slots = knows_shards && in.take("slots", 1) ? in.words(1) : Args();
  const Args names = knows_shards && in.take("masters", 1) ? in.words(in.rest().size()) : Args();
  if (auto error = in.finish()) return std::move(*error);
  if (names.size() > kSlotCount) return syntax_error();
  if (!is_plain_url(args[2])) return Reply::error("ERR the source must be a URL");
  ImportState& state = execution.import;
  if (!expected.empty() &&
      (expected[0] != state.phase_name() || expected[1] != std::to_string(state.owner))) {
    return Reply::error(resp::ErrorCode::kImportTaken, {"the state of the import has changed"});
  }
  if (auto refusal = refuse_unsettled_slots(execution.shards, slots)) return std::move(*refusal);
  auto earlier = remembers ? sources_before(args[2], state) : std::vector<std::string>();
  const std::uint64_t owner = std::max(execution.index.value(), state.owner + 1);
  if (!state.is_active() || (replaces && !names.empty()) ||
      !std::ranges::equal(state.masters, names, {}, &ImportState::Master::name)) {
    const bool is_empty = into ? std::as_const(execution.databases)[*into].size() == 0
                               : execution.databases.size() == 0 &&
                                     execution.libraries.all().empty() &&
                                     execution.databases.indexes().empty();
    if (!is_empty && !replaces)
      return Reply::error(resp::ErrorCode::kNotEmpty, {"the cluster has keys or functions"});
    state = {};
    for (const std::string_view name : names) state.masters.push_back({std::string(name)});
    // Record the target database now, without waiting for the first IMPORT STEP. The tool may be
    // restarted before that step. If it then found no target database, it would assume an import of
    // all databases, and delete the other ones.
    for (ImportProgress* progress : progress_in(state)) progress->snapshot.into_database = into;
    execution.databases.hold_expiry(true);
  }
  state.source = args[2];
  state.earlier_sources = std::move(earlier);
  state.owner = owner;
  for (ImportProgress* progress : progress_in(state)) {
    progress->writes = 0;
    progress->stepped_ms = execution.keyspace().unix_ms();
  }
  sum_up_import(state);
  return describe_import(state, execution.rules);
}

// Parses this part of IMPORT STEP: [SNAPSHOT replication-id offset [ONLY database [INTO database]]]
ImportState::Copied read_copied_snapshot(OptionReader& in, std::uint32_t rules) {
  if (!in.take("snapshot", 2)) return {};
  ImportState::Copied snapshot{std::string(in.word()), in.count(kSyntaxError)};
  if (in.take("only", 1)) {
    snapshot.only_database =
        static_cast<std::uint32_t>(in.count(kSyntaxError, 0, kDatabasesMax - 1));
    snapshot.into_database = read_import_target(in, rules);
  }
  return snapshot;
}

// IMPORT STEP owner first last replication-id offset database [LENIENT] [MASTER index] [SNAPSHOT …]
// Begins a transaction with the source's writes numbered `first` to `last`. Without LENIENT, an
// error of any command rolls back the whole transaction. A step that copies the source's snapshot
// has an empty replication-id. Only such a step may have SNAPSHOT.
Reply do_import_step(Execution& execution, Args args) {
  if (execution.budget == nullptr) return Reply::error("ERR IMPORT STEP without MULTI");
  execution.aborts_at_error = true;
  OptionReader in(args.subspan(2));
  const std::uint64_t owner = in.count(kSyntaxError);
  const std::uint64_t first = in.count(kSyntaxError);
  const std::uint64_t last = in.count(kSyntaxError, static_cast<std::int64_t>(first));
  const std::string_view replication_id = in.word();
  const std::uint64_t offset = in.count(kSyntaxError);
  const auto database = static_cast<std::uint32_t>(in.count(kSyntaxError, 0, kDatabasesMax - 1));
  const bool is_lenient = in.take("lenient");
  const bool names_master = has(execution.rules, feature::kShards) && in.take("master", 1);
  const std::uint64_t master = names_master ? in.count(kSyntaxError) : 0;
  const bool copies = replication_id.empty();
  const bool may_name = copies && has(execution.rules, feature::kImportHistory);
  const auto snapshot =
      may_name ? read_copied_snapshot(in, execution.rules) : ImportState::Copied();
  if (auto error = in.finish()) return std::move(*error);

  ImportState state = execution.import;
  if (!state.is_active())
    return Reply::error(resp::ErrorCode::kImportEnded, {"no import is active"});
  if (owner != state.owner)
    return Reply::error(resp::ErrorCode::kImportTaken, {"another process has taken over"});
  if (names_master ? master >= state.masters.size() : !state.masters.empty()) return syntax_error();
  ImportProgress& progress = *progress_in(state)[master];
  if (first != progress.writes + 1) {
    return Reply::error(resp::ErrorCode::kImportAt, {std::to_string(progress.writes)});
  }
  execution.aborts_at_error = !is_lenient;
  progress = {.writes = last,
              .stepped_ms = execution.keyspace().unix_ms(),
              .replication_id = std::string(replication_id),
              .offset = offset,
              .database = database,
              .snapshot = copies ? snapshot : progress.snapshot};
  sum_up_import(state);
  execution.import_after = std::move(state);
  return Reply::ok();
}

// IMPORT FLUSH slot [ALL] replays, for one slot, the FLUSHDB or FLUSHALL of a Redis Cluster master.
Reply do_import_flush(Execution& execution, Args args) {
  if (!execution.import_after) return Reply::error("ERR IMPORT FLUSH without IMPORT STEP");
  OptionReader in(args.subspan(2));
  const auto slot = static_cast<std::uint16_t>(in.count(kSyntaxError, 0, kSlotCount - 1));
  const bool takes_all = in.take("all");
  if (auto error = in.finish()) return std::move(*error);
  for (std::uint32_t database = 0; database < execution.databases.count(); ++database) {
    const Keyspace& keyspace = std::as_const(execution.databases)[database];
    const std::size_t count = keyspace.size_of_slot(slot);
    if (count == 0 || (!takes_all && database != execution.database)) continue;
    std::vector<std::string> keys;
    for (const auto& found : keys_from(keyspace, slot, 0, count)) keys.emplace_back(found.key);
    for (const std::string& key : keys) delete_key(execution.databases[database], key);
    execution.note_work((kVisitWork + kInsertWork) * count);
  }
  return Reply::ok();
}

// IMPORT END [replication-id offset …]
// Ends the import. The optional arguments give one position for each master. With them, the command
// fails unless the import has reached all these positions.
Reply do_import_end(Execution& execution, Args args) {
  ImportState& state = execution.import;
  if (args.size() == 2) {
    if (!state.is_active()) return Reply::integer(0);
    if (!has(execution.rules, feature::kImportHistory)) state = {};
    state.phase = Phase::kNone;
  } else {
    const std::vector<ImportProgress*> masters = progress_in(state);
    if (args.size() != 2 + 2 * masters.size()) return syntax_error();
    for (std::size_t at = 2; const ImportProgress* progress : masters) {
      const auto offset = parse_unsigned<std::uint64_t>(args[at + 1]);
      if (!offset) return syntax_error();
      if (state.phase == Phase::kNone || progress->replication_id.empty() ||
          progress->replication_id != args[at] || progress->offset < *offset) {
        return Reply::error(resp::ErrorCode::kImportBehind,
                            {"the import has not reached this position"});
      }
      at += 2;
    }
    state.phase = Phase::kSwitched;
  }
  execution.databases.hold_expiry(false);
  return Reply::integer(1);
}

// IMPORT NOTE splittable atomic
// Stores examples of the source's cross-slot requests; the two arguments are the fields of
// SpanningExamples. `holdfast import --switch-over` shows the examples, and may run as another
// process.
Reply do_import_note(Execution& execution, Args args) {
  constexpr std::size_t kBytesMax = 1024;
  if (!execution.import.is_active())
    return Reply::error(resp::ErrorCode::kImportEnded, {"no import is active"});
  SpanningExamples& kept = execution.import.spanning;
  if (!args[2].empty()) kept.splittable = printable(args[2], kBytesMax);
  if (!args[3].empty()) kept.atomic = printable(args[3], kBytesMax);
  return Reply::ok();
}

// IMPORT SPAN does nothing here. SlotGuard sees it, and lets the transaction use several slots.
Reply do_import_span(Execution& /*execution*/, Args /*args*/) {
  return Reply::ok();
}

Reply do_import_status(const Reading& reading, Execution* /*execution*/, Args /*args*/) {
  return describe_import(reading.import, reading.rules);
}

}  // namespace

// Returns an error if slots are moving, or if this shard's slots are not those that the import tool
// expects. In either case the shard could miss a write for one of its slots. The shard's stored
// replication offset would still advance past that write, so the tool would never resend the write.
std::optional<Reply> refuse_unsettled_slots(const ShardState& shards, Args expected) {
  if (!shards.is_sharded()) return std::nullopt;
  if (expected.empty() && shards.has_several())
    return Reply::error(resp::ErrorCode::kNotOnShards, {"import|begin without SLOTS"});
  const auto is_unfinished = [&](const auto& share) {
    SlotSet missing = share.second;
    missing.remove(shards.slots.slots_of(share.first));
    return !missing.empty();
  };
  const bool has_others =
      !expected.empty() && expected[0] != shards.slots.slots_of(shards.own).text();
  if (!has_others && !shards.moves.outgoing && !shards.moves.incoming &&
      std::ranges::none_of(shards.moves.plan.slots, is_unfinished))
    return std::nullopt;
  return Reply::error(
      "ERR slots of the store are moving. Wait for that, or run `holdfast shard cancel`, and "
      "repeat the import");
}

bool is_refused_by_import(const Command& command, Args args) {
  constexpr Flags kLeavesKeys =
      flag::kAlone | flag::kOnlyCaches | flag::kPubsub | flag::kRunsScript;
  return command.writes(args) && !command.has(kLeavesKeys) && !command.is_internal() &&
         command.name != "import|step" && command.name != "import|span";
}

Reply import_refusal(const ImportState& state) {
  const std::string& source = state.source;
  return Reply::error(
      resp::ErrorCode::kReadOnly,
      {"this cluster follows " + source + ", and takes no other writes until `holdfast import " +
       source + " --switch-over` or `holdfast import --end`"});
}

// clang-format off
constexpr Command kImportCommands[] = {
    {.name = "import|begin", .arity = -3,
     .flags = flag::kAdmin | flag::kAlone | kNoScript, .audit = audit::kImport,
     .reach = Reach::kOneShard, .run = do_import_begin, .since = "0.3.0",
     .syntax = "url [REPLACE] [IF phase owner] [INTO database] [SLOTS ranges] [MASTERS name ...]",
     .summary = "For `holdfast import`: refuses other writers, and lets nothing expire."},
    {.name = "import|end", .arity = -2,
     .flags = flag::kAdmin | flag::kAlone | kNoScript | kFrees, .audit = audit::kImport,
     .reach = Reach::kOneShard, .run = do_import_end, .since = "0.3.0",
     .syntax = "[replication-id offset ...]",
     .summary = "Stops following a Redis server, and accepts writes again."},
    {.name = "import|flush", .arity = -3, .flags = flag::kAdmin | kNoScript | kFrees,
     .audit = audit::kFlush.without_arguments(),
     .run = do_import_flush, .feature = feature::kShards, .since = "0.4.0", .syntax = "slot [ALL]",
     .summary = "For `holdfast import`: deletes the keys of a slot, in one or all databases."},
    {.name = "import|note", .arity = 4, .flags = flag::kAdmin | flag::kAlone | kNoScript,
     .reach = Reach::kOneShard, .run = do_import_note, .feature = feature::kStoreScope,
     .since = "0.5.0", .syntax = "splittable atomic",
     .summary = "For `holdfast import`: keeps examples of the source's writes that span slots."},
    {.name = "import|span", .arity = 2, .flags = kNoScript | kFrees, .reach = Reach::kOwnSlots,
     .run = do_import_span, .feature = feature::kShards,
     .categories = categories({"keyspace", "write", "dangerous"}), .since = "0.4.0",
     .summary = "For `holdfast import`: lets a transaction use all slots of one shard."},
    {.name = "import|status", .arity = 2, .flags = flag::kAdmin | kNoScript,
     .run = do_import_status, .since = "0.3.0",
     .summary = "Tells whether the cluster follows a Redis server, and how far it has got."},
    {.name = "import|step", .arity = -8, .flags = flag::kAdmin | kNoScript,
     .audit = audit::kImportChunk, .run = do_import_step,
     .since = "0.3.0", .syntax = "owner first last replication-id offset database [LENIENT] "
         "[MASTER index] [SNAPSHOT replication-id offset [ONLY database [INTO database]]]",
     .summary = "For `holdfast import`: makes a transaction the next step of the import."},
};
// clang-format on
extern constexpr Rows kImportRows{group::kServer, feature::kImport, kImportCommands};

}  // namespace holdfast::kv
