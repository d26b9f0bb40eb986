#include "kv/machine/state_reader.hpp"

#include <gtest/gtest.h>

#include <map>

#include "kv/machine.hpp"
#include "kv/snapshots.hpp"

namespace holdfast::kv {
namespace {

// Has at least one chunk of each kind.
Chunks readable_snapshot() {
  Machine machine;
  for (int i = 0; i < 3; ++i) {
    const std::string session = std::to_string(machine.open_session());
    machine.run({"ONCE", session, "1", "APPEND", "k" + std::to_string(i), "value"});
  }
  machine.run({"SET", "other", std::string(40, 'x')});
  return snapshot_of(machine.state(), 60);
}

using Pairs = std::map<std::string, std::string>;

struct Seen {
  bool add(std::string_view chunk) {
    const auto contents = reader.read(chunk);
    if (const auto* runs = contents ? std::get_if<std::vector<Run>>(&*contents) : nullptr) {
      for (const Run& run : *runs) {
        for (const Pair& pair : run.pairs) pairs.emplace(pair.key, pair.value);
      }
    }
    return contents.has_value();
  }

  Pairs pairs;
  StateReader reader;
};

TEST(StateReader, AllChunks_ShowEachPairAndAreComplete) {
  Seen seen;
  for (const std::string& chunk : readable_snapshot()) {
    EXPECT_FALSE(seen.reader.is_complete());
    ASSERT_TRUE(seen.add(chunk));
  }
  EXPECT_TRUE(seen.reader.is_complete());
  EXPECT_EQ(seen.reader.header().sessions, 3u);
  EXPECT_EQ(seen.reader.header().keys, 4u);
  EXPECT_EQ(
      seen.pairs,
      (Pairs{{"k0", "value"}, {"k1", "value"}, {"k2", "value"}, {"other", std::string(40, 'x')}}));
}

TEST(StateReader, ChunkThatIsMissing_IsNoticed) {
  const Chunks whole = readable_snapshot();
  ASSERT_GT(whole.size(), 3u);
  for (std::size_t missing = 0; missing < whole.size(); ++missing) {
    Seen seen;
    bool good = true;
    for (std::size_t i = 0; i < whole.size(); ++i) {
      if (i != missing) good = good && seen.add(whole[i]);
    }
    EXPECT_FALSE(good && seen.reader.is_complete()) << missing;
  }
}

TEST(StateReader, ChunkThatComesTwice_IsRefused) {
  const Chunks whole = readable_snapshot();
  for (std::size_t twice = 0; twice < whole.size(); ++twice) {
    Seen seen;
    bool good = true;
    for (std::size_t i = 0; i < whole.size(); ++i) {
      good = good && seen.add(whole[i]);
      if (i == twice) good = good && seen.add(whole[i]);
    }
    EXPECT_FALSE(good) << twice;
  }
}

TEST(StateReader, EveryCutOfAChunk_IsRefusedOrIncomplete) {
  const Chunks whole = readable_snapshot();
  for (std::size_t at = 0; at < whole.size(); ++at) {
    for (std::size_t size = 0; size < whole[at].size(); ++size) {
      Seen seen;
      bool good = true;
      for (std::size_t i = 0; i < whole.size(); ++i) {
        good = good && seen.add(i == at ? whole[i].substr(0, size) : whole[i]);
      }
      EXPECT_FALSE(good && seen.reader.is_complete()) << at << " cut at " << size;
    }
  }
}

}  // namespace
}  // namespace holdfast::kv
