#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace holdfast::tools {

// The number that a store records to identify the backup being restored into it.
//
// For a backup, it is StoreBackup::id(), which is odd. For an archive, that id is not enough to
// recognize a rerun of the same command: "10m ago" and the archive's end both move, and so select
// different data. An archive's number is even, and adds the chosen time or the archive's cluster id
// to a part of the backup id.
class RestoreSource {
 public:
  // How the user has chosen the restore point in an archive. Both fields are zero for a plain
  // backup, and if --until names a log entry.
  struct Choice {
    std::uint64_t until_ms = 0;
    std::uint64_t end_of_cluster = 0;  // without --until: the id of the archive's first cluster
  };

  RestoreSource(std::uint64_t backup_id, Choice choice);

  std::uint64_t number() const { return number_; }
  // In the next three, `stored` is the field `source` of IMPORT CHECK, such as "backup://NUMBER".
  static std::uint64_t number_in(std::string_view stored);
  bool has_same_data(std::string_view stored) const;
  bool is_later_end_than(std::string_view stored) const;
  // Returns the " with --until '…'" needed to repeat the restore `number`, or "" if none is needed.
  static std::string option_to_repeat(std::uint64_t number);

 private:
  std::uint64_t backup_id_;
  std::uint64_t number_;
};

}  // namespace holdfast::tools
