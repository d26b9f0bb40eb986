#include "kv/core/value.hpp"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "kv/store/keyspace.hpp"

namespace holdfast::kv {
namespace {

const std::string kLongText(Value::kSharedFrom, 'x');

TEST(LongString, PowerOfTwo_TakesNoLargerBlock) {
  for (const std::size_t size : {1024U, 4096U, 16384U}) {
    const EntryHandle entry("key", std::string(size, 'x'));
    EXPECT_EQ(std::get<Value::Shared>(entry->content())->capacity(), size);
    EXPECT_LT(memory_of(*entry), size + 128);
  }
}

TEST(LongString, ShortenedAndExtended_HasZerosThere) {
  LongString string("abcd");
  string.resize(1);
  string.resize(3);
  EXPECT_EQ(string.view(), std::string_view("a\0\0", 3));
  string.resize(5);
  EXPECT_EQ(string.view(), std::string_view("a\0\0\0\0", 5));
  EXPECT_EQ(string.capacity(), 8U);
}

TEST(Value, CopyOfALongOne_SharesItsBytes) {
  const Value value(kLongText);
  const Value copy = value;
  EXPECT_EQ(copy.view().data(), value.view().data());
  EXPECT_EQ(copy.own_bytes(), 0u);
}

TEST(Value, CopyOfAShortOne_HasItsOwnBytes) {
  const Value value("short");
  const Value copy = value;
  EXPECT_NE(copy.view().data(), value.view().data());
  EXPECT_EQ(copy.own_bytes(), 5u);
}

TEST(Value, LongOneThatIsNotShared_CountsInFull) {
  EXPECT_EQ(Value(kLongText).own_bytes(), kLongText.size());
}

TEST(Value, FoundInAKeyspace_StaysValidAfterTheKeyChanges) {
  Keyspace keyspace;
  keyspace.set("k", kLongText);
  const Value found = keyspace.find("k")->value();
  keyspace.append("k", "more");
  EXPECT_EQ(found.view(), kLongText);
  keyspace.erase("k");
  EXPECT_EQ(found.view(), kLongText);
}

TEST(Value, LongOneThatIsSetAgain_ReusesItsMemoryUnlessItIsShared) {
  Keyspace keyspace;
  keyspace.set("k", kLongText);
  const char* memory = keyspace.find("k")->view().data();
  const std::string other(kLongText.size(), 'y');
  keyspace.set("k", other);
  EXPECT_EQ(keyspace.find("k")->view().data(), memory);

  const Value held = keyspace.find("k")->value();
  keyspace.set("k", kLongText);
  EXPECT_EQ(keyspace.find("k")->view(), kLongText);
  EXPECT_EQ(held.view(), other);
}

TEST(Value, MuchShorterOneThatIsSetAgain_FreesMemory) {
  Keyspace keyspace;
  keyspace.set("k", std::string(16 * kLongText.size(), 'x'));
  const char* memory = keyspace.find("k")->view().data();
  keyspace.set("k", kLongText);
  EXPECT_NE(keyspace.find("k")->view().data(), memory);
  EXPECT_EQ(keyspace.find("k")->view(), kLongText);
}

}  // namespace
}  // namespace holdfast::kv
