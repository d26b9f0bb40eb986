#pragma once

#include <cstdint>
#include <functional>
#include <limits>
#include <string>

#include "base/slot.hpp"
#include "kv/core/call.hpp"
#include "storage/log/scan.hpp"

namespace holdfast::tools {

struct LogPrintOptions {
  bool json = false;  // one object per line
  Index from{1};      // entries with a lower index are not printed
  std::uint64_t limit = std::numeric_limits<std::uint64_t>::max();  // number of entries to print
  // If it is set, only the entries for which it returns true are printed, and no other records.
  std::function<bool(Index, const raft::Entry&)> selects = {};
};

using TextSink = std::function<void(const std::string&)>;

// Returns the bytes as LogPrinter shows an argument.
std::string readable(std::string_view bytes);
// Says who sent a request, as in "node 1 #7, user ann". The user `default` is left out.
std::string origin_text(NodeId source, std::uint64_t seq, const kv::Call& call);
// The entry of a shard also has its `name` for --until, and that of an archive its `unix_ms`.
std::string entry_as_json(Index index, const raft::Entry& entry, ShardId shard = {},
                          const std::string& name = {}, std::uint64_t unix_ms = 0);

// Prints the records of a log in the order in which they were written, including entries that were
// overwritten later. Bytes that are not printable ASCII appear as \xNN; long arguments are
// shortened.
class LogPrinter final : public storage::LogVisitor {
 public:
  LogPrinter(TextSink out, LogPrintOptions options) : out_(std::move(out)), options_(options) {}

  void segment(const std::string& path, const storage::SegmentHeader& header) override;
  void record(storage::ScannedRecord record) override;

 private:
  void entry(std::uint64_t offset, Index index, const raft::Entry& entry);

  TextSink out_;
  LogPrintOptions options_;
  std::string path_;
};

}  // namespace holdfast::tools
