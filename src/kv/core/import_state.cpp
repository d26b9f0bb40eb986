#include "kv/core/import_state.hpp"

#include <utility>

#include "kv/core/rules.hpp"

namespace holdfast::kv {
namespace {

// Flag bits in the byte that encodes the phase.
constexpr std::uint8_t kHasImportMasters = 128;
constexpr std::uint8_t kHasSpanningExamples = 64;

void put_import_progress(const ImportProgress& progress, bool has_history, Writer& out) {
  out.put(progress.writes);
  out.put(progress.stepped_ms);
  out.put_bytes(progress.replication_id);
  out.put(progress.offset);
  out.put(progress.database);
  if (!has_history) return;
  const auto& [replication_id, offset, only, into] = progress.snapshot;
  out.put_bytes(replication_id);
  out.put(offset);
  // The low 16 bits hold `only` + 1 and the high 16 bits `into` + 1. Zero means unset.
  out.put(std::uint32_t{(only ? *only + 1 : 0) | (into ? *into + 1 : 0) << 16});
}

ImportProgress get_import_progress(bool has_history, Reader& in) {
  ImportProgress progress{.writes = in.u64(),
                          .stepped_ms = in.u64(),
                          .replication_id = std::string(in.bytes()),
                          .offset = in.u64(),
                          .database = in.u32()};
  if (!has_history) return progress;
  progress.snapshot = {.replication_id = std::string(in.bytes()), .offset = in.u64()};
  const std::uint32_t databases = in.u32();
  if (const auto only = databases & 0xffff; only != 0) progress.snapshot.only_database = only - 1;
  if (const auto into = databases >> 16; into != 0) progress.snapshot.into_database = into - 1;
  return progress;
}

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
    case Phase::kRestoring:
      return "restoring";
  }
  std::unreachable();
}

void put_import_state(const ImportState& state, std::uint32_t rules, Writer& out) {
  const bool has_history = has(rules, feature::kImportHistory);
  const std::uint8_t mark = state.masters.empty() ? 0 : kHasImportMasters;
  const std::uint8_t spans = state.spanning.empty() ? 0 : kHasSpanningExamples;
  out.put(static_cast<std::uint8_t>(std::to_underlying(state.phase) | mark | spans));
  if (spans != 0) {
    out.put_bytes(state.spanning.splittable);
    out.put_bytes(state.spanning.atomic);
  }
  if (!has_history && state.phase == ImportState::Phase::kNone) return;
  out.put_bytes(state.source);
  out.put(state.owner);
  put_import_progress(state, has_history, out);
  if (!has_history) return;
  out.put(static_cast<std::uint32_t>(state.earlier_sources.size()));
  for (const std::string& source : state.earlier_sources) out.put_bytes(source);
  if (state.masters.empty()) return;
  out.put(static_cast<std::uint32_t>(state.masters.size()));
  for (const auto& [name, progress] : state.masters) {
    out.put_bytes(name);
    put_import_progress(progress, true, out);
  }
}

ImportState get_import_state(std::uint32_t rules, Reader& in) {
  const bool has_history = has(rules, feature::kImportHistory);
  std::uint8_t number = in.u8();
  const bool has_masters = has(rules, feature::kShards) && number >= kHasImportMasters;
  if (has_masters) number -= kHasImportMasters;
  ImportState state;
  if (has(rules, feature::kStoreScope) && number >= kHasSpanningExamples) {
    number -= kHasSpanningExamples;
    state.spanning = {std::string(in.bytes()), std::string(in.bytes())};
  }
  if (number > std::to_underlying(ImportState::Phase::kRestoring)) in.fail();
  if (!in.ok() || (!has_history && number == 0)) return {};
  state.phase = static_cast<ImportState::Phase>(number);
  state.source = in.bytes();
  state.owner = in.u64();
  static_cast<ImportProgress&>(state) = get_import_progress(has_history, in);
  if (!has_history) return state;
  for (std::uint32_t left = in.u32(); left > 0 && in.ok(); --left) {
    state.earlier_sources.emplace_back(in.bytes());
  }
  for (std::uint32_t left = has_masters ? in.u32() : 0; left > 0 && in.ok(); --left) {
    state.masters.push_back({std::string(in.bytes()), get_import_progress(true, in)});
  }
  return state;
}

}  // namespace holdfast::kv
