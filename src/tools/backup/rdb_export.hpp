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

// Writes the keys of a backup as an RDB file. The backup is read twice: survey() gets all key-value
// pairs, and then put() gets them. A large value is split over several pairs, and is normally
// processed one pair at a time. Only a JSON document, a filter or a stream's consumer groups are
// held in memory whole.
class RdbExport {
 public:
  // A hash field is left out if it has expired by `now_ms`.
  RdbExport(const ExportOptions& options, std::uint64_t now_ms);

  void survey(std::uint32_t database, const kv::Pair& pair);
  // Throws Failure if survey() has found a value that the target server could not load.
  void put_header(std::string& out) const;
  void put(std::uint32_t database, const kv::Pair& pair, std::string& out);
  static void put(const kv::ScriptSource& script, std::string& out);

  std::uint32_t highest_database() const { return highest_database_; }
  bool has_expiring_fields() const { return hash_with_expiries_.has_value(); }

 private:
  // Decodes the pair's share of a collection into `part_`, and returns the RDB header for `part_`.
  kv::RdbHead load(const kv::Pair& pair);
  void put_key(std::uint32_t database, const kv::Pair& pair, unsigned type, std::string& out);

  const ExportServer* server_;  // null: the file must suit all servers
  bool drops_field_expiries_;
  std::uint64_t now_ms_;

  // The results of survey(). RDB puts a collection's header before its elements, so the header must
  // be computed in advance if the collection is split over several pairs.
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
