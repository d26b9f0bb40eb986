#include <gtest/gtest.h>

#include "node/cold_trials.hpp"
#include "replica/worker/cold_upkeep.hpp"
#include "storage/disk/disk_reserve.hpp"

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

// A full disk with a reserve of 1000 bytes.
class ColdFolderOnFullDisk : public testing::Test {
 protected:
  void SetUp() override {
    cold.disk.set_space(1 << 20);
    ASSERT_TRUE(storage::DiskReserve(cold.disk, ColdDisk::kData, 1000).make());
  }
  // Writes a file with ten values of 200 bytes.
  std::vector<kv::ColdPlace> write_file() {
    const std::string value(200, 'x');
    auto places = cold.folder->append(std::vector<std::string_view>(10, value)).value();
    listed[places.front().file()->id()] = places.front().file();
    return places;
  }
  bool is_compacted(const std::vector<kv::ColdPlace>& places) {
    cold.disk.fill();
    ColdUpkeep().run(*cold.folder, {.is_disk_full = true}, listed);
    return places.front().file()->is_being_emptied();
  }

  ColdDisk cold;
  kv::ColdFiles listed;
};

TEST_F(ColdFolderOnFullDisk, File_IsCompactedOnlyIfItsValuesFitIntoHalfOfTheReserve) {
  auto places = write_file();
  places.resize(3);
  EXPECT_FALSE(is_compacted(places));
  places.resize(2);
  EXPECT_TRUE(is_compacted(places));
}

TEST_F(ColdFolderOnFullDisk, FileWithGarbageIsTooLarge_AFileWithoutGarbageStays) {
  auto large = write_file();
  large.resize(3);
  EXPECT_FALSE(is_compacted({cold.append("small").value()}));
}

TEST_F(ColdFolderOnFullDisk, EmptiedFileAwaitsASnapshot_NoOtherFileIsCompacted) {
  const std::uint64_t emptied = write_file().front().file()->id();
  auto places = write_file();
  places.resize(1);
  EXPECT_FALSE(is_compacted(places));
  listed.erase(emptied);
  cold.folder->remove_unused();
  EXPECT_TRUE(is_compacted(places));
}

TEST_F(ColdFolderOnFullDisk, AllFilesAreSuspect_TheNextIsEmptiedWhenTheLastIsGone) {
  std::vector files{write_file(), write_file(), write_file()};
  for (const auto& places : files) places.front().file()->suspect();
  listed.clear();
  const auto is_emptied = [&](const auto& places) { return is_compacted(places); };
  while (!files.empty()) {
    ASSERT_EQ(std::ranges::count_if(files, is_emptied), 1);
    std::erase_if(files, [](const auto& places) { return places[0].file()->is_being_emptied(); });
  }
}

TEST(ColdFolder, SmallDisk_HoldsAtLeast64FilesOfAMebibyteOrMore) {
  sim::VirtualDisk disk;
  for (const auto& [disk_mib, file_mib] : {std::pair(32u, 1u), {640u, 10u}, {100'000u, 64u}}) {
    disk.set_space(std::uint64_t{disk_mib} << 20);
    EXPECT_EQ(ColdFolder(disk, "/", {}).options().file_bytes, file_mib << 20);
  }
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
