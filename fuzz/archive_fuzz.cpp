// Makes an archive as the input says, damages it, and reads it. The reader must give only entries
// that were written, in their order, and either all of them or a report of damage.
//
// A fuzzer can't guess checksums, so the input can also forge numeric fields before the checksums
// are computed. For a forged archive, the only requirement is that the reader does not crash.

#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "base/check.hpp"
#include "base/codec.hpp"
#include "storage/disk/posix_disk.hpp"
#include "tools/backup/archive.hpp"

namespace holdfast::tools {
namespace {

namespace fs = std::filesystem;

struct Folder {
  Folder() { CHECK(::mkdtemp(path.data()) != nullptr); }
  ~Folder() {
    std::error_code ignored;
    fs::remove_all(path, ignored);
  }

  std::string path = fs::temp_directory_path() / "holdfast-fuzz-XXXXXX";
};

class Trial {
 public:
  Trial(std::string dir, std::string_view input) : dir_(std::move(dir)), in_(input) {
    head_.cluster = 7;
    for (std::uint64_t logs = some(3); logs > 0; --logs) add_log();
    head_.last = Index(maybe_forged(head_.last.value()));
    head_.log = Index(maybe_forged(head_.log.value()));
    head_.complete_ms = maybe_forged(head_.complete_ms);
    files_[archive_head_path(dir_)] = encode(head_);
    while (!in_.at_end() && !files_.empty()) damage_a_file();
    for (const fs::path& path : fs::directory_iterator(dir_)) fs::remove(path);
    for (const auto& [path, bytes] : files_) std::ofstream(path) << bytes;
  }

  void read() const {
    storage::PosixDisk disk;
    const Archive archive(disk, dir_);
    CHECK(!archive.describe().empty());
    bool is_damaged = archive.head_damage() || archive.bases().empty();
    std::map<Index, std::string> found;
    const auto visit = [&](const ArchivedEntry& entry) {
      CHECK(is_forged_ || found.empty() || found.rbegin()->first < entry.index);
      found[entry.index] = entry.entry.payload;
      CHECK(is_forged_ || entries_.at(entry.index) == entry.entry.payload);
      return true;
    };
    archive.read(Index(1), visit, [&](const Failure&) { is_damaged = true; });
    CHECK(is_forged_ || is_damaged || found == entries_);
  }

 private:
  std::uint64_t some(std::uint64_t most) { return 1 + in_.u8() % most; }

  std::uint64_t maybe_forged(std::uint64_t number) {
    if (in_.u8() != 0xFF) return number;
    is_forged_ = true;
    return in_.u64();
  }

  void add_log() {
    const Index previous = head_.last;
    if (some(4) == 4) head_.last = head_.last.plus(some(9));  // a gap
    if (!previous) {
      // The base backup can be an empty file, because only its name is read here.
      const Index index(maybe_forged(head_.last.value()));
      files_[base_file_path(dir_, index, maybe_forged(head_.complete_ms))] = "";
    }
    head_.log = head_.last.next();
    std::string& file = files_[log_file_path(dir_, head_.log)];
    file = encode(ArchiveLogHeader{maybe_forged(head_.cluster), head_.log,
                                   Index(maybe_forged(previous.value())),
                                   maybe_forged(head_.complete_ms)});
    for (std::uint64_t blocks = some(3); blocks > 0; --blocks) file += next_block();
    head_.log_bytes = file.size();
  }

  std::string next_block() {
    static storage::Compressor compressor;
    const std::uint64_t count = some(3);
    const ArchiveBlock block{.first = Index(maybe_forged(head_.last.next().value())),
                             .count = static_cast<std::uint32_t>(maybe_forged(count)),
                             .before_ms = maybe_forged(head_.complete_ms++)};
    std::string bytes;
    Writer out(bytes);
    for (std::uint64_t i = 0; i < count; ++i) {
      const std::string& payload = entries_[++head_.last] = in_.raw(in_.u8() % 32);
      const auto kind = static_cast<raft::EntryKind>(maybe_forged(some(3) - 1));
      replica::put_entry_view({Term(1), kind, payload}, out);
    }
    bytes.resize(std::min(maybe_forged(bytes.size()), bytes.size()));
    return encode_archive_block(block, bytes, head_.cluster, compressor);
  }

  auto any_file() { return std::next(files_.begin(), in_.u8() % std::ssize(files_)); }

  void damage_a_file() {
    const auto file = any_file();
    std::string& bytes = file->second;
    const std::size_t at = in_.u16() % (bytes.size() + 1);
    const std::uint64_t kind = some(5);
    if (kind == 1) bytes.replace(at, 1, 1, static_cast<char>(in_.u8()));
    if (kind == 2) bytes.erase(at, in_.u8());
    if (kind == 3) bytes.resize(at);
    if (kind == 4) bytes = any_file()->second;
    if (kind == 5) files_.erase(file);
  }

  std::string dir_;
  Reader in_;
  ArchiveHead head_;
  std::map<std::string, std::string> files_;
  std::map<Index, std::string> entries_;
  bool is_forged_ = false;
};

}  // namespace
}  // namespace holdfast::tools

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  static const holdfast::tools::Folder kFolder;
  holdfast::tools::Trial(kFolder.path, {reinterpret_cast<const char*>(data), size}).read();
  return 0;
}
