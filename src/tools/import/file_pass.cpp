#include "tools/import/file_pass.hpp"

#include <algorithm>
#include <new>

namespace holdfast::tools::importing {

bool has_commands_after(Environment& environment, const SnapshotReader& snapshot, Input& input,
                        bool tells) {
  const std::string_view rest = input.peek(2 * kSnapshotMarkBytes);
  if (rest.empty()) return false;
  for (const std::size_t at : {std::size_t{0}, std::min(kSnapshotMarkBytes, rest.size())}) {
    if (Input next(rest.substr(at)); rest[0] == '*' || rest[0] == '#' || !is_snapshot(next))
      continue;
    throw Failure("a second snapshot begins at offset " + std::to_string(input.offset() + at) +
                  ". Import the snapshots one by one");
  }
  if (rest[0] == '*' || rest[0] == '#' || rest.contains("\r\n$") || snapshot.precedes_commands())
    return true;
  if (tells && rest.size() != kSnapshotMarkBytes) {
    environment.notice("the snapshot ends at offset " + std::to_string(input.offset()) +
                       ". The bytes after it are no commands, and are ignored, as Redis does");
  }
  // Read to the end, so that a decompressor verifies its checksum.
  while (!input.peek().empty()) input.skip(input.peek().size());
  return false;
}

void feed_all(Input& input, CommandReader& commands) {
  for (std::string_view bytes; !(bytes = input.peek()).empty(); input.skip(bytes.size())) {
    commands.feed(bytes);
  }
}

void finish_commands(const Input& input, CommandReader& commands, bool needs_last_line_break) {
  try {
    commands.finish(needs_last_line_break);
  } catch (const TruncatedInput&) {
    if (const InputEnd* end = input.end()) end->require_cut_command(commands.offset());
    throw;
  }
}

void read_snapshot_at(SnapshotReader& snapshot, Input& input, std::string_view name,
                      const Options& options) {
  snapshot.only_database = options.databases.source;
  try {
    snapshot.read(name);
  } catch (const std::bad_alloc&) {
    throw Failure("the snapshot is damaged before offset " + std::to_string(input.offset()) +
                  ", or has a value that is too large for the memory");
  }
}

}  // namespace holdfast::tools::importing
