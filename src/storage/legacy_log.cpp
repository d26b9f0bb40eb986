#include "storage/legacy_log.hpp"

#include <utility>

#include "storage/legacy_formats.hpp"

namespace holdfast::storage::legacy {
namespace {

// Converts the entries in each record of an old log to the current format, and passes the record to
// the visitor `next`. It stops at the first malformed entry.
class Translator final : public LogVisitor {
 public:
  Translator(const IdentityFile& folder, LogVisitor& next) : folder_(folder), next_(next) {}

  void segment(const std::string& path, const SegmentHeader& header) override {
    if (error_) return;
    path_ = path;
    SegmentHeader converted = header;
    converted.identity = folder_.identity;
    next_.segment(path, converted);
  }
  void record(ScannedRecord record) override {
    auto* entries = std::get_if<EntriesRecord>(&record.content);
    if (!error_ && entries != nullptr && !convert(*entries)) {
      error_ = damaged_at(path_, record.offset,
                          "the record's checksum is correct, but one of its entries is malformed");
    }
    if (!error_) next_.record(std::move(record));
  }
  const std::optional<StorageError>& error() const { return error_; }

 private:
  bool convert(EntriesRecord& record) const {
    Index index = record.first;
    for (raft::Entry& entry : record.entries) {
      auto converted = convert_entry(index, std::move(entry), folder_);
      if (!converted) return false;
      entry = std::move(*converted);
      index = index.next();
    }
    return true;
  }

  const IdentityFile& folder_;
  LogVisitor& next_;
  std::string path_;  // the path of the current segment
  std::optional<StorageError> error_;
};

}  // namespace

std::expected<LogEnd, StorageError> read_old_log(Disk& disk, const std::string& dir,
                                                 const IdentityFile& folder, LogVisitor& visitor) {
  // Old segments have the current layout, except that they store the cluster id in place of the
  // directory id. So read_log() can read them if it is told to expect the cluster id.
  const Identity in_segments{folder.first_members.cluster, folder.identity.node};
  Translator translator(folder, visitor);
  auto end = read_log(disk, dir, translator, in_segments, kOldLogVersion);
  if (const auto& error = translator.error()) return std::unexpected(*error);
  return end;
}

}  // namespace holdfast::storage::legacy
