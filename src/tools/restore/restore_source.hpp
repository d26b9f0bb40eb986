#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace holdfast::tools {

// The number that a store records to identify the backup being restored into it.
//
// For a plain backup, the number is StoreBackup::id(), which is odd.
//
// For an archive, the id alone is not enough, because repeating the same command may select newer
// data with another id. That happens with `--until '10m ago'`, and without --until. So the number
// combines a part of the id with the user's Choice. Such a number is even.
class RestoreSource {
 public:
  // How the user has chosen the restore point in an archive. Both fields are zero if the source is
  // a plain backup, or if --until names a log entry.
  struct Choice {
    std::uint64_t until_ms = 0;
    // For a restore to the archive's end (no --until), this is the id of the archived cluster.
    std::uint64_t end_of_cluster = 0;
  };

  RestoreSource(std::uint64_t backup_id, Choice choice);

  std::uint64_t number() const { return number_; }
  // In the next three functions, `stored` is the source that the store has recorded, such as
  // "backup://NUMBER". It comes from the reply to IMPORT CHECK.
  static std::uint64_t number_in(std::string_view stored);
  bool has_same_data(std::string_view stored) const;
  bool is_later_end_than(std::string_view stored) const;
  // Returns a phrase for messages, which tells the user how to repeat the restore `number`. The
  // phrase is " with --until 'TIME'", or empty if that restore was not to a given time.
  static std::string option_to_repeat(std::uint64_t number);

 private:
  std::uint64_t backup_id_;
  std::uint64_t number_;
};

}  // namespace holdfast::tools
