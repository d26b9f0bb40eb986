#include "kv/store/typed.hpp"

#include <gtest/gtest.h>

#include <utility>

#include "kv/machine.hpp"
#include "kv/snapshots.hpp"
#include "kv/store/key_versions.hpp"

namespace holdfast::kv {
namespace {

using collection::List;
using collection::Stream;

// Appends `count` elements.
void push(Keyspace& keyspace, std::string_view key, int count) {
  edit_typed<List>(keyspace, key, [&](List& list) {
    for (int i = 0; i < count; ++i) list.push_back("element " + std::to_string(i));
    return count > 0;
  });
}

TEST(EditTyped, ThatChangesNothing_KeepsTheRevision) {
  Keyspace keyspace;
  push(keyspace, "k", 0);
  EXPECT_EQ(keyspace.size(), 0u);
  EXPECT_EQ(keyspace.revision(), 0u);
  push(keyspace, "k", 3);
  const std::uint64_t version = version_of(keyspace, "k");
  const std::uint64_t digest = keyspace.digest();
  push(keyspace, "k", 0);
  EXPECT_EQ(version_of(keyspace, "k"), version);
  EXPECT_EQ(keyspace.digest(), digest);
  push(keyspace, "k", 1);
  EXPECT_NE(version_of(keyspace, "k"), version);
  EXPECT_NE(keyspace.digest(), digest);
}

TEST(EditTyped, ThatEmptiesACollection_DeletesTheKeyUnlessItIsAStream) {
  Keyspace keyspace;
  push(keyspace, "list", 3);
  const auto discard = [&](auto& value) {
    value.discard(keyspace.garbage());
    return true;
  };
  edit_typed<List>(keyspace, "list", discard);
  EXPECT_EQ(keyspace.find("list"), nullptr);
  edit_typed<Stream>(keyspace, "stream", [](Stream&) { return true; });
  EXPECT_EQ(keyspace.find("stream")->type(), Type::kStream);
  EXPECT_EQ(keyspace.size(), 1u);
}

TEST(FindTyped, OfAnotherType_IsTheErrorOfRedis) {
  Keyspace keyspace;
  push(keyspace, "k", 1);
  EXPECT_EQ((*find_typed<List>(keyspace, "k"))->count(), 1u);
  EXPECT_EQ(*find_typed<List>(keyspace, "missing"), nullptr);
  EXPECT_EQ(find_typed<Stream>(keyspace, "k").error(), wrong_type());
  EXPECT_EQ(find_string(keyspace, "k").error(), wrong_type());
}

// Catches a DEL that takes as long as the collection is large.
TEST(Keyspace, LargeCollectionsThatAreRemovedInAnyWay_CanBeFreedLater) {
  const auto expect_garbage = [](const char* how, const auto& remove) {
    Keyspace keyspace;
    push(keyspace, "k", 100'000);
    ASSERT_TRUE(keyspace.stored().take_dropped().empty());
    remove(keyspace);
    EXPECT_FALSE(keyspace.stored().take_dropped().empty()) << how;
  };
  expect_garbage("DEL", [](Keyspace& keyspace) { keyspace.erase("k"); });
  expect_garbage("SET", [](Keyspace& keyspace) { keyspace.set("k", "v"); });
  expect_garbage("RESTORE", [](Keyspace& keyspace) { keyspace.put(EntryHandle("k", "v")); });
  expect_garbage("FLUSHDB", [](Keyspace& keyspace) { keyspace.clear(); });
  expect_garbage("expiry", [](Keyspace& keyspace) {
    keyspace.set_expiry("k", 5);
    keyspace.advance(5, 10);
  });
}

TEST(Keyspace, ExpiredFields_AreRemovedInSteps) {
  Keyspace keyspace;
  edit_typed<collection::Hash>(keyspace, "k", [](collection::Hash& hash) {
    return hash.set("a", "1", 10) && hash.set("b", "2", 20) && hash.set("c", "3", 20) &&
           hash.set("d", "4", 30);
  });
  EXPECT_EQ(keyspace.next_expiry_ms(), 10u);
  EXPECT_EQ(keyspace.advance(10, 100), 1u);
  EXPECT_EQ(keyspace.next_expiry_ms(), 20u);
  EXPECT_EQ(keyspace.advance(20, 1), 1u) << "no more than the caller wants";
  EXPECT_EQ(keyspace.next_expiry_ms(), 20u);
  EXPECT_EQ(keyspace.advance(20, 1), 1u);
  EXPECT_EQ(keyspace.next_expiry_ms(), 30u);
  EXPECT_EQ(keyspace.size(), 1u);
  EXPECT_EQ(keyspace.advance(30, 1), 1u) << "the hash has no field any more";
  EXPECT_EQ(keyspace.size(), 0u);
  EXPECT_EQ(keyspace.next_expiry_ms(), std::nullopt);
}

// The list is deleted while the snapshot is in the middle of it.
TEST(StateSnapshot, OfALargeListThatIsDeletedMeanwhile_HasAllOfIt) {
  Machine machine;
  machine.raise_rules();
  Words push = {"RPUSH", "k"};
  for (int i = 0; i < 5000; ++i) push.push_back("element " + std::to_string(i));
  machine.run(push);
  const std::uint64_t digest = machine.state().digest();
  machine.state().begin_snapshot();
  Chunks chunks;
  for (int i = 0; i < 5; ++i) chunks.push_back(machine.state().next_state_chunk(1000));
  machine.run({"LPUSH", "k", "another"});
  machine.run({"DEL", "k"});
  for (std::string& chunk : remaining_chunks(machine.state(), 1000)) {
    EXPECT_LT(chunk.size(), 2000u);
    chunks.push_back(std::move(chunk));
  }
  EXPECT_GT(chunks.size(), 50u);
  EXPECT_EQ(digest_of(chunks), digest);
}

}  // namespace
}  // namespace holdfast::kv
