#include "kv/machine/state_builder.hpp"

#include <gtest/gtest.h>

#include "base/prng.hpp"
#include "kv/machine.hpp"
#include "kv/snapshots.hpp"
#include "kv/store/snapshot_chunk.hpp"

namespace holdfast::kv {
namespace {

// Has at least one chunk of each kind, and a list in several chunks.
Chunks small_snapshot() {
  Machine machine;
  for (int i = 0; i < 3; ++i) {
    const std::string session = std::to_string(machine.open_session());
    machine.run({"ONCE", session, "1", "APPEND", "{t}k" + std::to_string(i), "value"});
    machine.run({"ONCE", session, "3", "INCR", "{t}k" + std::to_string(i)});
  }
  machine.run({"SET", "other", std::string(40, 'x')});
  machine.raise_rules();
  machine.run({"RPUSH", "list", std::string(100, 'a'), std::string(100, 'b'), "c", "d"});
  machine.run({"HSET", "hash", "field", "value"});
  return snapshot_of(machine.state(), 150);
}

std::string header_chunk(const StateHeader& header) {
  std::string chunk;
  Writer out(chunk);
  put_chunk_kind(ChunkKind::kHeader, out);
  put_header(header, out);
  return chunk;
}

std::string sessions_chunk(const std::vector<Session>& sessions) {
  std::string chunk;
  Writer out(chunk);
  put_chunk_kind(ChunkKind::kSessions, out);
  for (const Session& session : sessions) put_session(session, out);
  return chunk;
}

std::string keys_chunk(std::uint32_t count, const std::vector<std::string>& keys) {
  std::string chunk;
  Writer out(chunk);
  put_chunk_kind(ChunkKind::kKeys, out);
  out.put(count);
  for (const std::string& key : keys) {
    put_pair({.key = key, .value = "value", .expires_ms = 0, .revision = 1}, out);
  }
  return chunk;
}

Value integer_reply() {
  std::string bytes;
  Writer out(bytes);
  encode(Reply::integer(1), out);
  return Value(bytes);
}

// Returns a builder that has read a header with these numbers.
StateBuilder builder_for(std::uint64_t sessions, std::uint64_t keys) {
  StateBuilder builder;
  EXPECT_TRUE(builder.add(header_chunk({.applied_index = Index(9),
                                        .cluster_time_ms = 100,
                                        .session_time_ms = 100,
                                        .last_session_id = 50,
                                        .sessions = sessions,
                                        .keys = keys,
                                        .sources = {},
                                        .databases = {{.last = 1}}})));
  return builder;
}

// These bytes are stored on disks and exchanged between versions, so they must never change.
TEST(Chunks, OfASmallState_AreTheseBytes) {
  Machine machine;
  machine.now_ms = 5;
  machine.run({"SET", "ab", "c"});
  const Chunks chunks = snapshot_of(machine.state());
  ASSERT_EQ(chunks.size(), 2u);
  const auto zeros = [](std::size_t n) { return std::string(n, '\0'); };
  EXPECT_EQ(chunks[0], "\x02\x01\x02" + zeros(7) + "\x05" + zeros(7) + "\x05" + zeros(7) +
                           zeros(8) + zeros(8) + "\x01" + zeros(7) + "\x01" + zeros(7) + "\x01" +
                           zeros(3) + "\x01" + zeros(7) + "\x01" + zeros(7) + "\x02" + zeros(7) +
                           zeros(4));
  EXPECT_EQ(chunks[1], "\x02\x03\x01" + zeros(3) + "\x02" + zeros(3) + "ab" + "\x01" + zeros(3) +
                           "c" + zeros(8) + "\x01" + zeros(7));
}

TEST(StateBuilder, ChunkMissingTwiceOrOutOfOrder_BuildsNothing) {
  const Chunks good = small_snapshot();
  ASSERT_GE(good.size(), 4u);
  EXPECT_TRUE(state_from(good));
  for (std::size_t i = 0; i < good.size(); ++i) {
    Chunks missing = good;
    missing.erase(missing.begin() + static_cast<std::ptrdiff_t>(i));
    EXPECT_FALSE(state_from(missing)) << i;
    Chunks twice = good;
    twice.insert(twice.begin() + static_cast<std::ptrdiff_t>(i), good[i]);
    EXPECT_FALSE(state_from(twice)) << i;
  }
  Chunks header_late = good;
  std::swap(header_late[0], header_late[1]);
  EXPECT_FALSE(state_from(header_late));
}

TEST(StateBuilder, AfterABadChunkOrTheEnd_AcceptsNothingMore) {
  const Chunks good = small_snapshot();
  StateBuilder builder;
  EXPECT_FALSE(builder.add("no chunk"));
  EXPECT_FALSE(builder.add(good[0]));
  EXPECT_FALSE(builder.finish());
  StateBuilder finished;
  for (const std::string& chunk : good) EXPECT_TRUE(finished.add(chunk));
  EXPECT_TRUE(finished.finish());
  EXPECT_FALSE(finished.add(good[0]));
  EXPECT_FALSE(finished.finish());
  EXPECT_FALSE(StateBuilder().finish());
}

TEST(StateBuilder, ChunkCutOrLengthened_BuildsNothing) {
  const Chunks good = small_snapshot();
  for (std::size_t i = 0; i < good.size(); ++i) {
    for (std::size_t size = 0; size < good[i].size(); ++size) {
      Chunks cut = good;
      cut[i].resize(size);
      EXPECT_FALSE(state_from(cut)) << "chunk " << i << " cut to " << size;
    }
    Chunks longer = good;
    longer[i] += '\x01';
    EXPECT_FALSE(state_from(longer)) << i;
  }
}

// Not every flipped bit can be detected here. But a state that is built must be usable.
TEST(StateBuilder, BitsFlipped_BuildsNothingOrAStateThatWorks) {
  const Chunks good = small_snapshot();
  Prng prng(1);
  int built = 0;
  for (int i = 0; i < 4000; ++i) {
    Chunks bad = good;
    for (auto flips = prng.between(1, 3); flips > 0; --flips) {
      std::string& chunk = bad[prng.below(bad.size())];
      chunk[prng.below(chunk.size())] ^= static_cast<char>(1 << prng.below(8));
    }
    auto state = state_from(bad);
    if (!state) continue;
    ++built;
    const Index next = state->applied_index().next();
    if (next == Index()) continue;
    RecordedEvents events;
    EntryText entry(state->cluster_time_ms());
    entry.open(4, 1).commands(4, next.value(), 1,
                              {{"SESSION", "OPEN"},
                               {"ONCE", "3072", "1", "APPEND", "{t}k0", "value"},
                               {"ONCE", "7168", "7", "ACK", "5", "INCR", "{t}k1"},
                               {"SESSION", "CLOSE", "5120"},
                               {"FLUSHALL"}});
    state->apply(next, entry.bytes(), events);
    EXPECT_EQ(events.replies.size(), 5u);
    EXPECT_TRUE(state_from(snapshot_of(*state)));
  }
  EXPECT_GT(built, 200);
}

TEST(StateBuilder, InvalidHeader_IsRefused) {
  const auto is_good = [](const StateHeader& header) {
    return StateBuilder().add(header_chunk(header));
  };
  const Index at(7);
  EXPECT_TRUE(is_good({.applied_index = at, .sources = {{NodeId(1), {at, 1}}}}));
  EXPECT_FALSE(is_good({.applied_index = at, .sources = {{NodeId(1), {at, 0}}}}));
  EXPECT_FALSE(is_good({.applied_index = at, .sources = {{NodeId(1), {at.next(), 1}}}}));
  EXPECT_FALSE(is_good({.applied_index = at, .sources = {}, .databases = {{.last = 1ULL << 60}}}));
  std::string other_version = header_chunk({});
  other_version[0] = 1;
  EXPECT_FALSE(StateBuilder().add(other_version));
}

TEST(StateBuilder, InvalidSession_IsRefused) {
  const auto is_good = [](const std::vector<Session>& sessions) {
    return builder_for(sessions.size(), 0).add(sessions_chunk(sessions));
  };
  const RecordedReply first{5, 0, integer_reply()}, second{6, 0, integer_reply()};
  EXPECT_TRUE(is_good({{.id = 4, .used_ms = 10, .replies = {first, second}},
                       {.id = 3, .used_ms = 10, .lowest_awaited = 5, .replies = {first}}}));
  EXPECT_FALSE(is_good({{.id = 0}}));
  EXPECT_FALSE(is_good({{.id = 51}}));                                          // never given out
  EXPECT_FALSE(is_good({{.id = 4}, {.id = 4}}));                                // twice
  EXPECT_FALSE(is_good({{.id = 4, .used_ms = 101}}));                           // in the future
  EXPECT_FALSE(is_good({{.id = 4, .used_ms = 11}, {.id = 5, .used_ms = 10}}));  // not in order
  EXPECT_FALSE(is_good({{.id = 4, .lowest_awaited = 0}}));
  EXPECT_FALSE(is_good({{.id = 4, .lowest_awaited = 6, .replies = {first}}}));
  EXPECT_FALSE(is_good({{.id = 4, .replies = {second, first}}}));
  EXPECT_FALSE(is_good({{.id = 4, .replies = {first, first}}}));
  EXPECT_FALSE(is_good({{.id = 4, .replies = {{5, 0, Value("no reply")}}}}));
  EXPECT_FALSE(builder_for(0, 0).add(sessions_chunk({{.id = 4}})));  // more than announced
}

TEST(StateBuilder, InvalidKeys_AreRefused) {
  EXPECT_TRUE(builder_for(0, 2).add(keys_chunk(2, {"{t}a", "{t}b"})));
  EXPECT_FALSE(builder_for(0, 2).add(keys_chunk(2, {"a", "b"})));  // in two slots
  EXPECT_FALSE(builder_for(0, 2).add(keys_chunk(2, {"a", "a"})));
  EXPECT_FALSE(builder_for(0, 2).add(keys_chunk(0, {})));
  EXPECT_FALSE(builder_for(0, 1).add(keys_chunk(2, {"{t}a", "{t}b"})));  // more than announced
  EXPECT_FALSE(builder_for(0, 2).add(keys_chunk(UINT32_MAX, {"a"})));
}

}  // namespace
}  // namespace holdfast::kv
