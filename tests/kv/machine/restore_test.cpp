#include "kv/machine.hpp"
#include "kv/shard_commands/restore_commands.hpp"
#include "kv/snapshots.hpp"

namespace holdfast::kv {
namespace {

class LiveRestore : public testing::Test {
 protected:
  LiveRestore() {
    machine_.raise_rules();
    EXPECT_EQ(prepare("100"), kOk);
  }
  Reply prepare(const std::string& attempt) {
    return machine_.run({"IMPORT", "PREPARE", attempt, "7", "0-16383"});
  }
  Reply load(int number, const std::string& records) {
    return machine_.run(
        {"IMPORT", "LOAD", "100", std::to_string(number - 1), std::to_string(number), records});
  }
  Reply commit() { return machine_.run({"IMPORT", "COMMIT", "100", RestoredCatalog().encoded()}); }
  static std::string record_of(std::string_view key) {
    std::string bytes;
    Writer out(bytes);
    out.put(std::to_underlying(RestoreRecord::kPair));
    out.put(std::uint32_t{0});
    out.put(std::to_underlying(Type::kString));
    put_pair({.key = key, .value = "v", .revision = 5}, out);
    return bytes;
  }

  Machine machine_;
};

TEST_F(LiveRestore, RequestsArriveLate_ChangeNothing) {
  EXPECT_TRUE(load(2, record_of("early")).is_error());
  EXPECT_EQ(load(1, record_of("a")), kOk);
  EXPECT_EQ(load(1, record_of("a")), kOk);
  EXPECT_EQ(prepare("100"), kOk);
  EXPECT_EQ(commit(), kOk);
  EXPECT_TRUE(machine_.run({"IMPORT", "ABORT", "100"}).is_error());
  EXPECT_EQ(machine_.run({"DEL", "a", "early"}), n(1));
  EXPECT_TRUE(prepare("100").is_error());
  EXPECT_TRUE(load(1, record_of("a")).is_error());
  EXPECT_EQ(commit(), kOk);
  EXPECT_EQ(machine_.run({"DBSIZE"}), n(0));
}

TEST_F(LiveRestore, Snapshot_StaysClosedToClients) {
  EXPECT_EQ(load(1, record_of("a")), kOk);
  auto copy = state_from(snapshot_of(machine_.state()));
  ASSERT_TRUE(copy.has_value());
  EXPECT_EQ(copy->digest(), machine_.state().digest());
  EXPECT_EQ(copy->read(views(Words{"GET", "a"})), restore_refusal());
}

TEST_F(LiveRestore, RecordIsCutOff_NothingCanBeCommitted) {
  const std::string record = record_of("b");
  for (std::size_t size = 1; size < record.size(); ++size) {
    EXPECT_TRUE(load(1, record_of("a") + record.substr(0, size)).is_error());
    EXPECT_EQ(machine_.state().key_count(), 0U);
    EXPECT_TRUE(commit().is_error());
  }
}

}  // namespace
}  // namespace holdfast::kv
