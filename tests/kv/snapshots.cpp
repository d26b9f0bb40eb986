#include "kv/snapshots.hpp"

#include <array>
#include <utility>

#include "base/prng.hpp"
#include "kv/core/call.hpp"
#include "kv/machine.hpp"
#include "script/sha1.hpp"

namespace holdfast::kv {
namespace {

// So small that sessions are dropped for every possible reason.
constexpr Limits kSnapshotLimits{.sessions_max = 12,
                                 .session_replies_max = 5,
                                 .session_reply_bytes_max = 600,
                                 .reply_bytes_max = 2000,
                                 .session_ttl_ms = 900};

const std::string kAppendRandom =
    "redis.call('append', KEYS[1], math.random(99)) return redis.call('get', KEYS[1])";
const std::string kAppendRandomHash(script::Sha1Hex(kAppendRandom).view());
const std::string kNumberedLibrary =
    "#!lua name=lib\nredis.register_function('f', function() return 1 end) -- ";

// The commands of one source node. Half of their keys are in many slots, the others share one slot.
// With odd seeds, they are in several databases.
class RandomHistory {
 public:
  explicit RandomHistory(std::uint64_t seed) : prng_(seed), has_databases_(seed % 2 == 1) {}

  std::string next_entry() {
    now_ms_ += prng_.below(8) == 0 ? prng_.below(400) : prng_.below(3);
    EntryText entry(now_ms_);
    if (!std::exchange(has_begun_, true)) {
      entry.open(1, 7);
      if (has_databases_) entry.raise_rules(feature::kCollections.since);
      return std::string(entry.bytes());
    }
    std::vector<Words> commands;
    for (auto count = prng_.between(1, 12); count > 0; --count) {
      commands.push_back(has_databases_ ? placed(command()) : command());
    }
    entry.commands(1, 1, next_seq_, commands);
    next_seq_ += commands.size();
    return std::string(entry.bytes());
  }
  // Later commands use the sessions that were opened.
  void learn(const RecordedEvents& events) {
    for (const Reply& reply : events.replies) {
      const auto* n = std::get_if<std::int64_t>(&reply.value);
      if (n != nullptr && *n >= 1024) sessions_.push_back(std::to_string(*n));
    }
  }
  Prng& prng() { return prng_; }

 private:
  std::string key() {
    return prng_.below(2) == 0 ? "k" + std::to_string(prng_.below(300))
                               : "{t}" + std::to_string(prng_.below(2000));
  }
  std::string value() {
    const bool is_long = prng_.below(20) == 0;
    return std::string(is_long ? Value::kSharedFrom + prng_.below(900) : prng_.below(80),
                       static_cast<char>('a' + prng_.below(26)));
  }
  std::string lifetime() { return std::to_string(prng_.between(1, 2000)); }
  Words write() {
    const Words pool[] = {{"SET", key(), value()},
                          {"SET", key(), value()},
                          {"APPEND", key(), value()},
                          {"APPEND", key(), value()},
                          {"DEL", key(), key()},
                          {"MSET", key(), value(), key(), value()},
                          {"INCR", key()},
                          {"SET", key(), value(), "PX", lifetime()},
                          {"PEXPIRE", key(), lifetime()},
                          {"GETEX", key(), "PX", lifetime()},
                          {"GETEX", key(), "PERSIST"},
                          {"SETRANGE", key(), std::to_string(prng_.below(5000)), "x"}};
    return pool[prng_.below(std::size(pool))];
  }
  // Changes or reads a collection. There are few of them, so that some become large.
  Words collection_command() {
    const auto key_of = [this](const char* type) { return type + std::to_string(prng_.below(6)); };
    const auto few = [this] { return std::to_string(prng_.below(30)); };
    const auto name = [this] { return "m" + std::to_string(prng_.below(500)); };
    const std::string list = key_of("list"), hash = key_of("hash"), set = key_of("set"),
                      sorted = key_of("zset"), stream = key_of("stream");
    const std::string any = std::array{list, hash, set, sorted, stream}[prng_.below(5)];
    const std::string other = key_of("other");
    const Words pool[] = {
        {"RPUSH", list, value(), value(), name()},
        {"LPUSH", list, value(), name()},
        {"LSET", list, few(), value()},
        {"LINSERT", list, "BEFORE", name(), value()},
        {"LPOP", list, few()},
        {"LRANGE", list, few(), "-1"},
        {"HSET", hash, name(), value(), name(), few()},
        {"HPEXPIRE", hash, lifetime(), "FIELDS", "1", name()},
        {"HDEL", hash, name(), name(), name()},
        {"HGETALL", hash},
        {"HRANDFIELD", hash, few()},
        {"SADD", set, name(), few(), name()},
        {"SADD", set, few(), few()},
        {"SPOP", set, few()},
        {"SMEMBERS", set},
        {"SSCAN", set, "0", "COUNT", few()},
        {"SUNIONSTORE", other, set, key_of("set")},
        {"ZADD", sorted, few(), name(), few(), name()},
        {"ZREMRANGEBYRANK", sorted, "0", few()},
        {"ZRANGE", sorted, "0", "-1", "WITHSCORES"},
        {"ZRANDMEMBER", sorted, few()},
        {"XADD", stream, "*", name(), value()},
        {"XTRIM", stream, "MAXLEN", few()},
        {"XGROUP", "CREATE", stream, "g", "0", "MKSTREAM"},
        {"XREADGROUP", "GROUP", "g", name(), "COUNT", "3", "STREAMS", stream, ">"},
        {"XRANGE", stream, "-", "+"},
        {"DEL", any},
        {"PEXPIRE", any, lifetime()},
        {"RENAME", any, other},
        {"COPY", any, other, "REPLACE"},
        {"SET", any, value()},
        {"OBJECT", "ENCODING", any},
        {"MEMORY", "USAGE", any},
        {"DUMP", any}};
    return pool[prng_.below(std::size(pool))];
  }
  std::string database() { return std::to_string(prng_.below(4)); }
  // The command itself, or one that is about databases or scripts, in a random database.
  Words placed(Words command) {
    const std::string n = std::to_string(prng_.below(100));
    const Words pool[] = {
        {"SWAPDB", database(), database()},  {"FLUSHDB"},
        {"MOVE", key(), database()},         {"COPY", key(), key(), "DB", database(), "REPLACE"},
        {"EVAL", kAppendRandom, "1", key()}, {"EVALSHA", kAppendRandomHash, "1", key()},
        {"SCRIPT", "LOAD", "return " + n},   {"FUNCTION", "LOAD", "REPLACE", kNumberedLibrary + n}};
    const auto kind = prng_.below(200);
    if (kind < std::size(pool)) command = pool[kind];
    if (kind >= 120) command = collection_command();
    const std::string number = database();
    if (number != "0") command.insert(command.begin(), {"|db", number});
    return command;
  }
  Words command() {
    if (prng_.below(600) == 0) return {"FLUSHALL"};
    const auto kind = prng_.below(12);
    if (kind == 0) return {"SESSION", "OPEN"};
    if (kind > 5 || sessions_.empty()) return write();
    const auto recent = std::min<std::size_t>(sessions_.size(), 16);
    const std::string& session = sessions_[sessions_.size() - 1 - prng_.below(recent)];
    if (kind == 1 && prng_.below(4) == 0) return {"SESSION", "CLOSE", session};
    const auto request = ++requests_;
    Words once = {"ONCE", session, std::to_string(request)};
    if (prng_.below(3) == 0) once.insert(once.end(), {"ACK", std::to_string(request / 2 + 1)});
    const Words inner = write();
    once.insert(once.end(), inner.begin(), inner.end());
    return once;
  }

  Prng prng_;
  bool has_databases_;
  bool has_begun_ = false;
  std::uint64_t now_ms_ = 1000;
  std::uint64_t next_seq_ = 1;
  std::uint64_t requests_ = 0;
  std::vector<std::string> sessions_;
};

// A state and its snapshot in progress.
class StateWithSnapshot {
 public:
  void apply(const std::string& entry, RandomHistory& history) {
    RecordedEvents events;
    state_.apply(Index(++index_), entry, events);
    history.learn(events);
    later_.push_back({entry, std::move(events.replies)});
  }
  void begin() {
    digest_ = state_.digest();
    bytes_ = state_.state_bytes();
    index_at_begin_ = index_;
    chunks_.clear();
    later_.clear();
    state_.begin_snapshot();
  }
  bool is_taking_snapshot() const { return state_.is_taking_snapshot(); }
  int completed() const { return completed_; }
  void abandon() { state_.abandon_snapshot(); }
  // Takes a chunk. Once the snapshot is complete, returns what is wrong with it.
  std::string take_chunk(std::size_t bytes) {
    std::string chunk = state_.next_state_chunk(bytes);
    if (chunk.empty()) {
      ++completed_;
      return check();
    }
    chunks_.push_back(std::move(chunk));
    return {};
  }

 private:
  struct Later {
    std::string entry;
    std::vector<Reply> replies;
  };

  std::string check() {
    if (state_.snapshot_bytes_waiting() != 0) return "memory is still in use after the last chunk";
    auto built = state_from(chunks_, kSnapshotLimits);
    if (!built) return "the chunks do not make a state";
    if (built->digest() != digest_) return "the new state has another digest";
    // The size of a collection depends on its history.
    const std::size_t size = built->state_bytes();
    const bool has_types = has(built->rules(), feature::kCollections);
    if (has_types ? size > 3 * bytes_ || bytes_ > 3 * size : size != bytes_) {
      return "the new state has another size";
    }
    std::uint64_t index = index_at_begin_;
    for (const auto& [entry, replies] : later_) {
      RecordedEvents events;
      built->apply(Index(++index), entry, events);
      if (events.replies != replies) return "the new state gives other replies to later entries";
    }
    if (built->digest() != state_.digest())
      return "the new state has another digest after later entries";
    return {};
  }

  StateMachine state_{kSnapshotLimits};
  std::uint64_t index_ = 0;
  std::uint64_t digest_ = 0;
  std::size_t bytes_ = 0;
  std::uint64_t index_at_begin_ = 0;
  Chunks chunks_;
  std::vector<Later> later_;  // entries applied since the snapshot began
  int completed_ = 0;
};

}  // namespace

std::string check_random_snapshots(std::uint64_t seed) {
  RandomHistory history(seed);
  Prng& prng = history.prng();
  StateWithSnapshot state;
  for (int step = 0; step < 1500; ++step) {
    state.apply(history.next_entry(), history);
    if (!state.is_taking_snapshot()) {
      if (prng.below(20) == 0) state.begin();
      continue;
    }
    if (prng.below(100) == 0) state.abandon();
    if (prng.below(100) == 0) state.begin();
    for (auto chunks = prng.below(4); chunks > 0 && state.is_taking_snapshot(); --chunks) {
      const std::string wrong = state.take_chunk(prng.below(prng.below(8) == 0 ? 20'000 : 1500));
      if (!wrong.empty()) return wrong + " at step " + std::to_string(step);
    }
  }
  return state.completed() < 3 ? "too few snapshots were completed" : "";
}

}  // namespace holdfast::kv
