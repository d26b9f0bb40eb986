#pragma once

#include <expected>
#include <string>

#include "base/address.hpp"
#include "cli/backup/backup_file.hpp"
#include "cli/endpoints.hpp"

namespace holdfast::cli {

// A backup that was made of a running cluster.
struct FetchedBackup {
  Address from;
  std::uint64_t node = 0;
  bool is_leader = false;
  BackupSummary summary;
};

// Saves a cluster's data to the file `path`, with every write that was acknowledged before the
// call.
//
// Tries all nodes in `endpoints` and all other members until one sends its data: first the
// followers, beginning with the most up-to-date one, and the leader last. The file is called
// `path`.part until it is verified and durable. Progress, and failures of single nodes, are printed
// to stderr.
std::expected<FetchedBackup, std::string> fetch_backup(const Endpoints& endpoints,
                                                       storage::Disk& disk,
                                                       const std::string& path);

}  // namespace holdfast::cli
