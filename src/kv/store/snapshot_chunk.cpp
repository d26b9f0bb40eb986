#include "kv/store/snapshot_chunk.hpp"

#include <algorithm>

#include "kv/core/call.hpp"
#include "kv/core/command.hpp"
#include "kv/core/reply.hpp"

namespace holdfast::kv {
namespace {

constexpr std::uint8_t kVersion = 2;
constexpr std::uint32_t kHasSlots = 1U << 31;  // in the number of a session's replies
constexpr std::uint16_t kNoSlot = UINT16_MAX;

RecordedReply get_recorded(Reader& in) {
  const auto request = in.u64();
  const auto command = in.u64();
  const std::string_view encoded = in.bytes();
  Reader reply(encoded);
  static_cast<void>(decode_reply(reply));
  if (!reply.finished()) in.fail();
  return RecordedReply{request, command, Value(std::string(encoded))};
}

void put_removals(const std::vector<std::uint64_t>& removals, Writer& out) {
  const auto is_zero = [](std::uint64_t revision) { return revision == 0; };
  out.put(static_cast<std::uint32_t>(
      removals.size() - static_cast<std::size_t>(std::ranges::count_if(removals, is_zero))));
  for (std::size_t slot = 0; slot < removals.size(); ++slot) {
    if (removals[slot] == 0) continue;
    out.put(static_cast<std::uint16_t>(slot));
    out.put(removals[slot]);
  }
}

std::vector<std::uint64_t> get_removals(std::uint64_t last_revision, Reader& in) {
  const auto count = in.u32();
  std::vector<std::uint64_t> removals(count == 0 ? 0 : kSlotCount);
  std::size_t next = 0;
  for (std::uint32_t i = 0; i < count && in.ok(); ++i) {
    const std::size_t slot = in.u16();
    const auto revision = in.u64();
    if (slot < next || slot >= kSlotCount || revision == 0 || revision > last_revision) in.fail();
    if (in.ok()) removals[slot] = revision;
    next = slot + 1;
  }
  return removals;
}

void put_databases(const StateHeader& header, Writer& out) {
  out.put(header.next_keys.database);
  out.put(header.databases[0].all_changed);
  out.put(static_cast<std::uint32_t>(header.databases.size() - 1));
  for (std::size_t number = 1; number < header.databases.size(); ++number) {
    const Revisions& revisions = header.databases[number];
    out.put(revisions.last);
    out.put(revisions.all_changed);
    put_removals(revisions.removals, out);
  }
}

void get_databases(StateHeader& header, Reader& in) {
  header.next_keys.database = in.u32();
  header.databases[0].all_changed = in.u64();
  const auto others = in.u32();
  if (others >= kDatabasesMax) in.fail();
  for (std::uint32_t i = 0; i < others && in.ok(); ++i) {
    Revisions& revisions = header.databases.emplace_back();
    revisions.last = in.u64();
    revisions.all_changed = in.u64();
    revisions.removals = get_removals(revisions.last, in);
  }
  const auto is_possible = [](const Revisions& r) { return r.all_changed <= r.last; };
  if (!std::ranges::all_of(header.databases, is_possible)) in.fail();
  if (header.next_keys.database >= header.databases.size()) in.fail();
}

}  // namespace

void put_chunk_kind(ChunkKind kind, Writer& out) {
  out.put(kVersion);
  out.put(static_cast<std::uint8_t>(kind));
}

std::optional<ChunkKind> get_chunk_kind(Reader& in) {
  const auto version = in.u8();
  const auto kind = in.u8();
  const bool is_known = version == kVersion && kind >= 1 && kind <= 6;
  if (!is_known) in.fail();
  return is_known ? std::optional(static_cast<ChunkKind>(kind)) : std::nullopt;
}

bool is_from_newer_version(std::string_view chunk) {
  Reader in(chunk);
  if (in.u8() > kVersion) return true;
  return in.u8() == static_cast<std::uint8_t>(ChunkKind::kHeader) &&
         are_newer(get_header(in).rules, kRules);
}

void put_header(const StateHeader& header, Writer& out) {
  out.put(header.applied_index);
  out.put(header.cluster_time_ms);
  out.put(header.session_time_ms);
  out.put(header.last_session_id);
  out.put(header.sessions);
  out.put(header.keys);
  out.put(header.databases[0].last);
  out.put(static_cast<std::uint32_t>(header.sources.size()));
  for (const auto& [node, source] : header.sources) {
    out.put(node);
    out.put(source.epoch);
    out.put(source.next_seq);
  }
  put_removals(header.databases[0].removals, out);
  // Each version of the rules adds its fields at the end. The first of them stands for all.
  if (!has(header.rules, feature::kHistory)) return;
  out.put(header.rules);
  out.put(header.history);
  out.put(header.next_keys.slot);
  out.put(header.next_keys.position);
  put_databases(header, out);
  out.put(header.key_events.bits());
  out.put(header.scripts);
  out.put_bytes(header.users);
  if (!has(header.rules, feature::kLimitSettings)) return;
  for (const LimitSetting& setting : limit_settings())
    out.put(header.request_limits.*setting.field);
  out.put_bytes(header.subscribers);
  put_import_state(header.import, header.rules, out);
  out.put_bytes(header.feeds);
  out.put_bytes(header.caches.caches());
  out.put_bytes(header.caches.policy());
  if (!has(header.rules, feature::kRenumbering)) return;
  out.put(header.renumbered_cluster);
  out.put(header.revision_floor);
  out.put_bytes(header.declarations);
  if (!has(header.rules, feature::kWatchOfMissingKeys)) return;
  for (const Revisions& revisions : header.databases) revisions.removed_keys.encode(out);
  if (has(header.rules, feature::kRunawayScripts)) {
    out.put(header.request_limits.switches());
    out.put_bytes(header.runaways);
  }
  if (has(header.rules, feature::kIndexes)) out.put_bytes(header.indexes);
  // Further fields need `shards` before them even if it is empty, because older backup tools read
  // up to there. See "Newer clusters" in docs/internals/snapshot-format.md.
  const bool needs_offset = header.clock_offset_ms != 0 || !header.pops.empty();
  const bool needs_tiering = !header.tiering.empty() || needs_offset;
  if (!header.shards.empty() || needs_tiering) out.put_bytes(header.shards);
  if (needs_tiering) out.put_bytes(header.tiering);
  if (needs_offset) out.put(header.clock_offset_ms);
  if (!header.pops.empty()) out.put_bytes(header.pops);
}

StateHeader get_header(Reader& in) {
  StateHeader header;
  header.applied_index = in.id<Index>();
  header.cluster_time_ms = in.u64();
  header.session_time_ms = in.u64();
  header.last_session_id = in.u64();
  header.sessions = in.u64();
  header.keys = in.u64();
  header.databases[0].last = in.u64();
  const auto count = in.u32();
  Sources& sources = header.sources;
  for (std::uint32_t i = 0; i < count && in.ok(); ++i) {
    const auto node = in.id<NodeId>();
    const auto epoch = in.id<Index>();
    const auto next_seq = in.u64();
    const bool rises = sources.empty() || sources.rbegin()->first < node;
    if (!rises || epoch > header.applied_index || next_seq == 0) in.fail();
    sources.emplace_hint(sources.end(), node, SourceProgress{epoch, next_seq});
  }
  header.databases[0].removals = get_removals(header.databases[0].last, in);
  if (in.at_end()) return header;
  header.rules = in.u32();
  header.history = in.u64();
  header.next_keys = {.slot = in.u16(), .position = in.u64()};
  if (header.next_keys.slot >= kSlotCount || !has(header.rules, feature::kHistory)) in.fail();
  get_databases(header, in);
  // Newer rules may allow more values, and `holdfast backup` must still read the later `shards`.
  const auto check_setting = [&](bool is_allowed) {
    if (!is_allowed && !are_newer(header.rules, kRules)) in.fail();
  };
  const auto key_events = EventSetting::from_bits(in.u32());
  check_setting(key_events.has_value());
  header.key_events = key_events.value_or(EventSetting());
  header.scripts = in.u64();
  header.users = in.bytes();
  if (!has(header.rules, feature::kLimitSettings)) return header;
  for (const LimitSetting& setting : limit_settings()) {
    header.request_limits.*setting.field = in.u64();
    check_setting(setting.allows(header.request_limits.*setting.field));
  }
  header.subscribers = in.bytes();
  header.import = get_import_state(header.rules, in);
  header.feeds = in.bytes();
  check_setting(static_cast<bool>(header.caches.set_caches(in.bytes())));
  check_setting(static_cast<bool>(header.caches.set_policy(in.bytes())));
  if (!has(header.rules, feature::kRenumbering)) return header;
  header.renumbered_cluster = in.u64();
  header.revision_floor = in.u64();
  header.declarations = in.bytes();
  if (!has(header.rules, feature::kWatchOfMissingKeys)) return header;
  for (Revisions& revisions : header.databases) {
    revisions.removed_keys = RemovedKeys::decode(revisions.last, in);
  }
  if (has(header.rules, feature::kRunawayScripts)) {
    const std::uint8_t switches = in.u8();
    header.request_limits.guards_scripts = (switches & 1) != 0;
    header.request_limits.splits_commands = (switches & 2) != 0;
    header.request_limits.reads_locally = (switches & 4) != 0;
    header.request_limits.tiers_data = (switches & 8) != 0 && has(header.rules, feature::kTiering);
    check_setting(header.request_limits.switches() == switches);
    header.runaways = in.bytes();
  }
  if (has(header.rules, feature::kIndexes)) header.indexes = in.bytes();
  if (!in.at_end()) header.shards = in.bytes();
  const bool knows_rest = has(header.rules, feature::kTiering) && !are_newer(header.rules, kRules);
  if (!in.at_end() && knows_rest) header.tiering = in.bytes();
  if (!in.at_end() && knows_rest && has(header.rules, feature::kClockOffset))
    header.clock_offset_ms = in.u64();
  if (!in.at_end() && knows_rest && has(header.rules, feature::kHolds)) header.pops = in.bytes();
  return header;
}

void put_session(const Session& session, Writer& out) {
  out.put(session.id);
  out.put(session.used_ms);
  out.put(session.lowest_awaited);
  const bool has_slots =
      !session.excluded.empty() || std::ranges::any_of(session.replies, [](const auto& reply) {
        return reply.slot.has_value();
      });
  out.put(static_cast<std::uint32_t>(session.replies.size()) | (has_slots ? kHasSlots : 0));
  for (const RecordedReply& reply : session.replies) {
    out.put(reply.request);
    out.put(reply.command);
    out.put_bytes(reply.encoded.view());
  }
  if (!has_slots) return;
  for (const RecordedReply& reply : session.replies) out.put(reply.slot.value_or(kNoSlot));
  session.excluded.encode(out);
}

Session get_session(Reader& in) {
  Session session{.id = in.u64(), .used_ms = in.u64(), .lowest_awaited = in.u64()};
  const auto count = in.u32();
  for (std::uint32_t i = 0; i < (count & ~kHasSlots) && in.ok(); ++i)
    session.replies.push_back(get_recorded(in));
  if ((count & kHasSlots) == 0) return session;
  for (RecordedReply& reply : session.replies) {
    if (const std::uint16_t slot = in.u16(); slot != kNoSlot) reply.slot = slot;
  }
  session.excluded = SlotSet::decode(in);
  return session;
}

void put_pair(const Pair& pair, Writer& out) {
  out.reserve(pair.key.size() + pair.value.size() + kPairBytes);
  out.put_bytes(pair.key);
  out.put_bytes(pair.value);
  out.put(pair.expires_ms);
  out.put(pair.revision);
}

Pair get_pair(Type type, Reader& in) {
  Pair pair{.key = in.bytes(), .value = in.bytes()};
  pair.expires_ms = in.u64();
  pair.revision = in.u64();
  pair.type = type;
  if (type == Type::kString) return pair;
  const auto piece = in.u32();
  pair.piece = piece & ~kContinued;
  pair.is_complete = piece == pair.piece;
  return pair;
}

void put_stub(const ColdValue& value, Writer& out) {
  out.put(value.place.file()->id());
  out.put(value.place.offset());
  out.put(value.place.length());
  out.put(value.summary.weight);
  out.put(std::uint32_t{value.summary.count});
  out.put(value.summary.digest);
}

StoredStub get_stub(Type type, Reader& in) {
  StoredStub stub{.file = in.u64(), .offset = in.u32(), .length = in.u32(), .summary = {}};
  stub.summary.weight = in.u32();
  const std::uint32_t count = in.u32();
  if (count > ValueSummary::kCountMax) in.fail();
  stub.summary.count = count & ValueSummary::kCountMax;
  stub.summary.digest = in.u64();
  stub.summary.type = type;
  return stub;
}

NodeRef StoredPart::make_stub(ColdFileRef file) const {
  return PartStub::make({{std::move(file), record.offset, record.length}, record.summary}, cells);
}

void put_part_stub(const PartStub& part, Writer& out) {
  put_stub(part.record(), out);
  const collection::Stub::Cells& cells = part.cells;
  out.put(cells.digest);
  for (const std::uint32_t number : {cells.skipped, cells.count, cells.weight, cells.text})
    out.put(number);
  if (part.record().summary.type != Type::kStream) return;
  cells.first.encode(out);
  cells.last.encode(out);
}

StoredPart get_part_stub(Type type, Reader& in) {
  StoredPart part{get_stub(type, in), {in.u64(), in.u32(), in.u32(), in.u32(), in.u32()}};
  collection::Stub::Cells& cells = part.cells;
  if (type == Type::kStream) {
    cells.first = collection::StreamId::decode(in);
    cells.last = collection::StreamId::decode(in);
  }
  if (cells.count == 0 || cells.weight < cells.count || cells.first > cells.last ||
      std::uint64_t{cells.skipped} + cells.count > part.record.summary.count)
    in.fail();
  return part;
}

std::string chunk_of_files(std::span<const ListedFile> files) {
  std::string chunk;
  Writer out(chunk);
  put_chunk_kind(ChunkKind::kColdFiles, out);
  for (const ListedFile& file : files) {
    out.put(file.id);
    out.put(file.bytes);
  }
  return chunk;
}

void put_script(const ScriptSource& script, Writer& out) {
  out.put(static_cast<std::uint8_t>(script.is_library ? 1 : 0));
  out.put(script.used);
  out.put_bytes(script.source);
}

ScriptSource get_script(Reader& in) {
  const auto type = in.u8();
  if (type > 1) in.fail();
  return {.is_library = type == 1, .used = in.id<Index>(), .source = in.bytes()};
}

}  // namespace holdfast::kv
