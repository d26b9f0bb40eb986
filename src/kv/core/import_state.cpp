#include "kv/core/import_state.hpp"

#include <utility>

namespace holdfast::kv {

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
  out.put(static_cast<std::uint8_t>(state.phase));
  if (state.phase == ImportState::Phase::kNone) return;
  out.put_bytes(state.source);
  out.put(state.owner);
  out.put(state.writes);
  out.put(state.stepped_ms);
  out.put_bytes(state.replication_id);
  out.put(state.offset);
  out.put(state.database);
}

ImportState get_import_state(Reader& in) {
  const auto phase = static_cast<ImportState::Phase>(in.u8());
  if (phase > ImportState::Phase::kSwitched) in.fail();
  if (!in.ok() || phase == ImportState::Phase::kNone) return {};
  return {.phase = phase,
          .source = std::string(in.bytes()),
          .owner = in.u64(),
          .writes = in.u64(),
          .stepped_ms = in.u64(),
          .replication_id = std::string(in.bytes()),
          .offset = in.u64(),
          .database = in.u32()};
}

}  // namespace holdfast::kv
