#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "replica/core/snapshot_jobs.hpp"
#include "replica/worker/cold_folder.hpp"

namespace holdfast::replica {

// The periodic work on a ColdFolder. It deletes unused files, chooses those whose values the Cooler
// must move, and scans all files slowly for damage.
class ColdUpkeep {
 public:
  // `listed` has the files of the newest snapshot.
  result::ColdFilesTidied run(ColdFolder& folder, const job::TidyColdFiles& job,
                              const kv::ColdFiles& listed);

 private:
  static void choose_files_to_empty(ColdFolder& folder, const job::TidyColdFiles& job,
                                    const kv::ColdFiles& listed);
  void scan(const ColdFolder& folder, std::size_t bytes, std::vector<std::string>& warnings);

  // The scan goes on at this offset of the first file whose id is not lower.
  std::uint64_t scanned_id_ = 0;
  std::uint64_t scanned_offset_ = 0;
  int runs_until_scan_ = 0;
};

}  // namespace holdfast::replica
