#include "cli/version.hpp"

#include <fmt/format.h>

#include "base/version.hpp"
#include "kv/core/batch.hpp"
#include "storage/legacy_formats.hpp"
#include "wire/messages.hpp"

namespace holdfast::cli {

std::string version_text() {
  namespace legacy = storage::legacy;
  return fmt::format(
      "holdfast {}\n"
      "commit: {}\n"
      "data folder formats: {} to {}\n"
      "log formats: {} to {}\n"
      "snapshot and backup formats: {} to {}\n"
      "rules: 1 to {}\n"
      "peer protocol: {}",
      version_number(), commit(), legacy::kOldFolderVersion, storage::kConvertedFolderVersion,
      legacy::kOldLogVersion, storage::kLogVersion, legacy::kOldSnapshotVersion,
      storage::kSnapshotVersion, kv::kRules, wire::kVersion);
}

}  // namespace holdfast::cli
