#include "toolsim/index_clients.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <vector>

#include "base/integer.hpp"

namespace holdfast::sim {
namespace {

bool has_error(const std::vector<resp::Value>& replies) {
  return std::ranges::any_of(replies, &resp::Value::is_error);
}

// Returns the backlog that INFO shows for the index "chats", or zero if it does not list it.
std::uint64_t backlog_of_chats(std::string_view info) {
  constexpr std::string_view kField = ",backlog=";
  const std::size_t at = info.find(kField, info.find("name=chats,"));
  if (at == std::string_view::npos) return 0;
  info.remove_prefix(at + kField.size());
  return parse_unsigned<std::uint64_t>(info.substr(0, info.find(','))).value();
}

constexpr int kChats = 20;
constexpr const char* kEditScript =
    R"lua(if ARGV[2] == 'real' then redis.call('json.arrappend', ARGV[1], '$', '"ok"') end)lua";

// Returns the commands that change each conversation in one of several ways. The estimate of a node
// can't know the work of the scripts.
Talk::Commands draw_edits(Rng& rng) {
  const std::uint64_t kind = rng.below(3);
  Talk::Commands edits;
  for (int i = 1; i <= kChats; ++i) {
    const std::string chat = fmt::format("chat:{}", i);
    if (kind == 0) {
      edits.push_back({"JSON.ARRAPPEND", chat, "$", R"("thanks")"});
    } else if (kind == 1) {
      const std::string source =
          fmt::format(R"(redis.call('json.arrappend', '{}', '$', '"{}"'))", chat, rng.below(1000));
      edits.push_back({"EVAL", source, "0"});
    } else {
      edits.push_back({"EVAL", kEditScript, "0", chat, "real"});
    }
  }
  return edits;
}

}  // namespace

// The documents are in database 3, so no move can add to the backlog.
void edit_conversations(Promise& promise) {
  constexpr int kBursts = 4;
  constexpr std::uint64_t kBacklogMax = 10;
  constexpr const char* kCreateScript = R"lua(
local words = {}
for i = 1, 200 do words[i] = 'w' .. i end
for i = 1, ARGV[1] do
  redis.call('json.set', 'chat:' .. i, '$', cjson.encode({table.concat(words, ' ')}))
end
)lua";
  World& world = promise.world();
  const client::Words select{"SELECT", "3"};
  bool has_late_writes = false;
  int bursts = 0;
  for (RoamingClient client(promise); bursts < kBursts && client.next_round();) {
    if (!client.rng().chance(0.2) || client.ask(select).is_error()) continue;
    has_late_writes |= has_error(client.ask_all(
        {{"FT._CREATEIFNX", "chats", "ON", "JSON", "SCHEMA", "$[*]", "AS", "text", "TEXT"},
         {"EVAL", kEditScript, "0", "chat:1", "dry"},  // now the script seems to be cheap
         {"EVAL", kCreateScript, "0", std::to_string(kChats)},
         {"FT.SEARCH", "chats", "*", "LIMIT", "0", "0"}}));
    if (!client.is_open()) continue;
    Talk::Commands burst = draw_edits(client.rng());
    burst.push_back({"INFO", "search"});
    const Instant began = world.now();
    const std::vector<resp::Value> replies = client.ask_all(burst);
    ++bursts;
    has_late_writes |= has_error(replies);
    // A node that has lost its leader for long holds no write.
    const bool may_be_cut_off =
        world.now() - began >= world.plan().replica.raft.election_timeout_min;
    if (has_late_writes || may_be_cut_off) continue;
    const std::uint64_t backlog = backlog_of_chats(client::text_in(replies.back()));
    promise.check(backlog <= kBacklogMax,
                  fmt::format("short edits leave a backlog of {}", backlog));
  }
}

// Any four letters are a float of moderate size, so a vector is a random text.
void find_own_vectors(Promise& promise) {
  constexpr std::size_t kVectorBytes = 128 * sizeof(float);
  constexpr const char* kFillScript = R"lua(
for i = 1, 700 do
  local parts = {}
  for j = 1, 13 do parts[j] = redis.sha1hex(i .. '/' .. j):gsub('(...).', '%1A') end
  redis.call('hset', KEYS[1] .. i, 'v', table.concat(parts):sub(1, ARGV[1]))
end
)lua";
  const std::string prefix = "vector:" + promise.keys().front();
  promise.world().insist({"FT._CREATEIFNX", "vectors", "PREFIX", "1", "vector:", "SCHEMA", "v",
                          "VECTOR", "HNSW", "6", "TYPE", "FLOAT32", "DIM", "128", "DISTANCE_METRIC",
                          "L2"});
  bool is_filled = false;
  std::uint64_t round = 0;
  for (RoamingClient client(promise); client.next_round();) {
    if (!is_filled) {
      is_filled =
          !client.ask({"EVAL", kFillScript, "1", prefix, std::to_string(kVectorBytes)}).is_error();
      continue;
    }
    std::string vector(kVectorBytes, 'A');
    for (std::size_t i = 2; i < vector.size(); i += sizeof(float))
      vector[i] = static_cast<char>(client.rng().below(256));
    // Each key is written once, so a late write can't replace the vector that is searched for.
    const std::string key = prefix + "new" + std::to_string(++round);
    if (has_error(
            client.ask_all({{"DEL", prefix + std::to_string(round)}, {"HSET", key, "v", vector}})))
      continue;
    if (client.rng().chance(0.3)) client.close();
    if (!client.next_round()) return;
    const resp::Value reply = client.ask(
        {"FT.SEARCH", "vectors", "*=>[KNN 1 @v $q]", "NOCONTENT", "PARAMS", "2", "q", vector});
    if (reply.is_error()) continue;
    const std::vector<resp::Value>& found = client::items_in(reply);
    promise.check(found.size() == 2 && client::text_in(found[1]) == key,
                  "a vector does not find itself");
  }
}

}  // namespace holdfast::sim
