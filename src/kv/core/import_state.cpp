#include "kv/core/import_state.hpp"

#include <utility>

namespace holdfast::kv {
namespace {

// This number stands for the phase kNone of a state that remembers an import.
constexpr std::uint8_t kEndedImport = 4;

}  // namespace

std::string_view ImportState::phase_name() const {
  switch (phase) {
    case Phase::kNone:
      return "none";
    case Phase::kCopying:
      return "copying";
    case Phase::kFollowing:
      return "following";
    case Phase::kSwitched:
      return "switched";
  }
  std::unreachable();
}

void put_import_state(const ImportState& state, Writer& out) {
  const bool has_ended = state.phase == ImportState::Phase::kNone && !state.source.empty();
  out.put(has_ended ? kEndedImport : static_cast<std::uint8_t>(state.phase));
  if (state.source.empty()) return;
  out.put_bytes(state.source);
  out.put(state.owner);
  out.put(state.writes);
  out.put(state.stepped_ms);
  out.put_bytes(state.replication_id);
  out.put(state.offset);
  out.put(state.database);
}

ImportState get_import_state(Reader& in) {
  const std::uint8_t number = in.u8();
  if (number > kEndedImport) in.fail();
  if (!in.ok() || number == 0) return {};
  return {.phase = static_cast<ImportState::Phase>(number == kEndedImport ? 0 : number),
          .source = std::string(in.bytes()),
          .owner = in.u64(),
          .writes = in.u64(),
          .stepped_ms = in.u64(),
          .replication_id = std::string(in.bytes()),
          .offset = in.u64(),
          .database = in.u32()};
}

}  // namespace holdfast::kv
