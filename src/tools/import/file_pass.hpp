#pragma once

#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "tools/common/terminal.hpp"
#include "tools/import/command_reader.hpp"
#include "tools/import/import.hpp"
#include "tools/import/input.hpp"

// The steps of reading a file, which an import does several times.
namespace holdfast::tools::importing {

// One pass over a file, which decompresses it if necessary and shows the progress.
class Pass : ByteSource {
 public:
  Pass(Environment& environment, const File& file, std::string activity)
      : environment_(environment),
        activity_(std::move(activity)),
        total_(file.size()),
        source_(file),
        stored_(*this) {
    decompressor_ = decompressed(stored_);
    if (decompressor_) plain_.emplace(*decompressor_);
  }

  Input& input() { return plain_ ? *plain_ : stored_; }
  bool is_compressed() const { return plain_.has_value(); }
  // Copies the rest of a pipe to a temporary file, without decompressing it.
  // REQUIRES: !is_compressed(), or nothing has been read from input() yet.
  File spool() {
    File copy = File::temporary(environment_);
    for (std::string_view bytes; !(bytes = stored_.peek()).empty(); stored_.skip(bytes.size())) {
      copy.append(bytes);
    }
    return copy;
  }

 private:
  std::size_t read(std::span<char> bytes) override {
    line_.show_progress(activity_, source_.offset(), total_);
    return source_.read(bytes);
  }

  Environment& environment_;
  std::string activity_;
  std::uint64_t total_;
  StatusLine line_{environment_};
  FileSource source_;
  Input stored_;
  std::unique_ptr<ByteSource> decompressor_;
  std::optional<Input> plain_;
};

void read_snapshot_at(SnapshotReader& snapshot, Input& input, std::string_view name,
                      const Options& options);
// Returns whether commands follow the snapshot. Trailing bytes that are not commands are ignored,
// as in Redis. With `tells`, they cause a warning, unless they have the length of the end marker
// that `redis-cli --rdb -` writes.
bool has_commands_after(Environment& environment, const SnapshotReader& snapshot, Input& input,
                        bool tells);
void feed_all(Input& input, CommandReader& commands);
void finish_commands(const Input& input, CommandReader& commands, bool needs_last_line_break);

}  // namespace holdfast::tools::importing
