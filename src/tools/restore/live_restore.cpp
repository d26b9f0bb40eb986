// Loads a backup into a running store; see docs/internals/restore.md.

#include <fmt/format.h>

#include <algorithm>
#include <deque>
#include <utility>

#include "tools/common/terminal.hpp"
#include "tools/import/target_shards.hpp"
#include "tools/restore/merged_store.hpp"
#include "tools/restore/restore.hpp"
#include "tools/restore/restore_target.hpp"
#include "tools/restore/restored_users.hpp"

namespace holdfast::tools {
namespace {

importing::TargetShards find_store(Environment& environment, const Endpoints& endpoints) {
  Cluster entry(environment, endpoints);
  entry.accept_shards();
  return {environment, entry};
}

void refuse_spanning_feeds(const kv::Feeds& feeds) {
  for (const kv::Feed& feed : feeds) {
    if (feed.database != 0 ||
        (!hash_tag_of(feed.prefix).empty() && key_slot(feed.prefix) == key_slot(feed.stream)))
      continue;
    throw Failure(
        fmt::format("the feed {} would span slots, because its prefix {} lacks the hash tag of its "
                    "stream. Restore "
                    "into a single cluster, drop the feed there, and then add shards",
                    in_quotes(feed.stream), in_quotes(feed.prefix)));
  }
}

kv::RestoredCatalog restored_catalog(const MergedStore& store) {
  const kv::StateHeader& state = store.header();
  kv::RestoredCatalog catalog{.settings = {state.request_limits, state.key_events, state.caches}};
  if (!state.users.empty() && !catalog.users.restore(state.users))
    throw Damage("the backup has malformed users");
  for (const kv::ScriptSource& script : store.scripts()) {
    if (script.is_library) catalog.libraries.push_back(script.source);
  }
  return catalog;
}

void send_restored_pair(std::uint32_t database, const kv::Pair& pair, RestoreTarget& target) {
  Writer out = target.next_record(kv::RestoreRecord::kPair);
  out.put(database);
  out.put(std::to_underlying(pair.type));
  kv::put_pair(pair, out);
  if (pair.type != kv::Type::kString) out.put(pair.piece);
}

// Sends a shard everything but its keys. Call this after the keys are sent: sessions and feeds have
// a TTL, and could otherwise expire during a long restore.
void send_all_but_keys(const MergedStore& store, const kv::Feeds& feeds, bool long_numbers,
                       RestoreTarget& target) {
  for (const kv::ScriptSource& script : store.scripts()) {
    if (script.is_library) continue;
    Writer out = target.next_record(kv::RestoreRecord::kScript);
    kv::put_script(script, out);
  }
  for (const kv::Session& session : store.sessions_for(target.slots())) {
    Writer out = target.next_record(kv::RestoreRecord::kSession);
    kv::put_session(session, out);
  }
  target.next_record(kv::RestoreRecord::kFeeds)
      .put_bytes(feeds_in(feeds, target.slots()).encoded());
  const kv::StateHeader& state = store.header();
  kv::RestoredNumbers numbers{state.revision_floor, state.last_session_id, state.cluster_time_ms,
                              long_numbers};
  for (std::uint32_t database = 0; database < state.databases.size(); ++database) {
    const kv::Revisions& revisions = state.databases[database];
    numbers.revision = std::max(numbers.revision, revisions.last);
    if (revisions.all_changed == 0) continue;
    Writer out = target.next_record(kv::RestoreRecord::kSwap);
    out.put(database);
    out.put(revisions.all_changed);
  }
  Writer out = target.next_record(kv::RestoreRecord::kNumbers);
  numbers.encode(out);
  target.finish();
}

class LiveRestore {
 public:
  LiveRestore(Environment& environment, const Endpoints& endpoints)
      : environment_(environment), shards_(find_store(environment, endpoints)) {
    for (std::size_t at = 0; at < shards_.size(); ++at) {
      SlotSet slots = shards_.slots_of(at);
      if (at == 0) slots.add({kHomeSlot, kHomeSlot});
      targets_.emplace_back(shards_[at], std::move(slots));
    }
  }

  void run(const StoreBackup& backup, const RestoreOptions& options, const RestoreSource& source) {
    std::vector<RestoreNeeds> needs;
    const kv::Feeds feeds = backup.feeds();
    while (needs.size() < targets_.size())
      needs.emplace_back(backup.with_catalog().head.state, feeds);
    const MergedStore store(environment_, backup,
                            [&](std::uint32_t database, const kv::Pair& pair) {
                              needs[shards_.owner_of(pair.key, database)].add(database, pair);
                            });
    kv::RestoredCatalog catalog = restored_catalog(store);
    choose_users(environment_, options, catalog);
    const std::size_t users = catalog.users.all().size();
    catalog.indexes = backup.indexes();
    for (const auto& [name, defined] : catalog.indexes.all())
      needs.front().highest_database = std::max(needs.front().highest_database, name.first);
    if (is_restored(source)) {
      // An earlier run has committed already. Committing again just waits until all shards serve.
      home().commit(catalog.encoded());
      if (!catalog.taken_users.empty())
        environment_.notice("--take-user changes no user after a restore; use ACL SETUSER");
      return environment_.print(
          "This backup is restored already, and no key has changed since. Later changes of users, "
          "functions and indexes stay.\n");
    }
    if (targets_.size() > 1) refuse_spanning_feeds(feeds);
    for (const RestoreTarget& target : targets_) expect_empty(target, source);
    for (std::size_t at = 0; at < targets_.size(); ++at) {
      targets_[at].check_limits(needs[at]);
      if (options.checks_room && !targets_[at].is_restoring()) targets_[at].check_room(needs[at]);
    }
    kv::UserRefusals refusals = prepare_users(catalog, home());
    close_store(source);
    try {
      load(store, feeds, options.long_numbers);
      const resp::Value reply = home().commit(catalog.encoded());
      if (home().screens_users()) refusals = refusals_in(reply);
    } catch (const Failure& failure) {
      throw unfinished(failure);
    }
    const std::size_t restored_users = report_users(environment_, users, refusals);
    warn_of_numbers(environment_, store.header(), options.long_numbers);
    mention_indexes(environment_, store.header());
    environment_.print(fmt::format(
        "restored {} keys, {} sessions and {} users into {}\n", store.header().keys,
        store.sessions_for(slots_except({})).size(), restored_users,
        targets_.size() == 1 ? "the cluster" : fmt::format("{} shards", targets_.size())));
  }

  // Aborts an unfinished restore on all shards. The home shard goes first, because it decides the
  // commit. So no other process can commit the restore while the remaining shards drop their data.
  bool abort() {
    if (is_committed() && std::ranges::any_of(targets_, [&](const RestoreTarget& target) {
          return target.is_restoring() &&
                 target.state().number("attempt") == home().state().number("attempt");
        }))
      throw Failure(
          "the restore is complete, and all shards will serve when they hear of it from shard 1");
    for (RestoreTarget& target : targets_) {
      if (target.is_restoring()) target.abort();
    }
    return std::ranges::any_of(targets_, &RestoreTarget::is_restoring);
  }

 private:
  RestoreTarget& home() { return targets_.front(); }
  bool is_committed() { return !home().is_restoring() && home().state().number("records") > 0; }

  bool is_restored(const RestoreSource& source) {
    return is_committed() && std::ranges::all_of(targets_, [&](const RestoreTarget& target) {
             return source.has_same_data(target.state().text("source")) &&
                    (target.is_restoring() || target.state().number("is-changed") == 0);
           });
  }

  Failure unfinished(const Failure& cause) const {
    const std::string option = RestoreSource::option_to_repeat(number_);
    const std::string advice =
        cause.error().refuses_login()
            ? "The users of the backup may be in force by now. Repeat the command" + option +
                  " as one of them"
            : "The store may refuse its clients until you repeat the command" + option +
                  (option.empty() ? "," : "") + " or run `holdfast restore --abort`";
    return Failure(fmt::format("{}\n{}", cause.what(), advice), Failure::Kind::kUnknown);
  }

  static void expect_empty(const RestoreTarget& target, const RestoreSource& source) {
    const std::string stored = target.state().text("source");
    const bool is_same = source.has_same_data(stored);
    if (target.is_restoring() && !is_same && !source.is_later_end_than(stored)) {
      throw Failure(fmt::format(
          "the store has the unfinished restore of another backup or moment. Repeat that "
          "command{} to finish it, or run `holdfast restore --abort`",
          RestoreSource::option_to_repeat(RestoreSource::number_in(stored))));
    }
    if (target.is_restoring() || target.state().number("has-data") == 0) return;
    throw Failure(fmt::format(
        "{} is not empty: {}. A backup is restored only into an empty store", target.name(),
        is_same ? "it was restored from this backup already, and the store has changed since"
                : "it has keys, feeds, indexes or functions"));
  }

  std::uint64_t next_attempt() const {
    std::uint64_t attempt = 0;
    for (const RestoreTarget& target : targets_)
      attempt = std::max(attempt, target.state().number("next-attempt"));
    return attempt;
  }

  // Closes all shards to clients. A shard refuses if a client has written since expect_empty(), or
  // if a slot move has begun. After a refusal, the restore is aborted if this run began it, and is
  // left unfinished if an earlier run did.
  void close_store(const RestoreSource& source) {
    const std::string stored = home().state().text("source");
    const bool was_closed = home().is_restoring();
    const bool resumes = was_closed && source.has_same_data(stored);
    if (was_closed && !resumes)
      environment_.notice("the archive has grown since the unfinished restore; beginning again");
    number_ = resumes ? RestoreSource::number_in(stored) : source.number();
    const std::uint64_t attempt = resumes ? home().state().number("attempt") : next_attempt();
    try {
      for (RestoreTarget& target : targets_) target.prepare(attempt, number_);
    } catch (const Failure& failure) {
      if (was_closed || !failure.is_refusal()) throw unfinished(failure);
      abort();
      throw;
    }
    environment_.notice(fmt::format("{}; clients get LOADING until it ends",
                                    resumes ? "resuming the restore" : "the restore begins"));
  }

  void load(const MergedStore& store, const kv::Feeds& feeds, bool long_numbers) {
    const std::uint64_t now_ms = home().state().number("time-ms");  // zero from 0.7.0
    const auto send_all = [&] {
      store.for_each_pair(
          environment_, "restoring",
          [&](std::uint32_t database, const kv::Pair& pair) {
            send_restored_pair(database, pair, targets_[shards_.owner_of(pair.key, database)]);
          },
          now_ms != 0 ? now_ms : INT64_MAX);
      for (RestoreTarget& target : targets_) send_all_but_keys(store, feeds, long_numbers, target);
    };
    try {
      send_all();
    } catch (const OtherRecords& other) {
      environment_.notice(std::string(other.what()) + "; beginning again");
      const std::uint64_t attempt = next_attempt();
      for (RestoreTarget& target : targets_) target.prepare(attempt, number_);
      send_all();
    }
  }

  Environment& environment_;
  importing::TargetShards shards_;
  std::deque<RestoreTarget> targets_;  // in the same order as shards_
  std::uint64_t number_ = 0;           // identifies the backup; see RestoreSource
};

}  // namespace

int load_into_store(Environment& environment, const Endpoints& endpoints, const StoreBackup& backup,
                    const RestoreOptions& options, RestoreSource::Choice choice) {
  backup.expect_whole(environment, options.is_partial);
  LiveRestore(environment, endpoints).run(backup, options, {backup.id(), choice});
  return 0;
}

int abort_restore(Environment& environment, const Endpoints& endpoints) {
  const bool was_restoring = LiveRestore(environment, endpoints).abort();
  environment.print(was_restoring ? "The restore is aborted, and its keys are dropped.\n"
                                  : "No restore is under way.\n");
  return 0;
}

}  // namespace holdfast::tools
