#include "storage/disk/open_files.hpp"

#include <fcntl.h>
#include <gtest/gtest.h>
#include <sys/resource.h>

#include <cstdlib>
#include <filesystem>
#include <thread>
#include <vector>

#include "storage/data_folder.hpp"
#include "storage/disk/disk_reserve.hpp"
#include "storage/disk/posix_disk.hpp"
#include "storage/log/wal.hpp"

namespace holdfast::storage {
namespace {

class FewDescriptors : public testing::Test {
 protected:
  static constexpr std::size_t kLimit = 96;

  void SetUp() override {
    dir_ = (std::filesystem::temp_directory_path() / "holdfast-XXXXXX").string();
    ASSERT_NE(::mkdtemp(dir_.data()), nullptr);
    ASSERT_EQ(::getrlimit(RLIMIT_NOFILE, &usual_), 0);
    set_limit(kLimit);
  }
  void TearDown() override {
    set_limit(usual_.rlim_cur);
    std::filesystem::remove_all(dir_);
  }

  void set_limit(rlim_t count) {
    const rlimit limit{count, usual_.rlim_max};
    ASSERT_EQ(::setrlimit(RLIMIT_NOFILE, &limit), 0);
  }
  // Each file holds its number.
  void seal_files(std::size_t count) {
    for (; count > 0; --count) {
      const std::string name = std::to_string(files_.size());
      auto file = disk_.open(dir_ + "/" + name, OpenMode::kCreate);
      ASSERT_TRUE(file && (*file)->write_at(0, name));
      (*file)->seal();
      files_.push_back(std::move(*file));
    }
  }
  bool is_readable(std::size_t number) {
    return files_[number]->read(0, 10).value_or("") == std::to_string(number);
  }
  void accept_all_connections() {
    while (make_room_for_connection(STDERR_FILENO))
      connections_.emplace_back(::fcntl(STDERR_FILENO, F_DUPFD_CLOEXEC, 0));
  }

  PosixDisk disk_;
  std::string dir_;
  rlimit usual_{};
  std::vector<std::unique_ptr<File>> files_;
  std::vector<Descriptor> connections_;
};

TEST_F(FewDescriptors, ConnectionsTakeAllThatTheyMay_ManyThreadsReadAllFilesAndOthersAreOpened) {
  seal_files(3 * kLimit);
  accept_all_connections();
  EXPECT_GT(connections_.size(), kLimit / 2);
  std::vector<std::jthread> readers;
  readers.reserve(32);
  for (std::size_t reader = 0; reader < 32; ++reader) {
    readers.emplace_back([this, reader] {
      for (std::size_t i = 0; i < 300; ++i) EXPECT_TRUE(is_readable((i * reader) % files_.size()));
    });
  }
  for (int i = 0; i < 100; ++i) EXPECT_TRUE(disk_.list(dir_));
}

TEST_F(FewDescriptors, DescriptorsSuffice_AllFilesOutliveTheirFolder) {
  seal_files(kLimit / 2);
  std::filesystem::remove_all(dir_);
  accept_all_connections();
  for (std::size_t number = 0; number < files_.size(); ++number) EXPECT_TRUE(is_readable(number));
}

TEST_F(FewDescriptors, DescriptorsRunShort_TheLeastRecentlyUsedFilesAreClosed) {
  seal_files(2);
  for (std::size_t i = 0; i < kLimit; ++i) {
    EXPECT_TRUE(is_readable(0));
    seal_files(1);
  }
  EXPECT_TRUE(files_[1]->is_at(dir_ + "/1"));
  std::filesystem::remove_all(dir_);
  EXPECT_TRUE(is_readable(0));
  EXPECT_FALSE(files_[1]->is_at(dir_ + "/1"));
  EXPECT_EQ(files_[1]->read(0, 1).error().kind, IoError::Kind::kNotFound);
}

#ifndef HOLDFAST_HAS_SANITIZER  // UBSan needs descriptors of its own
TEST_F(FewDescriptors, NoneIsLeft_ErrorsNameTheLimitAndPass) {
  seal_files(kLimit);
  DiskReserve reserve(disk_, dir_, 1 << 16);
  set_limit(3);
  const IoError error = files_[0]->read(0, 1).error();
  EXPECT_TRUE(error.is_shortage());
  EXPECT_TRUE(error.message().contains("limit of open files"));
  EXPECT_TRUE(is_readable(kLimit - 1)) << "closing this file would have been of no use";
  EXPECT_FALSE(reserve.make());
  set_limit(kLimit);
  EXPECT_TRUE(is_readable(0));
  EXPECT_TRUE(reserve.make());
  EXPECT_EQ(reserve_size(disk_, dir_), 1u << 16);
}

TEST_F(FewDescriptors, NoneIsLeftForTheNextSegment_TheLogGoesOnLater) {
  const Identity identity{9, NodeId(1)};
  const auto folder = DataFolder::open(disk_, dir_, identity);
  auto opened = Wal::open(disk_, dir_, {identity, 1 << 16});
  ASSERT_TRUE(folder && opened);
  raft::Persist batch;
  batch.hard_state = raft::HardState{Term(1), NodeId(1)};
  batch.first = Index(1);
  batch.entries.push_back({Term(1), raft::EntryKind::kCommand, Payload(std::string(1 << 17, 'x'))});
  ASSERT_TRUE(opened->wal.append(batch));
  set_limit(3);
  EXPECT_FALSE(opened->wal.sync());
  EXPECT_TRUE(opened->wal.shortage().contains("limit of open files"));
  set_limit(kLimit);
  EXPECT_TRUE(opened->wal.sync());
}
#endif

}  // namespace
}  // namespace holdfast::storage
