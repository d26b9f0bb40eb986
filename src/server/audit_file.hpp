#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "storage/disk/descriptor.hpp"

namespace holdfast::server {

// Appends whole lines to a file that may be renamed, truncated or deleted at any time. Each call
// may block. An error names the file and the cause.
class AuditFile {
 public:
  using Result = std::expected<void, std::string>;

  explicit AuditFile(std::string path) : path_(std::move(path)) {}

  // Tells whether follow_path() would succeed on a disk with room. It creates no file.
  [[nodiscard]] Result examine() const;
  // Opens or creates the file, unless the open one is still at the path. If that fails, a file that
  // was only renamed stays in use.
  [[nodiscard]] Result follow_path();
  // REQUIRES for these three: the last follow_path() has succeeded.
  [[nodiscard]] Result append(std::string_view line);
  [[nodiscard]] Result sync();
  // The free bytes of the file's disk, without a reserve for administrative lines.
  std::uint64_t spare_bytes() const;

 private:
  Result write_all(std::string_view line);
  std::unexpected<std::string> error(std::string_view action) const;
  int fd() const { return file_ ? file_->get() : -1; }
  bool ends_inside_line() const;

  std::string path_;
  std::optional<storage::Descriptor> file_;
  bool may_be_torn_ = false;  // a crash or a failed write may have left a part of a line
  bool is_journal_ = false;
};

}  // namespace holdfast::server
