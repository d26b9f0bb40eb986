#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "kv/machine/state_builder.hpp"
#include "replica/worker/cold_folder.hpp"
#include "tools/common/environment.hpp"

namespace holdfast::tools {

// A Replay cools values when those that may be cold take more memory than this.
inline constexpr std::uint64_t kHotValueBytesMax = 32 << 20;

// Says where a Replay with data tiering may create temporary files.
struct Scratch {
  Environment* environment = nullptr;  // null: all values stay in memory
  std::string near = {};               // see make_spool()
};

// Holds the cold values of a Replay. It reads the cold files of a stopped node, but writes only to
// unlinked temporary files, so nothing remains however the process ends. Throws Failure.
class ReplayStorage final : public kv::ColdStorage {
 public:
  explicit ReplayStorage(Scratch scratch);
  // Also reads the cold files in this data folder.
  ReplayStorage(Scratch scratch, storage::Disk& disk, const std::string& folder);
  ~ReplayStorage() override;

  kv::ColdFileRef file(std::uint64_t id) override;
  std::expected<std::vector<kv::ColdPlace>, std::string> append(
      std::span<const std::string_view> records) override;

  // Returns the settings for loading a snapshot of this size. The first temporary file is created
  // only where there is room for that size.
  kv::ColdLoading prepare_loading(std::uint64_t snapshot_bytes);
  // Cools the values of `state` if they take too much memory. REQUIRES: no request is running.
  void maybe_cool(kv::StateMachine& state);

  bool has_node_files() const { return node_files_.has_value(); }
  kv::LoadedValues& loaded_values() const { return *loaded_; }

 private:
  class TemporaryFile;

  void begin_file();
  void free_disk_space(kv::Cooler& cooler);

  Scratch scratch_;
  std::optional<replica::ColdFolder> node_files_;
  std::shared_ptr<kv::LoadedValues> loaded_;
  // The ids count down, so the first file is the newest. Only that one is appended to.
  std::map<std::uint64_t, boost::intrusive_ptr<TemporaryFile>> files_;
  std::uint64_t expected_bytes_ = 0;
  std::uint64_t spared_bytes_ = 0;  // the coolable memory that the last cooling has left
};

}  // namespace holdfast::tools
