#include "kv/core/import_state.hpp"

#include <utility>

#include "kv/core/rules.hpp"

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

void put_import_state(const ImportState& state, std::uint32_t rules, Writer& out) {
  const bool has_history = has(rules, feature::kImportHistory);
  out.put(std::to_underlying(state.phase));
  if (!has_history && state.phase == ImportState::Phase::kNone) return;
  out.put_bytes(state.source);
  out.put(state.owner);
  out.put(state.writes);
  out.put(state.stepped_ms);
  out.put_bytes(state.replication_id);
  out.put(state.offset);
  out.put(state.database);
  if (!has_history) return;
  const auto& [replication_id, offset, only_database] = state.snapshot;
  out.put_bytes(replication_id);
  out.put(offset);
  out.put(only_database ? *only_database + 1 : std::uint32_t{0});
  out.put(static_cast<std::uint32_t>(state.earlier_sources.size()));
  for (const std::string& source : state.earlier_sources) out.put_bytes(source);
}

ImportState get_import_state(std::uint32_t rules, Reader& in) {
  const bool has_history = has(rules, feature::kImportHistory);
  const std::uint8_t number = in.u8();
  if (number > std::to_underlying(ImportState::Phase::kSwitched)) in.fail();
  if (!in.ok() || (!has_history && number == 0)) return {};
  ImportState state{.phase = static_cast<ImportState::Phase>(number),
                    .source = std::string(in.bytes()),
                    .owner = in.u64(),
                    .writes = in.u64(),
                    .stepped_ms = in.u64(),
                    .replication_id = std::string(in.bytes()),
                    .offset = in.u64(),
                    .database = in.u32()};
  if (!has_history) return state;
  state.snapshot = {.replication_id = std::string(in.bytes()), .offset = in.u64()};
  if (const std::uint32_t only = in.u32(); only != 0) state.snapshot.only_database = only - 1;
  for (std::uint32_t left = in.u32(); left > 0 && in.ok(); --left) {
    state.earlier_sources.emplace_back(in.bytes());
  }
  return state;
}

}  // namespace holdfast::kv
