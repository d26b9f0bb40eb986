#include "tools/common/files.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <optional>

#include "base/check.hpp"
#include "tools/common/terminal.hpp"

namespace holdfast::tools {
namespace {

// A file that can only be appended to. Bytes go to the temporary file `spool`, or to memory if that
// file could not be created or its disk is full.
class OverflowingFile final : public storage::File {
 public:
  storage::IoResult<std::string> read(std::uint64_t offset, std::size_t size) override {
    const std::uint64_t end = std::min(size_, offset + size);
    std::string bytes;
    if (offset < spooled_) {
      auto front = spool.value().file().read(offset, std::min(end, spooled_) - offset);
      if (!front || offset + front->size() < std::min(end, spooled_)) return front;
      bytes = std::move(*front);
    }
    for (std::uint64_t at = offset + bytes.size(); at < end; at = offset + bytes.size()) {
      const auto& [begin, piece] = *std::prev(pieces_.upper_bound(at));
      bytes.append(piece, at - begin, end - at);
    }
    return bytes;
  }
  storage::IoResult<void> write_at(std::uint64_t offset, std::string_view bytes) override {
    CHECK(offset == size_);
    size_ += bytes.size();
    if (spool && pieces_.empty() && spool->file().write_at(offset, bytes)) {
      spooled_ = size_;
    } else if (may_use_memory) {
      pieces_[offset] = bytes;
    } else {
      return std::unexpected(storage::IoError{
          storage::IoError::Kind::kOther, "a temporary file", "write",
          "the data is too large for the memory; set TMPDIR to a folder with room"});
    }
    return {};
  }
  storage::IoResult<std::uint64_t> size() override { return size_; }
  storage::IoResult<void> allocate(std::uint64_t /*size*/) override { return {}; }
  storage::IoResult<void> sync() override { return {}; }

  std::optional<storage::SnapshotDraft> spool;
  bool may_use_memory = true;

 private:
  std::uint64_t size_ = 0;
  std::uint64_t spooled_ = 0;
  std::map<std::uint64_t, std::string> pieces_;  // the bytes in memory, by file offset
};

class OverflowingDisk final : public ReadOnlyDisk {
 public:
  storage::IoResult<std::unique_ptr<storage::File>> open(const std::string& /*path*/,
                                                         storage::OpenMode /*mode*/) override {
    return std::make_unique<OverflowingFile>();
  }
  storage::IoResult<std::vector<std::string>> list(const std::string& dir) override {
    return refuse(dir);
  }
};

}  // namespace

void throw_error(const storage::StorageError& error) {
  if (error.kind == storage::StorageError::Kind::kDamaged) throw Damage(error.message);
  throw Failure(error.message);
}

storage::SnapshotDraft make_spool(Environment& environment, const std::string& near,
                                  std::uint64_t room_bytes) {
  std::vector<std::string> folders = environment.temporary_folders();
  if (!near.empty()) folders.insert(folders.begin(), {near, storage::parent_dir(near)});
  std::string failure;
  for (const std::string& folder : folders) {
    if (const std::uint64_t free = environment.disk().space(folder).free; free < room_bytes) {
      failure = fmt::format("it needs {}, and {} has {} free", bytes_text(room_bytes), folder,
                            bytes_text(free));
      continue;
    }
    const std::string path = fmt::format("{}/holdfast-{:016x}.tmp", folder, environment.random());
    auto spool = storage::SnapshotDraft::create(environment.disk(), path);
    if (spool) {
      or_throw(environment.disk().remove(path));
      return std::move(*spool);
    }
    failure = spool.error().message();
  }
  throw Failure("can't make a temporary file (" + failure + "); set TMPDIR to a folder with room");
}

storage::SnapshotDraft make_spool_or_memory(Environment& environment, const std::string& near) {
  static OverflowingDisk disk;  // stateless, so it can be shared
  auto draft = or_throw(storage::SnapshotDraft::create(disk, "a temporary file"));
  try {
    static_cast<OverflowingFile&>(draft.file()).spool.emplace(make_spool(environment, near));
  } catch (const Failure&) {  // NOLINT(bugprone-empty-catch): memory takes all bytes then
  }
  return draft;
}

void keep_out_of_memory(storage::SnapshotDraft& draft) {
  if (auto* file = dynamic_cast<OverflowingFile*>(&draft.file())) file->may_use_memory = false;
}

void copy_draft(Environment& environment, storage::SnapshotDraft& draft,
                const std::function<void(std::string_view)>& out) {
  constexpr std::size_t kDraftBytesAtOnce = 1 << 20;
  StatusLine line(environment);
  for (std::uint64_t done = 0; done < draft.size();) {
    const std::string bytes = or_throw(draft.file().read(done, kDraftBytesAtOnce));
    if (bytes.empty()) throw Failure(draft.path() + " has lost its end");
    out(bytes);
    done += bytes.size();
    line.show_progress("writing", done, draft.size());
  }
}

}  // namespace holdfast::tools
