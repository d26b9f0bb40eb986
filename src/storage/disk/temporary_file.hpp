#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "storage/disk/disk.hpp"

// The two steps of create_durably(), for a caller that does other work between them, or keeps the
// file open. Each step takes one sync.
namespace holdfast::storage {

// Creates the file `temporary` with the contents `bytes`, pads it with zeros up to the size
// `file_bytes`, and syncs it. After an error, the file is removed.
[[nodiscard]] IoResult<std::unique_ptr<File>> write_temporary(Disk& disk,
                                                              const std::string& temporary,
                                                              std::string_view bytes,
                                                              std::uint64_t file_bytes);

// Renames the file and syncs its directory. After an error, the file may have either name.
[[nodiscard]] IoResult<void> rename_durably(Disk& disk, const std::string& temporary,
                                            const std::string& path);

}  // namespace holdfast::storage
