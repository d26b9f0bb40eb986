#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "kv/rdb/rdb_value.hpp"
#include "kv/store/snapshot_chunk.hpp"
#include "tools/backup/backup.hpp"

namespace holdfast::tools {

// Writes the keys of a backup as an RDB file. The backup is read twice: each record (kv::Pair) goes
// to survey() in the first pass, and to put() in the second. A large value has several records,
// which are normally converted one at a time. Only a JSON document, a Bloom filter or a stream's
// consumer groups are held in memory whole.
class RdbExport {
 public:
  // The export leaves out the hash fields that have expired by `now_ms`.
  RdbExport(const ExportOptions& options, std::uint64_t now_ms);

  void survey(std::uint32_t database, const kv::Pair& pair);
  // Begins the file, or begins it again. Throws Failure if survey() has found a value that the
  // target server could not load.
  void put_header(std::string& out);
  void put(std::uint32_t database, const kv::Pair& pair, std::string& out);
  static void put(const kv::ScriptSource& script, std::string& out);

  std::uint32_t highest_database() const { return highest_database_; }
  bool has_expiring_fields() const { return hash_with_expiries_.has_value(); }

 private:
  // Decodes the collection elements in `pair` into `part_`, and returns the RDB header for `part_`.
  kv::RdbHead load(const kv::Pair& pair);
  void put_key(std::uint32_t database, const kv::Pair& pair, unsigned type, std::string& out);

  const ExportServer* server_;  // null: the file must suit all servers
  bool drops_field_expiries_;
  std::uint64_t now_ms_;

  // The results of survey(). A backup splits a large collection into several kv::Pair records. RDB
  // puts the collection's header before its elements, so the header must be computed in advance.
  std::map<std::pair<std::uint32_t, std::string>, kv::RdbHead> heads_;
  std::optional<std::string> hash_with_expiries_;
  std::optional<std::string> disputed_stream_;
  std::uint32_t highest_database_ = 0;

  std::optional<std::uint32_t> database_;  // the database last selected in the output
  kv::Content part_;
  std::uint64_t entries_ = 0;  // entries of the current stream written so far
  collection::StreamId first_id_;
};

}  // namespace holdfast::tools
