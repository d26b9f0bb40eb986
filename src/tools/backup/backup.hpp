#pragma once

#include <atomic>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.hpp"
#include "tools/common/environment.hpp"

// The tools for backups and archives. They return their exit code, or throw Failure.
namespace holdfast::tools {

// How far the log of an archive or of a data folder is applied.
struct ReplayOptions {
  std::string until = {};  // as the user has typed it; empty: to the end
  bool stops_at_damage = false;
  // If it is set, it has the index of an entry while that is executed; see server::EntryWatch.
  std::atomic<std::uint64_t>* executing = nullptr;
};

struct BackupOptions {
  std::string file;
  bool force = false;
  std::string data = {};  // a data folder or an archive to save in place of the cluster
  ReplayOptions replay = {};
};

struct ArchiveOptions {
  std::string dir;
  // Without these, the last settings stay.
  std::optional<Duration> keep = {};
  std::optional<std::uint64_t> bytes_max = {};  // zero: no limit
};

struct RestoreOptions {
  std::string file;
  std::string data;
  NodeId id;
  ReplayOptions replay = {};
};

struct LogOptions {
  std::string dir;
  std::string from, until;
  std::vector<std::string> commands, keys;
  bool json = false;
  std::uint64_t limit = UINT64_MAX;  // number of entries to print
};

// These use only the environment, so the simulator can run them. It can read what they have written
// with read_backup(), load_backup() and replay_archive().
int back_up_to_file(Environment& environment, const Endpoints& endpoints,
                    const BackupOptions& options);
// Runs until it is interrupted. Returns zero if the archive's last entry can be restored.
int keep_archive(Environment& environment, const Endpoints& endpoints,
                 const ArchiveOptions& options);
int verify_archive(Environment& environment, const std::string& dir, bool json = false);
int print_log(Environment& environment, const LogOptions& options);

// These also know the owners of files, pipes, devices and the standard streams of the process.
int follow_cluster(Environment& environment, const Endpoints& endpoints,
                   const ArchiveOptions& options);
int back_up(Environment& environment, const Endpoints& endpoints, const BackupOptions& options);
int verify(Environment& environment, const std::string& path, bool json);
int restore(Environment& environment, const RestoreOptions& options);

}  // namespace holdfast::tools
