#pragma once

#include <cstdint>
#include <expected>
#include <string>
#include <type_traits>

#include "storage/disk/storage_error.hpp"
#include "storage/snapshot/snapshot_draft.hpp"
#include "tools/common/environment.hpp"

namespace holdfast::tools {

// A file is missing, cut off or changed.
struct Damage : Failure {
  explicit Damage(const std::string& text) : Failure(text, Kind::kDamaged) {}
  Damage(const std::string& path, std::uint64_t offset, const std::string& reason)
      : Damage(storage::damaged_at(path, offset, reason).message) {}
};

[[noreturn]] void throw_error(const storage::StorageError& error);

// Returns the value, or throws the error of the storage as Damage or another Failure.
template <class T, class Error>
T or_throw(std::expected<T, Error> result) {
  if (!result) throw_error(storage::StorageError(result.error()));
  if constexpr (!std::is_void_v<T>) return std::move(*result);
}

// Creates a temporary file without a name, so that nothing remains when the process ends. It is in
// the folder `near` or in its parent if possible, and otherwise in one for temporary files.
storage::SnapshotDraft make_spool(Environment& environment, const std::string& near = {});

}  // namespace holdfast::tools
