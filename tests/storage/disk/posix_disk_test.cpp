#include "storage/disk/posix_disk.hpp"

#include <gtest/gtest.h>
#include <unistd.h>

#include <cstdlib>
#include <filesystem>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "storage/data_folder.hpp"
#include "storage/log/wal.hpp"
#include "storage/snapshot/snapshot_read.hpp"

namespace holdfast::storage {
namespace {

class PosixDiskTest : public testing::Test {
 protected:
  void SetUp() override {
    std::string name = (std::filesystem::temp_directory_path() / "holdfast-XXXXXX").string();
    ASSERT_NE(::mkdtemp(name.data()), nullptr);
    dir_ = name;
  }
  void TearDown() override { std::filesystem::remove_all(dir_); }

  PosixDisk disk_;
  std::string dir_;
};

TEST_F(PosixDiskTest, MorePartsThanOneCallTakes_AreAllWritten) {
  auto file = disk_.open(dir_ + "/file", OpenMode::kCreate);
  ASSERT_TRUE(file);
  std::string all;
  for (int i = 0; i < 3000; ++i) all += std::to_string(10'000 + i);
  std::vector<std::string_view> parts;
  for (std::size_t at = 0; at < all.size(); at += 5) parts.emplace_back(all.data() + at, 5);
  ASSERT_TRUE((*file)->write_parts_at(7, parts));
  EXPECT_EQ(*(*file)->read(7, 2 * all.size()), all);
}

TEST_F(PosixDiskTest, FileWithAnotherName_IsNotOverwritten) {
  ASSERT_TRUE(disk_.open(dir_ + "/file", OpenMode::kCreate));
  std::filesystem::create_symlink(dir_ + "/file", dir_ + "/symbolic");
  EXPECT_FALSE(disk_.overwrites_in_place(dir_ + "/symbolic"));
  std::filesystem::create_hard_link(dir_ + "/file", dir_ + "/copy");
  EXPECT_FALSE(disk_.overwrites_in_place(dir_ + "/file"));
}

TEST_F(PosixDiskTest, File_ReadsWhatWasWritten) {
  const auto path = dir_ + "/file";
  auto file = disk_.open(path, OpenMode::kCreate);
  ASSERT_TRUE(file);
  ASSERT_TRUE((*file)->allocate(8192));
  ASSERT_TRUE((*file)->write_at(4000, "hello"));
  ASSERT_TRUE((*file)->sync());
  EXPECT_EQ(*(*file)->size(), 8192u);
  EXPECT_EQ(*(*file)->read(3999, 7), std::string("\0hello\0", 7));
  EXPECT_EQ((*file)->read(8190, 100)->size(), 2u);
  EXPECT_EQ((*file)->read(9000, 100)->size(), 0u);
  const auto replaced = disk_.open(path, OpenMode::kCreate);
  ASSERT_TRUE(replaced);
  EXPECT_EQ(*(*replaced)->size(), 0u);
}

TEST_F(PosixDiskTest, SnapshotThatIsReadAhead_IsVisitedInOrderUpToTheFirstError) {
  constexpr std::size_t kChunks = 12, kDamaged = 9;
  SnapshotEncoder encoder({.number = 1, .meta = {.last = {Index(1), Term(1)}, .membership = {}}});
  std::string bytes(encoder.header());
  std::vector<std::size_t> offsets;
  for (std::size_t i = 0; i < kChunks; ++i) {
    offsets.push_back(bytes.size());
    bytes += encoder.block(std::string(1 << 20, static_cast<char>(i)));
  }
  auto file = disk_.open(dir_ + "/file", OpenMode::kCreate);
  ASSERT_TRUE(file && (*file)->write_at(0, bytes + encoder.footer()));
  std::size_t seen = 0;
  const auto error_if_refused = [&](std::size_t refused) {
    seen = 0;
    const auto read = read_snapshot(disk_, dir_ + "/file", [&](std::string_view chunk) {
      EXPECT_EQ(static_cast<std::size_t>(chunk.back()), seen);
      return seen++ != refused;
    });
    return read ? std::string() : read.error().message;
  };
  EXPECT_EQ(error_if_refused(kChunks), "");
  EXPECT_EQ(seen, kChunks);
  ASSERT_TRUE((*file)->write_at(offsets[kDamaged], "damage"));
  EXPECT_TRUE(error_if_refused(kChunks).contains("offset " + std::to_string(offsets[kDamaged])));
  EXPECT_EQ(seen, kDamaged);
  EXPECT_TRUE(error_if_refused(6).contains("offset " + std::to_string(offsets[6])));
  EXPECT_EQ(seen, 7u);
}

// Fails if a backup is written through a link that somebody else has put into /tmp.
TEST_F(PosixDiskTest, FileCreatedInPlaceOfALink_LeavesTheTargetAlone) {
  ASSERT_TRUE((*disk_.open(dir_ + "/target", OpenMode::kCreate))->write_at(0, "precious"));
  std::filesystem::create_symlink(dir_ + "/target", dir_ + "/link");
  auto file = disk_.open(dir_ + "/link", OpenMode::kCreate);
  ASSERT_TRUE(file);
  ASSERT_TRUE((*file)->write_at(0, "a backup"));
  EXPECT_EQ(*(*disk_.open(dir_ + "/target", OpenMode::kRead))->read(0, 100), "precious");
}

TEST_F(PosixDiskTest, Directory_ListsRenamesAndRemoves) {
  ASSERT_TRUE(disk_.make_dir(dir_ + "/sub"));
  EXPECT_EQ(disk_.make_dir(dir_ + "/sub").error().kind, IoError::Kind::kExists);
  EXPECT_EQ(disk_.make_dir(dir_ + "/no/sub").error().kind, IoError::Kind::kNotFound);
  ASSERT_TRUE(disk_.open(dir_ + "/sub/b", OpenMode::kCreate));
  ASSERT_TRUE(disk_.open(dir_ + "/sub/a", OpenMode::kCreate));
  ASSERT_TRUE(disk_.rename(dir_ + "/sub/b", dir_ + "/sub/c"));
  ASSERT_TRUE(disk_.sync_dir(dir_ + "/sub"));
  EXPECT_EQ(*disk_.list(dir_ + "/sub"), (std::vector<std::string>{"a", "c"}));
  ASSERT_TRUE(disk_.remove(dir_ + "/sub/a"));
  EXPECT_EQ(disk_.remove(dir_ + "/sub/a").error().kind, IoError::Kind::kNotFound);
  EXPECT_EQ(disk_.list(dir_ + "/none").error().kind, IoError::Kind::kNotFound);
}

// Keeps a file open, to see how large it still is after its removal.
struct LargeFile {
  LargeFile(PosixDisk& disk, const std::string& path) {
    file = *disk.open(path, OpenMode::kCreate);
    EXPECT_TRUE(file->allocate(kBytes));
    EXPECT_TRUE(file->sync());
  }
  std::uint64_t bytes() const { return *file->size(); }

  static constexpr std::uint64_t kBytes = 24 << 20;
  std::unique_ptr<File> file;
};

// Fails if the space of a large file is freed at once, which can block the disk.
TEST_F(PosixDiskTest, LargeFileRemovedDurably_IsFreedInSteps) {
  const LargeFile large(disk_, dir_ + "/file");
  ASSERT_TRUE(disk_.remove_durably(dir_ + "/file"));
  EXPECT_EQ(*disk_.list(dir_), std::vector<std::string>());
  std::vector<std::uint64_t> seen{large.bytes()};
  while (seen.back() > 0) {
    if (const auto bytes = large.bytes(); bytes < seen.back()) seen.push_back(bytes);
  }
  EXPECT_GE(seen.size(), 4u);
}

TEST_F(PosixDiskTest, LargeFileIsBeingFreed_ItsRestIsCountedAtEveryMoment) {
  const LargeFile large(disk_, dir_ + "/file");
  ASSERT_TRUE(disk_.remove_durably(dir_ + "/file"));
  for (std::uint64_t freeing = 1; freeing > 0;) {
    freeing = disk_.space(dir_).freeing;
    ASSERT_GE(freeing, large.bytes());
  }
}

// Fails if remove() keeps the file open to free its space later. On a full disk, each attempt to
// create a segment would then fail, because the space of the previous attempt is not free yet.
TEST_F(PosixDiskTest, LargeFileRemovedAtOnce_IsNotKeptOpen) {
  const LargeFile large(disk_, dir_ + "/file");
  const LargeFile next(disk_, dir_ + "/next");
  ASSERT_TRUE(disk_.remove(dir_ + "/file"));
  ASSERT_TRUE(disk_.remove_durably(dir_ + "/next"));
  while (next.bytes() > 0) std::this_thread::yield();
  EXPECT_EQ(large.bytes(), LargeFile::kBytes) << "only this test has the file open";
}

TEST_F(PosixDiskTest, LargeFileWithAHardLink_KeepsItsContents) {
  const LargeFile large(disk_, dir_ + "/file");
  std::filesystem::create_hard_link(dir_ + "/file", dir_ + "/copy");
  ASSERT_TRUE(disk_.remove_durably(dir_ + "/file"));
  // Files are shortened in their order. When the next file is empty, this one would be empty too.
  const LargeFile next(disk_, dir_ + "/next");
  ASSERT_TRUE(disk_.remove_durably(dir_ + "/next"));
  while (next.bytes() > 0) std::this_thread::yield();
  EXPECT_EQ(large.bytes(), LargeFile::kBytes);
}

TEST_F(PosixDiskTest, FolderSetAside_IsMovedWithAllInIt) {
  const Identity identity{9, NodeId(1)};
  ASSERT_TRUE(DataFolder::open(disk_, dir_, identity));
  const auto aside = DataFolder::set_aside(disk_, dir_);
  ASSERT_TRUE(aside) << aside.error().message;
  EXPECT_EQ((*aside)->identity, identity);
  EXPECT_EQ(*disk_.list(dir_), (std::vector<std::string>{"damaged-1", "lock"}));
  EXPECT_EQ(*disk_.list(dir_ + "/damaged-1"),
            (std::vector<std::string>{"identity", "log", "snapshot"}));
  EXPECT_EQ(disk_.list(dir_ + "/damaged-1/log")->size(), 1u);
  const auto folder = DataFolder::open(disk_, dir_, identity);
  ASSERT_TRUE(folder);
  EXPECT_TRUE(folder->was_set_aside());
}

TEST_F(PosixDiskTest, MissingFile_ErrorNamesPathAndOperation) {
  const auto file = disk_.open(dir_ + "/none", OpenMode::kRead);
  ASSERT_FALSE(file);
  EXPECT_EQ(file.error().kind, IoError::Kind::kNotFound);
  EXPECT_EQ(file.error().message(), "open " + dir_ + "/none: No such file or directory");
}

TEST_F(PosixDiskTest, FullDevice_IsNoSpace) {
  auto full = disk_.open("/dev/full", OpenMode::kWrite);
  if (!full) GTEST_SKIP() << "no /dev/full";
  EXPECT_EQ((*full)->write_at(0, "x").error().kind, IoError::Kind::kNoSpace);
}

TEST_F(PosixDiskTest, Lock_IsHeldByOneAndNamesTheHolder) {
  const auto path = dir_ + "/lock";
  {
    const auto first = disk_.lock(path);
    ASSERT_TRUE(first);
    const auto second = disk_.lock(path);
    ASSERT_FALSE(second);
    EXPECT_EQ(second.error().kind, IoError::Kind::kLocked);
    EXPECT_EQ(second.error().detail, "held by process " + std::to_string(::getpid()));
  }
  EXPECT_TRUE(disk_.lock(path));
}

TEST_F(PosixDiskTest, WholeLog_SurvivesReopening) {
  const Identity identity{9, NodeId(1)};
  const std::string dir = dir_ + "/a/b";
  for (std::uint64_t life = 0; life < 5; ++life) {
    const auto folder = DataFolder::open(disk_, dir, identity);
    ASSERT_TRUE(folder) << folder.error().message;
    const auto second = DataFolder::open(disk_, dir, identity);
    ASSERT_FALSE(second);
    EXPECT_NE(second.error().message.find("Another server"), std::string::npos);
    auto opened = Wal::open(disk_, dir, {{9, NodeId(1)}, 1 << 16});
    ASSERT_TRUE(opened) << opened.error().message;
    EXPECT_EQ(opened->restored.entries.size(), life * 10);
    raft::Persist batch;
    batch.hard_state = raft::HardState{Term(life + 1), NodeId(1)};
    batch.first = Index(life * 10 + 1);
    for (int i = 0; i < 10; ++i) {
      batch.entries.push_back({Term(life + 1), raft::EntryKind::kCommand,
                               Payload(std::string(3000, static_cast<char>('a' + i)))});
    }
    ASSERT_TRUE(opened->wal.append(batch));
    ASSERT_TRUE(opened->wal.sync());
    ASSERT_TRUE(life % 2 == 0 || opened->wal.close());
  }
  EXPECT_GT(disk_.list(log_dir(dir))->size(), 2u);
}

TEST_F(PosixDiskTest, FolderThatIsAFile_IsAClearError) {
  ASSERT_TRUE(disk_.open(dir_ + "/file", OpenMode::kCreate));
  const auto folder = DataFolder::open(disk_, dir_ + "/file", {1, NodeId(1)});
  ASSERT_FALSE(folder);
  EXPECT_NE(folder.error().message.find("Not a directory"), std::string::npos);
}

TEST_F(PosixDiskTest, FolderWithoutPermission_IsAClearError) {
  ASSERT_TRUE(disk_.make_dir(dir_ + "/closed"));
  std::filesystem::permissions(dir_ + "/closed", std::filesystem::perms::none);
  // Root may open every folder, so the test becomes the user `nobody` for this call.
  constexpr uid_t kNobody = 65534;
  const uid_t user = ::geteuid();
  if (user == 0) {
    std::filesystem::permissions(dir_, std::filesystem::perms(0755));
    ASSERT_EQ(::seteuid(kNobody), 0);
  }
  const auto folder = DataFolder::open(disk_, dir_ + "/closed", {1, NodeId(1)});
  ASSERT_EQ(::seteuid(user), 0);
  std::filesystem::permissions(dir_ + "/closed", std::filesystem::perms::owner_all);
  ASSERT_FALSE(folder);
  EXPECT_NE(folder.error().message.find("read and write access"), std::string::npos);
}

TEST(ParentDir, Cases) {
  EXPECT_EQ(parent_dir("/a/b"), "/a");
  EXPECT_EQ(parent_dir("/a"), "/");
  EXPECT_EQ(parent_dir("a"), ".");
  EXPECT_EQ(parent_dir("a/b/"), "a");
  EXPECT_EQ(parent_dir("a//b"), "a");
  EXPECT_EQ(parent_dir("/"), "/");
  EXPECT_EQ(parent_dir("."), ".");
}

TEST(SpaceOf, FileSystemThatTellsNoSize_IsNotTakenForAFullOne) {
  const auto space = [](std::uint64_t block, std::uint64_t blocks, std::uint64_t available) {
    struct statvfs status {};
    status.f_frsize = block;
    status.f_blocks = blocks;
    status.f_bavail = available;
    const Disk::Space result = space_of(status);
    return std::pair(result.size, result.free);
  };
  using Bytes = std::pair<std::uint64_t, std::uint64_t>;
  const Bytes unknown(UINT64_MAX, UINT64_MAX);
  EXPECT_EQ(space(512, 10, 2), Bytes(5120, 1024));
  EXPECT_EQ(space(512, 10, 0), Bytes(5120, 0)) << "is really full";
  EXPECT_EQ(space(4096, 0, 0), unknown);
  EXPECT_EQ(space(0, 10, 2), unknown);
  EXPECT_EQ(space(4096, 1ULL << 52, 1ULL << 52), unknown) << "the product would be zero";
}

}  // namespace
}  // namespace holdfast::storage
