#include "kv/core/batch.hpp"

#include "base/check.hpp"
#include "base/overload.hpp"

namespace holdfast::kv {
namespace {

constexpr std::uint8_t kEntryVersion = 2;

enum class BatchKind : std::uint8_t {
  kCommands = 1,
  kOpen = 2,
  kRules = 3,
  kCommandsWithBudget = 4,
  kEvict = 5,
  kRenumber = 6,
  kCommandsWithLimit = 7,
  kClockOffset = 8
};

constexpr std::uint64_t kSeqMax = std::uint64_t{1} << 62;  // leaves room to add a count

CommandBatch get_command_batch(Reader& in, BatchKind kind) {
  CommandBatch batch;
  batch.source = in.id<NodeId>();
  batch.epoch = in.id<Index>();
  batch.first_seq = in.u64();
  batch.value_bytes_max = in.u32();
  if (kind != BatchKind::kCommands) {
    batch.memory = {.maxmemory = in.u64(),
                    .footprint_max = in.u64(),
                    .request_bytes_max = kind == BatchKind::kCommandsWithLimit ? in.u64() : 0};
  }
  batch.count = in.u32();
  batch.commands = in.bytes();
  const bool numbered = batch.source && batch.epoch && batch.first_seq != 0 &&
                        batch.first_seq <= kSeqMax && batch.count != 0;
  if (!numbered) in.fail();
  return batch;
}

// The result means nothing if `in` has failed.
Batch get_unchecked_batch(Reader& in) {
  switch (const auto kind = static_cast<BatchKind>(in.u8())) {
    case BatchKind::kCommands:
    case BatchKind::kCommandsWithBudget:
    case BatchKind::kCommandsWithLimit:
      return get_command_batch(in, kind);
    case BatchKind::kOpen: {
      const OpenEpoch batch{.source = in.id<NodeId>(), .nonce = in.u64()};
      if (!batch.source) in.fail();
      return batch;
    }
    case BatchKind::kRules: {
      const RaiseRules batch{.version = in.u32()};
      if (are_unreleased_rules(batch.version)) in.fail();
      return batch;
    }
    case BatchKind::kEvict: {
      const Evict batch{.victims = in.bytes()};
      Reader victims(batch.victims);
      while (victims.ok() && !victims.at_end()) get_victim(victims);
      if (!victims.ok()) in.fail();
      return batch;
    }
    case BatchKind::kRenumber:
      return Renumber{.cluster = in.u64(), .cluster_ms = in.u64()};
    case BatchKind::kClockOffset:
      return SetClockOffset{.offset_ms = in.u64()};
  }
  in.fail();
  return {};
}

}  // namespace

constexpr std::uint32_t kDeclaredVictim = 1U << 31;  // a flag in the number of the database

void put_victim(const Victim& victim, Writer& out) {
  out.put(victim.database | (victim.is_of_declared_cache ? kDeclaredVictim : 0));
  out.put_bytes(victim.key);
  out.put(victim.revision);
}

Victim get_victim(Reader& in) {
  const std::uint32_t flagged = in.u32();
  return {.database = flagged & ~kDeclaredVictim,
          .key = in.bytes(),
          .revision = in.u64(),
          .is_of_declared_cache = (flagged & kDeclaredVictim) != 0};
}

std::size_t encoded_command_size(Args args) {
  CHECK(!args.empty() && args.size() <= UINT32_MAX);
  std::size_t size = sizeof(std::uint32_t);
  for (const std::string_view arg : args) {
    CHECK(arg.size() <= UINT32_MAX);
    size += sizeof(std::uint32_t) + arg.size();
  }
  return size;
}

void put_command(Args args, char* at) {
  const auto put_size = [&](std::size_t number) {
    std::memcpy(at, &number, sizeof(std::uint32_t));  // the low bytes come first
    at += sizeof(std::uint32_t);
  };
  put_size(args.size());
  for (const std::string_view arg : args) {
    put_size(arg.size());
    at += arg.copy(at, arg.size());
  }
}

void put_command(Args args, Writer& out) {
  out.put_filled(encoded_command_size(args), [&](char* at) { put_command(args, at); });
}

std::string encoded_command(Args args) {
  std::string command;
  Writer out(command);
  put_command(args, out);
  return command;
}

std::vector<std::string_view> decoded_command(std::string_view command) {
  std::vector<std::string_view> args;
  Reader in(command);
  get_command(in, args);
  if (!in.finished()) args.clear();
  return args;
}

void get_command(Reader& in, std::vector<std::string_view>& args) {
  args.clear();
  const auto count = in.u32();
  // Every argument takes at least four bytes. So a wrong count cannot reserve more memory than a
  // small multiple of what was sent.
  if (count == 0 || count > in.remaining() / sizeof(std::uint32_t)) return in.fail();
  if (count > args.capacity()) args.reserve(count);
  for (std::uint32_t i = 0; i < count && in.ok(); ++i) {
    const std::string_view arg = in.bytes();
    args.emplace_back(arg.data(), arg.size());
  }
}

void put_batch_head(const CommandBatch& batch, std::size_t commands_bytes, Writer& out) {
  CHECK(commands_bytes <= UINT32_MAX);
  const bool has_limit = batch.memory && batch.memory->request_bytes_max != 0;
  out.put(static_cast<std::uint8_t>(has_limit      ? BatchKind::kCommandsWithLimit
                                    : batch.memory ? BatchKind::kCommandsWithBudget
                                                   : BatchKind::kCommands));
  out.put(batch.source);
  out.put(batch.epoch);
  out.put(batch.first_seq);
  out.put(batch.value_bytes_max);
  if (batch.memory) {
    out.put(batch.memory->maxmemory);
    out.put(batch.memory->footprint_max);
    if (has_limit) out.put(batch.memory->request_bytes_max);
  }
  out.put(batch.count);
  out.put(static_cast<std::uint32_t>(commands_bytes));
}

void put_batch(const Batch& batch, Writer& out) {
  std::visit(Overload{
                 [&](const CommandBatch& b) {
                   put_batch_head(b, b.commands.size(), out);
                   out.put_raw(b.commands);
                 },
                 [&](const OpenEpoch& b) {
                   out.put(static_cast<std::uint8_t>(BatchKind::kOpen));
                   out.put(b.source);
                   out.put(b.nonce);
                 },
                 [&](const RaiseRules& b) {
                   out.put(static_cast<std::uint8_t>(BatchKind::kRules));
                   out.put(b.version);
                 },
                 [&](const Evict& b) {
                   out.put(static_cast<std::uint8_t>(BatchKind::kEvict));
                   out.put_bytes(b.victims);
                 },
                 [&](const Renumber& b) {
                   out.put(static_cast<std::uint8_t>(BatchKind::kRenumber));
                   out.put(b.cluster);
                   out.put(b.cluster_ms);
                 },
                 [&](const SetClockOffset& b) {
                   out.put(static_cast<std::uint8_t>(BatchKind::kClockOffset));
                   out.put(b.offset_ms);
                 },
             },
             batch);
}

std::optional<Batch> get_validated_batch(Reader& in) {
  const Batch batch = get_unchecked_batch(in);
  if (!in.ok()) return std::nullopt;
  return batch;
}

void put_entry_header(const EntryHeader& header, Writer& out) {
  out.put(kEntryVersion);
  out.put(header.cluster_ms);
  out.put(header.leaderless_ms);
}

std::optional<EntryHeader> get_entry_header(Reader& in) {
  const std::uint8_t version = in.u8();
  if (version != kEntryVersion && version != kEntryOfFirstRelease) in.fail();
  const EntryHeader header{.cluster_ms = in.u64(), .leaderless_ms = in.u64()};
  if (!in.ok()) return std::nullopt;
  return header;
}

}  // namespace holdfast::kv
