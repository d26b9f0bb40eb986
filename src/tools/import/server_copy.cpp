#include <algorithm>
#include <utility>

#include "kv/rdb/dump.hpp"
#include "tools/import/dumped_key.hpp"
#include "tools/import/evidence.hpp"
#include "tools/import/import.hpp"
#include "tools/import/key_guard.hpp"
#include "tools/import/paged_value.hpp"
#include "tools/import/source.hpp"
#include "tools/import/source_sizes.hpp"
#include "tools/import/store_importer.hpp"

namespace holdfast::tools::importing {
namespace {

// Throws Failure if the source was written to since the INFO reply `before`. The check uses a
// counter that each RDB save resets. If the source has saved meanwhile and the counter is zero,
// writes can't be ruled out, so a warning is printed.
void require_unchanged(Environment& environment, Link& source, const Fields& before) {
  constexpr const char* kChanges = "rdb_changes_since_last_save";
  const Fields after = Fields::of_info(source.call({"INFO", "persistence"}));
  const bool has_saved = before.text("rdb_last_save_time") != after.text("rdb_last_save_time");
  if (after.number(kChanges) > (has_saved ? 0 : before.number(kChanges))) {
    throw Failure(
        "the source was written to during the copy, so some of these writes may be missing. Stop "
        "its writers, empty the cluster, and copy again");
  }
  if (!has_saved && after.fields.contains(kChanges)) return;
  environment.notice(source.name() +
                     " does not tell whether it was written to during the copy. "
                     "`holdfast compare` shows whether writes are missing");
}

void copy_functions(Link& source, const SourceInfo& about, Translator& translator,
                    const LeaveOut& leave_out) {
  constexpr std::size_t kEmptyPayloadBytes = 10;
  const resp::Value reply = source.call({"FUNCTION", "DUMP"});
  if (const std::string* error = error_in(reply)) {
    if (lacks_command(reply) && !about.counts_functions()) return;
    if (leave_out({}, "the functions (" + *error + ")")) return;
    throw Failure("the source does not show its functions by FUNCTION DUMP: " + *error +
                  kHowToLeaveOut);
  }
  const std::string payload = text_in(reply);
  if (payload.size() <= kEmptyPayloadBytes) return;
  translator.add_words({.count = 1}, {"FUNCTION", "RESTORE", payload, "REPLACE"});
}

void copy_key(const std::string& name, const DumpedKey& key, Translator& translator) {
  if (!key.error.empty()) throw Failure("the source refuses " + in_quotes(name) + ": " + key.error);
  if (key.payload && !translator.add_dumped({{.count = 1}, name, key.expires_ms}, *key.payload))
    throw Failure("the dump of " + in_quotes(name) + " has a wrong checksum");
}

// Copies a list or a stream part by part, as a snapshot's is. Returns false if the key has another
// type.
bool copy_queue(Environment& environment, Link& source, StoredKey key, Translator& translator) {
  const std::optional<kv::Type> type = type_of_key(source, key.name);
  if (!type || !is_queue(*type)) return false;
  if (!translator.is_selected()) return true;
  key.version = kv::kRdbVersion;
  bool is_split = false;
  const auto send = [&](const kv::Content& part) {
    std::string bytes;
    kv::put_rdb_collection(part, bytes);
    translator.add_part(key, {bytes, bytes.size(), !is_split});
  };
  const auto send_part = [&](const kv::Content& part) {
    is_split = true;
    send(part);
  };
  const std::size_t part_bytes = part_bytes_for(*type, translator.part_bytes());
  const kv::Content last = read_in_pages(
      source, key.name, *type, {part_bytes, send_part, [&] { return environment.unix_ms(); }});
  const auto* stream = kv::find_in<collection::Stream>(last);
  if (stream != nullptr && (is_split || stream->weight() > part_bytes)) {
    collection::Stream entries = stream->clone();
    entries.groups = {};
    if (entries.count() > 0) send_part(kv::to_content(std::move(entries)));
    split_groups(*stream, part_bytes,
                 [&](const collection::Stream& part) { send_part(kv::to_content(part.clone())); });
  } else if (!kv::is_void(last)) {
    send(last);
  }
  translator.end_key(key);
  return true;
}

void copy_keys(Environment& environment, Link& source, const std::vector<std::uint32_t>& databases,
               Translator& translator) {
  KeyReader reader(source);
  StatusLine line(environment);
  std::uint64_t count = 0;
  for (const std::uint32_t database : databases) {
    translator.add_words({}, {"SELECT", std::to_string(database)});
    scan(source, database, [&](const Words& keys) {
      reader.request(keys);
      std::vector<StoredKey> large;
      for (const std::string& name : keys) {
        if (const DumpedKey key = reader.next(); key.is_too_large) {
          large.push_back({{.count = 1}, name, key.expires_ms});
        } else {
          copy_key(name, key, translator);
        }
      }
      for (const StoredKey& key : large) {
        if (!copy_queue(environment, source, key, translator))
          copy_key(key.name, reader.read(key.name, environment.unix_ms()), translator);
      }
      count += keys.size();
      if (line.is_due()) line.show("copying, " + std::to_string(count) + " keys so far");
    });
  }
  translator.flush();
}

std::vector<std::uint32_t> databases_to_copy(Environment& environment, Link& source,
                                             const SourceInfo& about,
                                             const DatabaseChoice& choice) {
  if (choice.source && !choice.must_be_only) return {*choice.source};
  auto used = databases_of(source, about.is_partial(),
                           [&](const std::string& doubt) { environment.notice(doubt); });
  if (!used.empty() && used.back() > 0) choice.leave_out_others();
  return used;
}

// Rejects a copy if an import with --follow from this source has already ended. Clients may have
// written to the target since then, and the source's stale values would overwrite that.
void refuse_after_following(TargetShards& shards, const SourceView& source,
                            std::optional<std::uint32_t> target) {
  const ImportRecord record(Fields::of_pairs(shards.home().call({"IMPORT", "STATUS"})));
  if (record.is_active() || !record.has_followed(source)) return;
  const auto is_empty = [&](Cluster& shard) {
    return shard.run({}, [&](Cluster::Node& node) { return !has_keys(node.link, target); });
  };
  if (std::ranges::all_of(shards, is_empty)) return;
  throw Failure(
      "the cluster has taken over from this server, and may have newer data, so nothing "
      "was changed. --only-missing adds the keys that the cluster lacks. " +
      record.how_to_start_over());
}

}  // namespace

int copy_by_scanning(Environment& environment, SourceView& source, Cluster& cluster,
                     const Options& options, const std::string& reason) {
  environment.notice(reason +
                     ", so its keys are copied with SCAN and DUMP. Its writers must "
                     "stop: what they write during or after the copy is missing here");
  std::vector<std::pair<Link, Fields>> masters;  // each with its INFO from before the copy
  for (SourceView::Master& master : source.masters) {
    Link from = master.source.connect();
    Fields before = Fields::of_info(from.call({"INFO", "persistence"}));
    masters.emplace_back(std::move(from), std::move(before));
  }
  const Target target = examine_target(cluster);
  StoreImporter importer(environment, cluster);
  say_whether_it_fits(environment, importer.shards(),
                      guess_needed_room(source, importer.shards(), options));
  const LeaveOut leave_out = leave_out_if_allowed(environment, options);
  const auto indexes =
      indexes_to_import(environment, masters.front().first, nullptr, options.databases, leave_out);
  StoredKeys stored(environment, importer.shards());
  KeyGuard guard(environment, options.existing_keys, target, stored, importer, importer);
  Translator translator(environment, guard, target, leave_out, OneDatabase(options.databases));
  const auto copy_all = [&] {
    try {
      create_indexes(indexes, translator);
      for (std::size_t index = 0; auto& [from, before] : masters) {
        const SourceInfo& about = source.masters[index++].about;
        const auto databases = databases_to_copy(environment, from, about, options.databases);
        if (!options.only_missing()) copy_functions(from, about, translator, leave_out);
        copy_keys(environment, from, databases, translator);
      }
    } catch (const Failure&) {
      environment.forget_interruption();
      guard.finish(false);
      throw;
    }
    guard.finish(true);
    source.require_unmoved_slots();
    for (auto& [from, before] : masters) require_unchanged(environment, from, before);
  };
  return importer.run(copy_all);
}

int copy_server(Environment& environment, const Server& server, Cluster& cluster,
                const Options& options) {
  SourceView source = look_at_source(environment, server, options);
  SourceView::Master& named = source.masters.front();
  if (options.only_named_node && named.about.is_cluster && !has_all_slots(*named.link)) {
    environment.notice(named.link->name() + (named.about.is_shard ? " has" : " may have") +
                       " only a part of the keys of a Redis Cluster: import each master, or "
                       "add --all-masters");
  }
  cluster.await_served_rules();
  TargetShards shards(environment, cluster);
  if (!options.only_missing()) refuse_after_following(shards, source, options.databases.target);
  if (options.copies_users) copy_users(environment, source, shards.home());
  name_differences(environment, source, shards.home());
  std::vector<InputFile> files;
  try {
    for (SourceView::Master& master : source.masters) {
      ReplicaLink replica(environment, master.source.connect_again());
      replica.attach({});
      environment.notice("copying a snapshot of " + master.source.name() +
                         (files.empty() ? ". Only --follow also copies later writes" : ""));
      files.push_back({source.masters.size() == 1 ? "" : master.source.name(),
                       master.source.receive_snapshot(replica)});
    }
  } catch (const NoSnapshot& refusal) {
    return copy_by_scanning(environment, source, cluster, options, refusal.what());
  }
  source.require_unmoved_slots();
  Options for_snapshots = options;
  for_snapshots.copies_users = false;
  Link asked = named.source.connect_again();
  for_snapshots.indexes =
      indexes_to_import(environment, asked, &files.front().file, options.databases,
                        leave_out_if_allowed(environment, options));
  return import_files(environment, std::move(files), cluster, for_snapshots);
}

}  // namespace holdfast::tools::importing
