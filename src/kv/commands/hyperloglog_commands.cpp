#include <array>
#include <optional>

#include "base/work_meter.hpp"
#include "kv/commands/hyperloglog.hpp"
#include "kv/commands/rows.hpp"
#include "kv/store/typed.hpp"
#include "resp/errors.hpp"

namespace holdfast::kv {
namespace {

Reply corrupted() {
  return Reply::error("INVALIDOBJ Corrupted HLL object detected");
}

// Returns null if there is no such key.
std::expected<const Entry*, Reply> find_hyperloglog(const Keyspace& keyspace,
                                                    std::string_view key) {
  const auto entry = find_string(keyspace, key);
  if (entry && *entry != nullptr && !is_hyperloglog((*entry)->view())) {
    return std::unexpected(Reply::error(resp::ErrorCode::kWrongType,
                                        {"Key is not a valid HyperLogLog string value."}));
  }
  return entry;
}

// Stores the value and keeps the expiry. `old` is null if there is no such key.
std::optional<Reply> store_hyperloglog(Execution& execution, std::string_view key, const Entry* old,
                                       HyperLogLogEditor& editor) {
  const std::string& value = editor.finish();
  if (value.size() > execution.value_bytes_max) return too_long(execution);
  execution.keyspace().set(key, value, old == nullptr ? 0 : old->expires_ms());
  execution.keyspace().report(EventClass::kString, "pfadd", key);
  return std::nullopt;
}

HyperLogLogEditor edit_entry(const Entry* entry) {
  return entry == nullptr ? HyperLogLogEditor() : HyperLogLogEditor(entry->view());
}

// PFADD key [element …]. Replies 1 if the estimate may have changed.
Reply do_pfadd(Execution& execution, Args args) {
  const auto entry = find_hyperloglog(execution.keyspace(), args[1]);
  if (!entry) return entry.error();
  HyperLogLogEditor editor = edit_entry(*entry);
  for (const std::string_view element : args.subspan(2)) {
    if (!editor.add(element)) return corrupted();
  }
  if (!editor.has_changed()) return Reply::integer(0);
  if (auto refusal = store_hyperloglog(execution, args[1], *entry, editor))
    return std::move(*refusal);
  return Reply::integer(1);
}

// PFCOUNT key [key …]. Unlike Redis, does not store the estimate, because it is a read.
Reply do_pfcount(const Keyspace& keyspace, Args args) {
  if (args.size() == 2) {
    const auto entry = find_hyperloglog(keyspace, args[1]);
    if (!entry) return entry.error();
    const auto count = *entry == nullptr ? 0 : estimate((*entry)->view());
    return count ? size_reply(*count) : corrupted();
  }
  Registers registers{};
  for (const std::string_view key : args.subspan(1)) {
    const auto entry = find_hyperloglog(keyspace, key);
    if (!entry) return entry.error();
    if (*entry != nullptr && !merge_registers((*entry)->view(), registers)) return corrupted();
  }
  return size_reply(estimate(registers));
}

// PFMERGE destination [source …]. The destination is one of the sources.
Reply do_pfmerge(Execution& execution, Args args) {
  Registers registers{};
  bool any_is_dense = false;
  for (const std::string_view key : args.subspan(1)) {
    const auto entry = find_hyperloglog(execution.keyspace(), key);
    if (!entry) return entry.error();
    if (*entry == nullptr) continue;
    if (!merge_registers((*entry)->view(), registers)) return corrupted();
    any_is_dense = any_is_dense || is_dense((*entry)->view());
  }
  const Entry* old = execution.keyspace().find(args[1]);
  HyperLogLogEditor editor = edit_entry(old);
  if (any_is_dense && !editor.make_dense()) return corrupted();
  count_work(Effort::kRegisters, kRegisterCount);
  for (std::size_t i = 0; i < kRegisterCount; ++i) {
    if (registers[i] > 0 && !editor.raise(i, registers[i])) return corrupted();
  }
  if (auto refusal = store_hyperloglog(execution, args[1], old, editor)) return std::move(*refusal);
  return Reply::ok();
}

constexpr std::uint64_t kRegisterByteWork = 3;
constexpr Work kOnRegisters{
    .on_data = work_of_values,
    .as_part = [](const EstimatedCall&, std::uint64_t bytes) { return kRegisterByteWork * bytes; }};

}  // namespace

// clang-format off
constexpr Command kHyperLogLogCommands[] = {
    {.name = "pfadd", .arity = -2, .flags = kGrows | kFast, .keys = one_key(Use::kInsert),
     .run = do_pfadd, .since = "2.8.9", .syntax = "key [element ...]",
     .summary = "Notes elements in a sketch that counts distinct ones."},
    {.name = "pfcount", .arity = -2, .keys = all_keys(Use::kReadAndCache), .run = do_pfcount,
     .work = kOnRegisters, .since = "2.8.9", .syntax = "key [key ...]",
     .summary = "Estimates how many distinct elements sketches have seen."},
    {.name = "pfmerge", .arity = -2, .flags = kGrows,
     .keys = {1, -1, 1, Use::kReadInsert, Use::kRead}, .run = do_pfmerge, .work = kOnRegisters,
     .since = "2.8.9", .syntax = "destkey [sourcekey ...]",
     .summary = "Adds what several sketches have seen to one of them."},
};
// clang-format on
extern constexpr Rows kHyperLogLogRows{group::kHyperLogLog, feature::kCollections,
                                       kHyperLogLogCommands};

}  // namespace holdfast::kv
