#include "node/shards/testimony.hpp"

#include <gtest/gtest.h>

namespace holdfast::node {
namespace {

kv::CommitMark mark_at(std::uint64_t term, std::uint64_t index, std::uint64_t process = 1) {
  return {.cluster = 22, .term = Term(term), .index = Index(index), .process = process};
}

// Returns whether the commit position `heard` contradicts a leader's log. That leader is in term 5,
// has committed entry 30, and does not know the terms of the entries before 10.
bool is_proof(const kv::CommitMark& heard) {
  const std::vector<raft::TermRun> terms{{Term(3), Index(10)}, {Term(5), Index(20)}};
  return contradicts(mark_at(5, 30), terms, heard);
}

TEST(ShardTestimony, LateMessageOrSuccessor_ProvesNothing) {
  EXPECT_FALSE(is_proof(mark_at(2, 9, 7)));
  EXPECT_FALSE(is_proof(mark_at(3, 10, 7)));
  EXPECT_FALSE(is_proof(mark_at(3, 19, 7)));
  EXPECT_FALSE(is_proof(mark_at(5, 30)));
  EXPECT_FALSE(is_proof(mark_at(6, 31, 7)));
}

TEST(ShardTestimony, CommitThatTheLogLacks_IsProof) {
  EXPECT_TRUE(is_proof(mark_at(3, 20, 7)));
  EXPECT_TRUE(is_proof(mark_at(3, 99, 7)));
  EXPECT_TRUE(is_proof(mark_at(4, 15, 7)));
  EXPECT_TRUE(is_proof(mark_at(5, 25, 7)));
  EXPECT_TRUE(is_proof(mark_at(6, 30, 7)));
}

TEST(ShardTestimony, Evidence_StaysUntilTheLossIsAccepted) {
  const ShardId other(2);
  kv::ShardState state{.own = kHomeShard, .catalog_version = 3};
  state.groups[kHomeShard].cluster = 11;
  state.groups[other].cluster = 22;
  Testimonies testimonies;
  const auto told = [&] {
    return Testimony::decode(testimonies.about(state, far_node(other, NodeId(1))).encoded()).mark;
  };
  for (const auto& mark : {mark_at(3, 50), mark_at(4, 40), mark_at(3, 60, 2), mark_at(2, 70)})
    testimonies.note_mark(state, other, mark);
  EXPECT_EQ(told(), mark_at(3, 50));

  kv::CommitMark resumed = mark_at(2, 10);
  resumed.generation = 1;
  testimonies.note_mark(state, other, resumed);
  testimonies.note_mark(state, other, mark_at(3, 51));
  EXPECT_EQ(told(), resumed);

  state.groups[other].cluster = 23;
  EXPECT_EQ(told(), kv::CommitMark());
}

}  // namespace
}  // namespace holdfast::node
