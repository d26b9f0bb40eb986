#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "kv/snapshots.hpp"
#include "kv/tiered_machine.hpp"
#include "sim/state_checks.hpp"

// How search indexes change which values may be cold.

namespace holdfast::kv {
namespace {

Words index_on(const std::string& type, const std::string& prefix) {
  return {"FT.CREATE", type + prefix, "ON",
          type,        "PREFIX",      "1",
          prefix,      "SCHEMA",      type == "JSON" ? "$.a" : "a",
          "TAG"};
}

void add_hash_and_document(Machine& machine) {
  const std::string text(1000, 'x');
  machine.run({"HSET", "key:hash", "text", text});
  machine.run({"JSON.SET", "key:document", "$", '"' + text + '"'});
}

bool may_be_cold(const StateMachine& state, std::string_view key) {
  return state.keyspace(0).tables().cold_rule().covers(*state.keyspace(0).find(key));
}

TEST(ColdRule, IndexOfOneType_KeepsOnlyThatTypeInMemory) {
  for (const bool is_on_hashes : {false, true}) {
    TieredMachine machine;
    add_hash_and_document(machine);
    ASSERT_EQ(machine.run(index_on(is_on_hashes ? "HASH" : "JSON", "k")), kOk);
    machine.cool();
    EXPECT_EQ(machine.state().keyspace(0).find("key:hash")->is_cold(), !is_on_hashes);
    EXPECT_EQ(machine.state().keyspace(0).find("key:document")->is_cold(), is_on_hashes);

    ASSERT_EQ(machine.run(index_on(is_on_hashes ? "JSON" : "HASH", "key:")), kOk);
    EXPECT_FALSE(may_be_cold(machine.state(), "key:hash"));
    EXPECT_FALSE(may_be_cold(machine.state(), "key:document"));
  }
}

TEST(ColdRule, RulesAreRaised_TheOtherTypeIsReleasedAlsoAfterASnapshot) {
  TieredMachine machine(feature::kIndexedTypes.since - 1);
  add_hash_and_document(machine);
  ASSERT_EQ(machine.run(index_on("JSON", "key:")), kOk);
  for (const bool is_raised : {false, true}) {
    if (is_raised) machine.raise_rules();
    const StateMachine loaded = state_from(snapshot_of(machine.state())).value();
    EXPECT_EQ(may_be_cold(machine.state(), "key:hash"), is_raised);
    EXPECT_EQ(may_be_cold(loaded, "key:hash"), is_raised);
    EXPECT_EQ(loaded.footprint(), machine.state().footprint());
    EXPECT_TRUE(sim::has_right_account(machine.state()));
  }
}

}  // namespace
}  // namespace holdfast::kv
