// Checks that a search at any node sees each acknowledged write, and that it equals a plain scan.

#include <fmt/format.h>

#include <ranges>

#include "toolsim/index_clients.hpp"
#include "toolsim/scanning_client.hpp"

namespace holdfast::sim {
namespace {

// Sets a document's version to ARGV[1], and adds the version to the document's Bloom filter. A
// delayed request with an older version does nothing.
constexpr const char* kNextVersionScript = R"lua(
local key, version, call = KEYS[1], tonumber(ARGV[1]), redis.call
if version <= tonumber(call('get', 'last' .. key) or 0) then return 0 end
call('set', 'last' .. key, version)
call('bf.insert', 'seen' .. key, 'capacity', 2, 'error', '0.000000001', 'items', version)
if version % 5 == 0 then return call('del', key) end
if call('exists', key) == 0 then call('json.set', key, '$', '{}') end
return call('json.merge', key, '$', cjson.encode({version = version, odd = version % 2}))
)lua";

// The number of filler documents that sort first in the index "padded". They push the real
// documents to a later page of the results.
constexpr std::size_t kPadding = 70;
constexpr const char* kPadScript = R"lua(
for i = 1, ARGV[1] do redis.call('json.set', KEYS[1] .. i, '$', '{"version":0}') end
)lua";

// Writes rising versions of documents, and checks concurrent searches. A search must return at
// least the version that was confirmed before it began, and at most the last one sent before it
// ended.
class VersionedDocuments {
 public:
  explicit VersionedDocuments(Promise& promise) : promise_(promise) {
    for (const std::string& tag : promise.keys()) {
      for (const char* name : {"x", "y", "z"}) documents_.push_back({"item:" + tag + name});
    }
    promise.world().insist({"FT._CREATEIFNX", "items", "ON", "JSON", "PREFIX", "1",
                            "item:", "SCHEMA", "$.version", "AS", "version", "NUMERIC", "$.odd",
                            "AS", "odd", "NUMERIC"});
    promise.world().insist({"FT.ALIASUPDATE", "current", "items"});
    promise.world().insist({"FT._CREATEIFNX", "padded", "ON", "JSON", "PREFIX", "2",
                            "item:", "pad:", "SCHEMA", "$.version", "AS", "version", "NUMERIC"});
    promise.world().insist(
        {"FT._CREATEIFNX", "tallies", "PREFIX", "1", "tally:", "SCHEMA", "n", "NUMERIC"});
    promise.world().insist(
        {"EVAL", kPadScript, "1", "pad:" + promise.keys().front(), std::to_string(kPadding)});
  }

  void run_client(double writing_share) {
    for (RoamingClient client(promise_); client.next_round();) {
      Versions& document = documents_[client.rng().below(documents_.size())];
      if (client.rng().chance(0.1)) {
        ask_filter(client, document);
      } else if (client.rng().chance(0.1)) {
        read_late_page(client);
      } else if (client.rng().chance(0.1)) {
        read_cursor(client);
      } else if (client.rng().chance(0.4)) {
        client.rng().chance(writing_share) ? raise_tally(client) : find_tally(client);
      } else {
        search(client, client.rng().chance(writing_share) ? &document : nullptr);
      }
    }
  }

 private:
  // Maps each key to the version that a search found, or to zero if the document was missing.
  using Found = std::map<std::string, std::uint64_t>;
  struct Versions {
    std::string key;
    std::uint64_t sent = 0;
    std::uint64_t known = 0;  // the document has this version, or a later one
    std::uint64_t added = 0;  // the document's Bloom filter contains this version
  };

  void ask_filter(RoamingClient& client, const Versions& document) {
    const std::string filter = "seen" + document.key;
    const std::uint64_t added = document.added;
    const auto replies = client.ask_all({ScanningClient::undone({"BF.ADD", filter, "undone"}),
                                         ScanningClient::undone({"JSON.DEL", document.key}),
                                         {"BF.EXISTS", filter, std::to_string(added)}});
    if (added > 0 && client::number_in(replies.back()) == 0U)
      promise_.check(false, fmt::format("the filter {} has lost {}", filter, added));
  }

  // Increments an indexed counter with a plain command. All other writes here are scripts. A
  // pending script makes every local read wait, so scripts alone might never expose a stale search.
  void raise_tally(RoamingClient& client) {
    const resp::Value reply = client.ask({"HINCRBY", "tally:" + promise_.keys().front(), "n", "1"});
    if (!has_failed(reply)) tally_ = std::max(tally_, client::number_in(reply).value_or(0));
  }

  void find_tally(RoamingClient& client) {
    const std::uint64_t known = tally_;
    const resp::Value reply =
        client.ask({"FT.SEARCH", "tallies", fmt::format("@n:[{} +inf]", known), "LIMIT", "0", "0"});
    if (known > 0 && !has_failed(reply) && client::number_in(client::items_in(reply).at(0)) != 1U)
      promise_.check(false, fmt::format("a search misses the tally {}", known));
  }

  // Runs a search, and checks the versions that it finds. If `written` is set, a write of that
  // document precedes the search in the same pipeline, and the search must see it.
  void search(RoamingClient& client, Versions* written) {
    const bool only_odd = client.rng().chance(0.5);
    std::vector<Versions> before = documents_;
    Talk::Commands commands;
    const std::uint64_t version = written == nullptr ? 0 : ++written->sent;
    if (written != nullptr) {
      // An occasional large argument triggers the backpressure that makes writers wait for
      // indexing.
      const std::string ballast(client.rng().chance(0.05) ? 200'000 : 0, 'x');
      commands.push_back(
          {"EVAL", kNextVersionScript, "1", written->key, std::to_string(version), ballast});
    }
    commands.push_back({"FT.SEARCH", "current", only_odd ? "@odd:[1 1]" : "*", "RETURN", "1",
                        "version", "LIMIT", "0", "99"});
    const std::vector<resp::Value> replies = client.ask_all(commands);
    for (const resp::Value& reply : replies) has_failed(reply);
    if (written != nullptr && !replies.front().is_error()) {
      std::ranges::find(before, written->key, &Versions::key)->known = version;
      written->known = std::max(written->known, version);
      if (client::text_in(replies.front()) != "0") written->added = version;
    }
    if (!replies.back().is_error()) check(versions_in(replies.back(), 0), only_odd, before);
  }

  void read_late_page(RoamingClient& client) {
    const std::vector<Versions> before = documents_;
    const resp::Value reply = client.ask({"FT.SEARCH", "padded", "*", "SORTBY", "version", "RETURN",
                                          "1", "version", "LIMIT", std::to_string(kPadding), "99"});
    if (!has_failed(reply)) check(versions_in(reply, kPadding), false, before);
  }

  // Reads all documents through an FT.AGGREGATE cursor. Each page may be read at a different node,
  // and a page that fails to load is requested again.
  void read_cursor(RoamingClient& client) {
    const std::vector<Versions> before = documents_;
    Found found;
    client::Words next{"FT.AGGREGATE", "current",  "*",          "LOAD",  "2",
                       "@__key",       "@version", "WITHCURSOR", "COUNT", "3"};
    do {
      const resp::Value reply = client.ask(next);
      const std::string* error = error_text(reply);
      if (error != nullptr && error->contains("all nodes")) return;
      if (error != nullptr && (error->contains("ursor") || is_unknown_error(*error))) return;
      if (has_failed(reply)) continue;
      for (const resp::Value& row :
           client::items_in(client::items_in(reply).at(0)) | std::views::drop(1)) {
        const auto fields = client::Fields::of_pairs(row);
        if (!found.emplace(fields.text("__key"), fields.number("version")).second)
          promise_.check(false, "a cursor repeats a key");
      }
      const std::uint64_t cursor = client::number_in(client::items_in(reply).at(1)).value_or(0);
      if (cursor == 0) return check(std::move(found), false, before);
      next = {"FT.CURSOR", "READ", "current", std::to_string(cursor)};
      if (client.rng().chance(0.3)) client.close();
    } while (client.next_round());
  }

  bool has_failed(const resp::Value& reply) {
    const std::string* error = error_text(reply);
    if (error != nullptr && !is_temporary_error(*error) && !is_unknown_error(*error))
      promise_.check(false, "a client gets " + *error);
    return error != nullptr;
  }

  Found versions_in(const resp::Value& page, std::size_t skipped) {
    const std::vector<resp::Value>& reply = client::items_in(page);
    Found found;
    for (std::size_t at = 1; at + 1 < reply.size(); at += 2)
      found[client::text_in(reply[at])] = client::Fields::of_pairs(reply[at + 1]).number("version");
    promise_.check(reply.size() == 1 + 2 * found.size() &&
                       client::number_in(reply[0]) == skipped + found.size(),
                   "a key is doubled, or the count is wrong");
    return found;
  }

  void check(Found found, bool only_odd, const std::vector<Versions>& before) {
    for (std::size_t at = 0; at < documents_.size(); ++at) {
      Versions& document = documents_[at];
      const std::uint64_t seen = found[document.key];
      const auto explains = [&](std::uint64_t version) {
        return seen == (version % 5 == 0 || (only_odd && version % 2 == 0) ? 0 : version);
      };
      std::uint64_t version = before[at].known;
      while (version <= document.sent && !explains(version)) ++version;
      if (version > document.sent) {
        promise_.check(false, fmt::format("{} is found with version {}, instead of {} to {}",
                                          document.key, seen, before[at].known, document.sent));
      }
      document.known = std::max(document.known, version);
    }
  }

  Promise& promise_;
  std::vector<Versions> documents_;
  std::uint64_t tally_ = 0;  // the highest acknowledged result of raise_tally()
};

// Puts ScanningClient's keys into a small cache, so that they get evicted. The cache is removed
// when the faults end, because a full cache blocks slot moves.
void evict_scanned_keys(World& world) {
  world.insist({"CONFIG", "SET", "caches",
                fmt::format("prefix={} budget=1kb policy=random", ScanningClient::kPrefix)});
  while (world.has_faults()) world.run_for(std::chrono::milliseconds(100));
  world.insist({"CONFIG", "SET", "caches", ""});
}

void check_searches(World& world) {
  const std::vector<std::string> tags{"{a}", "{b}", "{c}"};
  world.insist(ScanningClient::undoing_limit());
  Promise promise(world, "search sees writes", tags);
  VersionedDocuments documents(promise);
  const std::uint32_t database = world.rng().chance(0.3) ? 1 : 0;
  std::vector<std::function<void()>> clients{[&] { documents.run_client(0.9); },
                                             [&] { documents.run_client(0.2); },
                                             [&] { ScanningClient(world, tags, database).run(); }};
  if (world.rng().chance(0.2)) clients.emplace_back([&] { evict_scanned_keys(world); });
  if (world.rng().chance(0.2)) clients.emplace_back([&] { find_own_vectors(promise); });
  if (world.plan().replica.turn_work_max == kPacedTurnWork)
    clients.emplace_back([&] { edit_conversations(promise); });
  if (world.rng().chance(0.4)) return promise.run(std::move(clients));
  // Most runs do without Promise::run(), because it injects extra faults. A search fails if any
  // shard is down, so those faults leave few results to check.
  clients.emplace_back([&] { world.recover(); });
  world.run_together(std::move(clients));
}

void prepare_searches(Plan& plan, Rng& rng) {
  Promise::prepare(plan, rng);
  // A small work budget per event-loop turn makes the indexes lag behind the keys.
  if (rng.chance(0.5)) plan.replica.turn_work_max = rng.between(200, 5'000);
  // Sometimes drop most faults, so that more slot moves overlap with successful searches.
  if (rng.chance(0.4)) std::erase_if(plan.faults, [&](const Fault&) { return rng.chance(0.8); });
  if (rng.chance(0.2)) plan.replica.turn_work_max = kPacedTurnWork;
}

}  // namespace

const Workload kSearchWorkload{
    .name = "search", .run = check_searches, .prepare = prepare_searches};

}  // namespace holdfast::sim
