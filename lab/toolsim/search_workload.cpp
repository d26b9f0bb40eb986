// Checks that a search at any node sees each acknowledged write, and that it equals a plain scan.

#include <fmt/format.h>

#include "toolsim/scanning_client.hpp"

namespace holdfast::sim {
namespace {

// Gives a document the version ARGV[1], and adds that to its filter. A late request does nothing.
constexpr const char* kNextVersionScript = R"lua(
local key, version, call = KEYS[1], tonumber(ARGV[1]), redis.call
if version <= tonumber(call('get', 'last' .. key) or 0) then return 0 end
call('set', 'last' .. key, version)
call('bf.insert', 'seen' .. key, 'capacity', 2, 'error', '0.000000001', 'items', version)
if version % 5 == 0 then return call('del', key) end
if call('exists', key) == 0 then call('json.set', key, '$', '{}') end
return call('json.merge', key, '$', cjson.encode({version = version, odd = version % 2}))
)lua";

// Clients write and search at once. So a search may show any version of a document from the newest
// one that was known at its start to the newest one that was sent by its end.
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
  }

  void run_client(double writing_share) {
    for (RoamingClient client(promise_); client.next_round();) {
      Versions& document = documents_[client.rng().below(documents_.size())];
      if (client.rng().chance(0.1)) {
        ask_filter(client, document);
      } else {
        search(client, client.rng().chance(writing_share) ? &document : nullptr);
      }
    }
  }

 private:
  struct Versions {
    std::string key;
    std::uint64_t sent = 0;
    std::uint64_t known = 0;  // the document has this version, or a later one
    std::uint64_t added = 0;  // the filter has this version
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

  // A search that follows a write in a pipeline must see it, too.
  void search(RoamingClient& client, Versions* written) {
    const bool only_odd = client.rng().chance(0.5);
    std::vector<Versions> before = documents_;
    Talk::Commands commands;
    const std::uint64_t version = written == nullptr ? 0 : ++written->sent;
    if (written != nullptr)
      commands.push_back({"EVAL", kNextVersionScript, "1", written->key, std::to_string(version)});
    commands.push_back({"FT.SEARCH", "current", only_odd ? "@odd:[1 1]" : "*", "RETURN", "1",
                        "version", "LIMIT", "0", "99"});
    const std::vector<resp::Value> replies = client.ask_all(commands);
    for (const resp::Value& reply : replies) {
      const std::string* error = error_text(reply);
      if (error != nullptr && !is_temporary_error(*error) && !is_unknown_error(*error))
        promise_.check(false, "a client gets " + *error);
    }
    if (written != nullptr && !replies.front().is_error()) {
      std::ranges::find(before, written->key, &Versions::key)->known = version;
      written->known = std::max(written->known, version);
      if (client::text_in(replies.front()) != "0") written->added = version;
    }
    if (!replies.back().is_error()) check(client::items_in(replies.back()), only_odd, before);
  }

  void check(const std::vector<resp::Value>& reply, bool only_odd,
             const std::vector<Versions>& before) {
    std::map<std::string, std::uint64_t> found;  // zero stands for a missing document
    for (std::size_t at = 1; at + 1 < reply.size(); at += 2)
      found[client::text_in(reply[at])] = client::Fields::of_pairs(reply[at + 1]).number("version");
    promise_.check(
        reply.size() == 1 + 2 * found.size() && client::number_in(reply[0]) == found.size(),
        "a key is doubled, or the count is wrong");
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
};

// The cache ends with the faults, because a move stops at a full one.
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
  if (world.rng().chance(0.4)) return promise.run(std::move(clients));
  // A search needs all shards, so many more succeed without the further faults of Promise::run().
  clients.emplace_back([&] { world.recover(); });
  world.run_together(std::move(clients));
}

void prepare_searches(Plan& plan, Rng& rng) {
  Promise::prepare(plan, rng);
  plan.require(kv::feature::kIndexes);
  // With little work in a turn, the indexes lag behind the keys.
  if (rng.chance(0.5)) plan.replica.turn_work_max = rng.between(200, 5'000);
  // With fewer faults, more slots move while searches are answered.
  if (rng.chance(0.4)) std::erase_if(plan.faults, [&](const Fault&) { return rng.chance(0.8); });
}

}  // namespace

const Workload kSearchWorkload{
    .name = "search", .run = check_searches, .prepare = prepare_searches};

}  // namespace holdfast::sim
