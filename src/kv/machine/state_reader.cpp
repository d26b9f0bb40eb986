#include "kv/machine/state_reader.hpp"

#include <utility>

#include "kv/core/command.hpp"

namespace holdfast::kv {
std::optional<ChunkContents> StateReader::read(std::string_view chunk) {
  Reader in(chunk);
  const auto kind = get_chunk_kind(in);
  if (!kind || (kind == ChunkKind::kHeader) == has_header_) return std::nullopt;
  switch (*kind) {
    case ChunkKind::kHeader:
      return read_header(in);
    case ChunkKind::kSessions:
      return read_sessions(in);
    case ChunkKind::kKeys:
      return read_runs(0, in);
    case ChunkKind::kOtherKeys:
      return read_runs(in.u32(), in);
    case ChunkKind::kScripts:
      return read_scripts(in);
    case ChunkKind::kColdFiles:
      return read_files(in);
  }
  return std::nullopt;
}

std::optional<ChunkContents> StateReader::read_header(Reader& in) {
  header_ = get_header(in);
  has_header_ = in.finished();
  return has_header_ ? std::optional<ChunkContents>(header_) : std::nullopt;
}

std::optional<ChunkContents> StateReader::read_scripts(Reader& in) {
  std::vector<ScriptSource> scripts;
  while (!in.at_end()) {
    const ScriptSource& script = scripts.emplace_back(get_script(in));
    if (!in.ok() || script.used > header_.applied_index) return std::nullopt;
  }
  scripts_ += scripts.size();
  if (scripts_ > header_.scripts) return std::nullopt;
  return scripts;
}

std::optional<ChunkContents> StateReader::read_sessions(Reader& in) {
  std::vector<Session> sessions;
  while (!in.at_end()) {
    const Session& session = sessions.emplace_back(get_session(in));
    if (!in.ok() || session.used_ms > header_.session_time_ms) return std::nullopt;
  }
  sessions_ += sessions.size();
  if (sessions_ > header_.sessions) return std::nullopt;
  return sessions;
}

std::optional<ChunkContents> StateReader::read_runs(std::uint32_t database, Reader& in) {
  if (!in.ok() || database >= header_.databases.size()) return std::nullopt;
  std::vector<Run> runs;
  while (!in.at_end()) {
    runs.push_back(read_run(database, in));
    if (!in.ok() || keys_ > header_.keys) return std::nullopt;
  }
  return runs;
}

std::optional<ChunkContents> StateReader::read_files(Reader& in) {
  std::vector<ListedFile> files;
  while (!in.at_end()) {
    files.push_back({in.u64(), in.u64()});
    if (unlisted_files_.erase(files.back().id) == 0) return std::nullopt;
  }
  return in.ok() && !files.empty() ? std::optional<ChunkContents>(files) : std::nullopt;
}

// Fails `in` if the run is malformed. The announced number of pairs must fit into the input before
// memory is reserved for them.
Run StateReader::read_run(std::uint32_t database, Reader& in) {
  Run run{.database = database, .slot = 0, .pairs = {}};
  const auto number = in.u32();
  const std::uint32_t count = number & ~(kCollections | kStubs);
  const std::uint8_t type = number == count ? 0 : in.u8();
  const std::uint32_t mark = number - count;
  run.has_stubs = mark == kStubs;
  // The header's rules may be older than parts, if they were raised during the snapshot.
  run.has_parts = mark == kPartStubs && may_have_parts(Type{type});
  if (!rules_have_type(header_.rules, type) ||
      (!run.has_parts && mark != mark_of_run(Type{type}, run.has_stubs)))
    in.fail();
  has_stubs_ |= (mark & kStubs) != 0 && in.ok();
  if ((mark & kStubs) != 0 && stubs_ == Stubs::kRefused) in.fail();
  if (count == 0 || count > in.remaining() / kPairBytes) in.fail();
  if (!in.ok()) return run;
  run.pairs.reserve(count);
  for (std::uint32_t i = 0; i < count && in.ok(); ++i) {
    Pair& pair = run.pairs.emplace_back(get_pair(run.has_stubs ? Type::kString : Type{type}, in));
    pair.type = Type{type};
    if (Reader stub(pair.value); run.has_stubs || run.has_parts) {
      const StoredStub record =
          run.has_parts ? get_part_stub(pair.type, stub).record : get_stub(pair.type, stub);
      unlisted_files_.insert(record.file);
      if (!stub.finished()) in.fail();
    }
    const std::uint16_t slot = key_slot(pair.key);
    if (i == 0) run.slot = slot;
    if (slot != run.slot) in.fail();
    this->count(database, pair, in);
  }
  return run;
}

// Counts the key, unless the pair continues the one before it. Fails `in` if it should but doesn't.
void StateReader::count(std::uint32_t database, const Pair& pair, Reader& in) {
  if (!unfinished_) {
    ++keys_;
    if (pair.piece != 0) in.fail();
    if (pair.is_complete) return;
  }
  Unfinished collection{database,        pair.type,    pair.piece, std::string(pair.key),
                        pair.expires_ms, pair.revision};
  if (unfinished_ && *unfinished_ != collection) in.fail();
  unfinished_.reset();
  if (pair.is_complete) return;
  ++collection.piece;
  unfinished_ = std::move(collection);
}

}  // namespace holdfast::kv
