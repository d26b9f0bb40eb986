#include "storage/log/log_reader.hpp"

#include <optional>
#include <ranges>
#include <utility>

#include "raft/log.hpp"
#include "storage/log/scan.hpp"
#include "storage/log/segment_reader.hpp"

namespace holdfast::storage {
namespace {

using Place = LogReader::Place;

std::unexpected<IoError> unreadable(const std::string& path, std::string reason) {
  return std::unexpected(IoError{IoError::Kind::kIo, path, "read", std::move(reason)});
}

IoResult<SegmentHeader> read_header(File& file, const std::string& path) {
  const auto bytes = file.read(0, kHeaderBytes);
  if (!bytes) return std::unexpected(bytes.error());
  auto header = decode_header(*bytes);
  if (!header) return unreadable(path, std::move(header.error().reason));
  return *header;
}

// Walks over the records of a log, from one segment to the next.
class Records {
 public:
  Records(Disk& disk, const std::string& dir, Place begin) : disk_(disk), dir_(dir), at_(begin) {}

  // The place of the record that next() returns next.
  Place place() const { return at_; }
  // The result is valid until the next call.
  IoResult<RecordView> next();

 private:
  IoResult<void> open_segment();

  Disk& disk_;
  const std::string& dir_;
  Place at_;
  std::optional<SegmentReader> segment_;  // the one at `at_`, if it is open
  std::string path_;
};

IoResult<RecordView> Records::next() {
  if (!segment_) {
    if (auto done = open_segment(); !done) return std::unexpected(done.error());
  }
  const auto read = segment_->record_at(at_.offset);
  if (!read) return std::unexpected(read.error());
  const std::optional<RecordView>& record = *read;
  if (!record) {
    return unreadable(path_, "there is no valid record at offset " + std::to_string(at_.offset));
  }
  at_.offset = record->end;
  if (RecordType(record->type) == RecordType::kSeal) {
    at_ = {at_.sequence + 1, kHeaderBytes};
    segment_.reset();
  }
  return *record;
}

IoResult<void> Records::open_segment() {
  path_ = dir_ + "/" + segment_name(at_.sequence);
  auto file = disk_.open(path_, OpenMode::kRead);
  if (!file) return std::unexpected(file.error());
  const auto header = read_header(**file, path_);
  if (!header) return std::unexpected(header.error());
  segment_.emplace(std::move(*file), *header);
  return {};
}

}  // namespace

LogReader::LogReader(Disk& disk, const std::string& dir) : disk_(&disk), dir_(log_dir(dir)) {}

IoResult<std::vector<raft::Entry>> LogReader::read(const raft::LoadEntries& wanted) {
  if (const auto end = ends_.find(wanted.peer);
      end != ends_.end() && end->second.next == wanted.first) {
    auto entries = read_from(end->second.place, wanted);
    if (entries) return entries;
    // That segment may have been dropped since, and the wanted entries are in the next one.
  }
  const auto begin = find(wanted.first);
  if (!begin) return std::unexpected(begin.error());
  return read_from(*begin, wanted);
}

IoResult<std::vector<raft::Entry>> LogReader::read_from(Place begin,
                                                        const raft::LoadEntries& wanted) {
  Records records(*disk_, dir_, begin);
  std::vector<raft::Entry> entries;
  std::size_t bytes = 0;
  Index next = wanted.first;
  Place end = begin;  // of the record that has the entry `next`, or of an earlier one
  while (next <= wanted.last && (entries.empty() || bytes < wanted.bytes_max)) {
    const Place place = records.place();
    const auto record = records.next();
    if (!record && entries.empty()) return std::unexpected(record.error());
    if (!record) break;
    Index index = next;
    if (auto found = decode_entries_from(next, *record)) {
      index = found->first;
      for (raft::Entry& entry : found->entries) {
        if (index == next && next <= wanted.last && entry.term == wanted.term) {
          bytes += raft::Log::cost(entry);
          entries.push_back(std::move(entry));
          ++next;
        }
        ++index;
      }
    }
    end = index == next ? records.place() : place;
  }
  ends_[wanted.peer] = {next, end};
  return entries;
}

// Returns the begin of the last segment that was created when the log did not reach this index yet.
// The entry is in this segment or in a later one, because it was written after that.
IoResult<Place> LogReader::find(Index index) const {
  const auto names = disk_->list(dir_);
  if (!names) return std::unexpected(names.error());
  for (const std::string& name : *names | std::views::reverse) {
    const auto sequence = parse_segment_name(name);
    if (!sequence) continue;
    const std::string path = dir_ + "/" + name;
    const auto file = disk_->open(path, OpenMode::kRead);
    if (!file) return std::unexpected(file.error());
    const auto header = read_header(**file, path);
    if (!header) return std::unexpected(header.error());
    if (header->start.next <= index) return Place{*sequence, kHeaderBytes};
  }
  return unreadable(dir_, "no segment has entry " + std::to_string(index.value()));
}

}  // namespace holdfast::storage
