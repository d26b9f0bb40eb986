#include <gtest/gtest.h>

#include "node/cold_trials.hpp"
#include "replica/cold_upkeep.hpp"

namespace holdfast::replica {
namespace {

TEST(ColdFolder, PowerCutOrErrorAtAnyStep_LosesNoAppendedValue) {
  EXPECT_TRUE(appended_values_survive());
}

TEST(ColdInbox, KillAtAnyStepAndPowerCut_LoseNoReceivedFile) {
  EXPECT_TRUE(received_files_survive());
}

TEST(ColdFolder, AnyFlippedBit_IsFoundByTheScanAndGivesNoWrongValue) {
  EXPECT_TRUE(flipped_bits_are_found());
}

TEST(ColdFolder, File_StaysWhileAStubOrASnapshotRefersToIt) {
  ColdDisk cold;
  std::optional<kv::ColdPlace> place = cold.append(std::string(3000, 'x'));
  const std::uint64_t id = place.value().file()->id();
  kv::ColdFiles listed;
  const auto stays = [&] {
    ColdUpkeep().run(*cold.folder, {}, listed);
    return cold.disk.exists(cold.folder->path_of(id));
  };
  EXPECT_TRUE(stays());
  listed[id] = cold.folder->file(id);
  place.reset();
  EXPECT_TRUE(stays());
  listed.clear();
  EXPECT_FALSE(stays());
}

TEST(ColdInbox, SuspectFileIsFetchedAgainAndTheTransferEnds_TheFileStaysForItsStubs) {
  ColdDisk cold;
  const std::string value(3000, 'x');
  const kv::ColdPlace place = cold.append(value).value();
  const std::uint64_t id = place.file()->id();
  const Payload bytes(cold.disk.contents(cold.folder->path_of(id)));
  place.file()->suspect();
  ColdInbox inbox(cold.disk);
  ASSERT_FALSE(inbox.receive(*cold.folder, {{id, bytes.size()}, 0, bytes}).failure);
  inbox.end();
  ColdUpkeep().run(*cold.folder, {.drops_spare_files = true}, {});
  EXPECT_FALSE(place.file()->is_suspect());
  ASSERT_TRUE(cold.start());
  EXPECT_TRUE(cold.has(place, value));
}

}  // namespace
}  // namespace holdfast::replica
