#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "tools/import/evidence.hpp"
#include "tools/import/pipeline.hpp"

namespace holdfast::tools::importing {

// The import has ended, so the target accepts no more writes from this process.
struct ImportEnded : Failure {
  using Failure::Failure;
};

// Sends the writes of one master to one shard for --follow. IMPORT STEP ensures that each batch is
// applied once and in order; see kv/request/import_commands.cpp.
//
// While the shard is unavailable, batches are retried forever. If the shard rejects a write for
// good, Failure is thrown, and the import's stored position stays just before that write.
class StepWriter : Pipeline::Guard {
 public:
  // `begun` is the reply to IMPORT BEGIN, and `master` an index into `begun.masters`. With
  // `skips_errors`, a command that fails because of the data is logged and skipped.
  StepWriter(Environment& environment, Cluster& cluster, const ImportRecord& begun,
             std::size_t master, bool skips_errors);

  // Sets the replication id for the following writes. Pass an empty id while a snapshot is copied;
  // each command is then a separate write. Discards commands added since the last end_write().
  void use_stream(const std::string& id);
  // Until the next use_stream(), each batch tells the target which snapshot its data comes from.
  void name_snapshot(const Position& position, const DatabaseChoice& databases);
  void add(Pipeline::Command command, Args args);
  // Groups the commands added since the last call into one atomic write. `offset` and `database`
  // are the replication stream's offset and selected database after that write.
  void end_write(std::uint64_t offset, std::uint32_t database);
  void send() { pipeline_.send_all(); }
  // Returns when the target has stored all writes.
  void flush() { pipeline_.flush(); }

  const std::string& stream() const { return stream_; }
  std::uint64_t stored_offset() const {
    return pipeline_.confirmed() == 0 ? first_offset_ : pipeline_.confirmed_offset();
  }
  // The database that is selected after the last complete write.
  std::uint32_t database() const { return database_; }

 private:
  Words first_command(std::uint64_t first, Pipeline::Writes writes) override;
  Pipeline::Verdict settle(const Pipeline::Step& step, Pipeline::Writes writes) override;

  Environment& environment_;
  Pipeline pipeline_;
  std::string owner_;
  Words master_words_;
  bool skips_errors_;
  std::string stream_;
  Words snapshot_words_;
  std::uint64_t first_offset_;
  std::uint32_t database_;
  Pipeline::Write open_;
  std::uint64_t lenient_ = 0;  // the sequence number of the one write whose errors are ignored
};

}  // namespace holdfast::tools::importing
