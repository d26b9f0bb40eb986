// Tests large keys that are written while their slot moves. After the first copy of such a key,
// only its changes are sent.

#include <sstream>

#include "base/prng.hpp"
#include "collection/tree_difference.hpp"
#include "kv/moves/two_shards.hpp"

namespace holdfast::kv {
namespace {

// The commands that build and edit a key of one type, separated by semicolons. They have these
// placeholders: K is the key, N a number below the key's initial size, S a small number, V a value,
// M a member, J a JSON string, P a JSON path, and I an id above all earlier ones.
struct BusyType {
  std::string name;
  std::string create;
  std::string add;
  Words edits;  // each changes a few elements
  Words bulk_edits;
};

void PrintTo(const BusyType& type, std::ostream* out) {
  *out << type.name;
}

const std::vector<BusyType> kBusyTypes{
    {"List",
     "",
     "RPUSH K V",
     {"LPUSH K V V", "LPOP K", "RPOP K", "LSET K N V", "LINSERT K BEFORE S V", "LREM K 1 S",
      "LMOVE K K LEFT RIGHT"},
     {"LTRIM K N -1", "LTRIM K 0 N", "LREM K 0 S", "SORT K ALPHA STORE K"}},
    {"Hash",
     "",
     "HSET K M V",
     {"HDEL K M", "HINCRBY K counter 1", "HPEXPIRE K N FIELDS 1 M", "HEXPIRE K N FIELDS 1 M",
      "HPERSIST K FIELDS 1 M"},
     {"HDEL K M M M M M M M M M"}},
    {"Set", "", "SADD K M", {"SREM K M", "SPOP K", "SADD K N"}, {"SPOP K N", "SUNIONSTORE K K"}},
    {"Integers", "", "SADD K N", {"SREM K N", "SPOP K"}, {"SPOP K N", "SADD K M"}},
    {"SortedSet",
     "",
     "ZADD K N M",
     {"ZREM K M", "ZINCRBY K -0.5 M", "ZPOPMIN K", "ZPOPMAX K", "ZADD K S M"},
     {"ZREMRANGEBYRANK K N N", "ZUNIONSTORE K 1 K WEIGHTS -1"}},
    {"Stream",
     "XGROUP CREATE K a 0 MKSTREAM ; XGROUP CREATE K b 0",
     "XADD K I f V ; XREADGROUP GROUP a S COUNT 1 STREAMS K >",
     {"XADD K I S V", "XDEL K N", "XACK K a N", "XCLAIM K a S 0 N", "XAUTOCLAIM K b S 0 0 COUNT 2",
      "XREADGROUP GROUP b S COUNT 2 STREAMS K >", "XGROUP CREATECONSUMER K b M", "XSETID K I",
      "XGROUP CREATE K S $", "XGROUP DESTROY K S", "XGROUP SETID K b N"},
     {"XTRIM K MAXLEN N", "XTRIM K MAXLEN 0 ; XSETID K 1", "XGROUP DELCONSUMER K a S",
      "XGROUP DESTROY K a ; XGROUP CREATE K a 0"}},
    {"Document",
     R"(JSON.SET K $ {"list":[],"n":0,"names":{},"text":""})",
     "JSON.ARRAPPEND K $.list J",
     {"JSON.ARRPOP K $.list N", "JSON.ARRPOP K $.list 0", "JSON.ARRINSERT K $.list N J",
      "JSON.NUMINCRBY K $.n N", "JSON.SET K P J", "JSON.DEL K P", "JSON.STRAPPEND K $.text J"},
     {"JSON.ARRTRIM K $.list N -1", "JSON.ARRTRIM K $.list 0 N", "JSON.SET K $.list[::9] J",
      "JSON.CLEAR K $.names"}},
    {"Filter",
     "BF.RESERVE K 0.01 30000",
     "BF.ADD K I",
     {"BF.MADD K I M"},
     {"DEL K ; BF.RESERVE K 0.01 30000", "DEL K ; BF.RESERVE K 0.01 9000 NONSCALING"}},
    {"GrowingFilter",
     "BF.RESERVE K 0.001 12 EXPANSION 15",
     "BF.ADD K I",
     {"BF.ADD K M"},
     {"DEL K ; BF.RESERVE K 1e-200 40 EXPANSION 1", "BF.MADD K I I I I I I I I I I I I I I I I"}},
    {"String",
     "",
     "APPEND K V",
     {"SETRANGE K N V", "SETRANGE K 16380 V", "SETBIT K N 1",
      "BITFIELD K INCRBY u8 N 1 INCRBY u16 900003 1"},
     {"SETRANGE K 200000 V", "BITOP NOT K K"}},
};

const Words kEditsOfAnyType{"EXPIRE K 100000", "PERSIST K", "COPY K {m}old REPLACE",
                            "COPY {m}old K REPLACE", "RENAME {m}old K"};

class BusyKey : public TwoShards {
 public:
  static constexpr const char* kKey = "{m}busy";

  BusyKey(const BusyType& type, std::uint64_t seed, std::uint64_t size, std::uint64_t value_bytes)
      : random(seed), type_(type), size_(size), value_bytes_(value_bytes) {
    fill();
    EXPECT_FALSE(start().is_error());
    EXPECT_FALSE(target.run(begin()).is_error());
  }

  void edit() { run(random.below(3) == 0 ? type_.add : pick(type_.edits)); }

  void edit_in_any_way() {
    target.now_ms = source.now_ms += random.below(5);
    const std::uint64_t kind = random.below(200);
    if (kind < 5) return run(pick(type_.bulk_edits));
    if (kind < 12) return run(pick(kEditsOfAnyType));
    if (kind < 20) return undo(kind < 18 ? pick(type_.edits) : "DEL K");
    if (kind > 20) return edit();
    run(pick({"DEL K", "SET K V", "DEL K ; SETRANGE K 9000 V", "DEL K ; RPUSH K V V V V V V"}));
    send_chunk(1000);
    fill();
  }

  // Sends one chunk to the target. Returns false if the current copy round has nothing left to
  // send.
  bool send_chunk(std::size_t bytes) {
    const Words chunk = next_chunk(bytes);
    if (chunk.empty()) return false;
    EXPECT_EQ(error_of(target.run(chunk)), "(no error)");
    return true;
  }

  void expect_equal_keys() {
    for (const char* key : {kKey, "{m}old"})
      EXPECT_TRUE(describe(source, key) == describe(target, key)) << key;
  }

  Prng random;

 private:
  // Returns the key's digest, followed by its snapshot encoding. The encoding shows any difference
  // in the elements or their order, even one that the digest misses.
  static std::string describe(Machine& shard, std::string_view key) {
    const Entry* entry = shard.state().keyspace(0).tables().find(key);
    if (entry == nullptr) return {};
    std::string text = std::to_string(digest_of(*entry));
    if (entry->type() == Type::kString) return text.append(entry->view());
    if (const auto* hash = find_in<collection::Hash>(entry->content()))
      text += std::to_string(hash->expiring());
    put_piece(entry->content(), 0, SIZE_MAX, text);
    return text;
  }

  std::string pick(const Words& choices) { return choices[random.below(choices.size())]; }

  std::string expand(const std::string& word) {
    const std::uint64_t number = random.below(size_);
    if (word == "K") return kKey;
    if (word == "N") return std::to_string(number);
    if (word == "S" || (word == "V" && number % 4 == 0)) return std::to_string(random.below(3));
    if (word == "J") return '"' + expand("V") + R"(\"")";
    if (word == "P") return "$.names.n" + std::to_string(number % 20);
    if (word == "I") return std::to_string(++last_id_);
    if (word == "M" || word == "V")
      return std::to_string(number) + std::string(number * 7919 % value_bytes_, 'x');
    return word;
  }

  std::vector<Words> commands(const std::string& pattern) {
    std::vector<Words> all(1);
    std::istringstream in(pattern);
    for (std::string word; in >> word;) {
      if (word == ";") {
        all.emplace_back();
      } else {
        all.back().push_back(expand(word));
      }
    }
    return all;
  }

  void run(const std::string& pattern) { source.run_all(commands(pattern)); }

  // Runs the command in a script. The script then reads a key of another slot, and so is undone.
  void undo(const std::string& pattern) {
    Words words = commands(pattern).front();
    words.insert(words.begin(),
                 {"EVAL", "redis.pcall(unpack(ARGV)) redis.call('get', 'far')", "1", kKey});
    EXPECT_TRUE(source.run(words).is_error());
  }

  void fill() {
    run("DEL K");
    last_id_ = 0;
    if (!type_.create.empty()) run(type_.create);
    for (std::uint64_t i = 0; i < size_; ++i) run(type_.add);
  }

  const BusyType& type_;
  std::uint64_t size_;
  std::uint64_t value_bytes_;
  std::uint64_t last_id_ = 0;
};

class MovedChanges : public testing::TestWithParam<BusyType> {};

TEST_P(MovedChanges, RandomEdits_GiveTheSameValueAtTheTarget) {
  constexpr std::array<std::pair<std::uint64_t, std::uint64_t>, 4> kSizes{
      {{20, 3000}, {190, 600}, {810, 2}, {1500, 150}}};
  const auto first = 12 * static_cast<std::uint64_t>(GTEST_FLAG_GET(random_seed));
  for (std::uint64_t seed = first; seed < first + 12 && !HasFailure(); ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    const auto [size, value_bytes] = kSizes[seed % kSizes.size()];
    BusyKey move(GetParam(), seed, size, value_bytes);
    for (int turn = 1; turn <= 120 && !HasFailure(); ++turn) {
      for (std::uint64_t edits = move.random.below(5); edits > 0; --edits) move.edit_in_any_way();
      if (!move.send_chunk(std::size_t{1} << move.random.below(16))) move.copier->begin_round();
      EXPECT_TRUE(turn % 50 != 10 || TwoShards::restart(move.target));
      if (turn % 30 != 0) continue;
      ASSERT_EQ(move.copy(), kOk);
      move.expect_equal_keys();
    }
  }
}

TEST_P(MovedChanges, FewEdits_TakeFewBytes) {
  BusyKey move(GetParam(), 1, 8000, 60);
  ASSERT_EQ(move.copy(), kOk);
  for (int round = 0; round < 10; ++round) {
    for (int i = 0; i < 10; ++i) move.edit();
    EXPECT_LT(move.copier->backlog(move.keys()).bytes, 6000U);
    move.sent_bytes = 0;
    ASSERT_EQ(move.copy(), kOk);
    EXPECT_LT(move.sent_bytes, 6000U);
  }
  move.expect_equal_keys();
}

TEST_P(MovedChanges, WritesThatOutrunTheCopy_LetTheRoundEnd) {
  BusyKey move(GetParam(), 2, 1200, 20);
  int chunks = 0;
  for (; chunks < 2000 && move.send_chunk(1000); ++chunks) {
    for (int i = 0; i < 20; ++i) move.edit();
  }
  EXPECT_LT(chunks, 2000);
  ASSERT_EQ(move.copy(), kOk);
  move.expect_equal_keys();
}

TEST_P(MovedChanges, DamagedChunk_LeavesAValidState) {
  int refused = 0;
  for (std::uint64_t seed = 0; seed < 10; ++seed) {
    BusyKey move(GetParam(), seed, 200, 100);
    ASSERT_EQ(move.copy(), kOk);
    for (int i = 0; i < 20; ++i) move.edit();
    move.copier->begin_round();
    Words chunk = move.next_chunk(1 << 16);
    ASSERT_FALSE(chunk.empty());
    chunk.back()[move.random.below(chunk.back().size())] ^= 1;
    refused += move.target.run(chunk).is_error() ? 1 : 0;
    EXPECT_TRUE(TwoShards::restart(move.target)) << seed;
  }
  EXPECT_GT(refused, 0);
}

INSTANTIATE_TEST_SUITE_P(Types, MovedChanges, testing::ValuesIn(kBusyTypes),
                         [](const auto& type) { return type.param.name; });

// A move keeps a copy-on-write version of the key to find later changes. That version must be
// refreshed during a long copy round, or it would pin an old copy of each modified leaf.
TEST(KeptVersion, InALongRound_FollowsTheKey) {
  BusyKey move(kBusyTypes[1], 4, 5000, 100);
  const auto is_kept = [&] {
    return find_in<collection::Hash>(move.keys().find(BusyKey::kKey)->content())
        ->root()
        ->is_shared();
  };
  ASSERT_TRUE(move.send_chunk(2000));
  for (int i = 0; i < 20; ++i) {
    move.source.run({"HINCRBY", BusyKey::kKey, "counter", "1"});
    EXPECT_FALSE(is_kept());
    ASSERT_TRUE(move.send_chunk(2000) && move.send_chunk(2000));
    EXPECT_TRUE(is_kept());
  }
}

TEST(KeptVersion, OfAString_DoesNotExist) {
  BusyKey move(kBusyTypes.back(), 5, 100, 3000);
  ASSERT_TRUE(move.send_chunk(2000));
  EXPECT_EQ(std::get<Value::Shared>(move.keys().find(BusyKey::kKey)->content()).use_count(), 1);
}

TEST(KeptVersion, OfALargeTree_IsComparedWithLittleEffort) {
  collection::List list;
  for (int i = 0; i < 100'000; ++i) list.push_back(std::string(100, 'x'));
  const collection::List before = list.clone();
  collection::Garbage garbage;
  list.erase(0, 40'000, garbage);
  list.set(30'000, "changed");
  list.push_back("new");
  collection::TreeDifference difference(before.root(), list.root());
  std::uint64_t effort = 0, added = 0;
  while (!difference.is_complete()) effort += difference.step();
  for (const auto& splice : difference.splices()) added += splice.added.size();
  EXPECT_EQ(added, 2U);
  EXPECT_LT(effort, 10'000U);
}

}  // namespace
}  // namespace holdfast::kv
