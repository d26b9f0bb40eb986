#include "base/checksum.hpp"
#include "kv/machine/state.hpp"
#include "kv/machine/state_machine.hpp"
#include "kv/store/key_scan.hpp"

// How replicas notice that their states differ; see State::history.

namespace holdfast::kv {
namespace {

// A checkpoint reads this much of the keyspace, which takes about half a millisecond. The limit is
// a number of bytes and not a time, so that all replicas read the same keys.
constexpr std::size_t kReadMax = 1 << 20;
constexpr std::size_t kReadPerKey = 256;  // finding a key takes as long as reading this many bytes
constexpr std::size_t kKeysAtOnce = 100;

}  // namespace

void State::record(std::string_view payload) {
  if (history == 0) return;
  history = checksum(payload, history);
  if (is_checkpoint()) history = digest_with(digest_of_next_keys());
}

std::optional<std::uint64_t> StateMachine::history() const {
  if (state_->pause || state_->history == 0) return std::nullopt;
  return state_->history;
}

std::uint64_t State::digest_with(std::uint64_t keys) const {
  std::string bytes;
  Writer out(bytes);
  out.put(applied_index);
  out.put(rules);
  out.put(history);
  out.put(cluster_time_ms);
  out.put(session_time_ms);
  out.put(keys);
  out.put(sessions.digest());
  if (has(rules, feature::kMessages)) out.put(notifier.setting.bits());
  if (has(rules, feature::kScripts)) {
    out.put(scripts.digest());
    out.put(libraries.digest());
  }
  if (has(rules, feature::kUsers)) out.put(checksum(users.encoded()));
  if (has(rules, feature::kLimitSettings)) {
    for (const LimitSetting& setting : limit_settings()) out.put(request_limits.*setting.field);
  }
  if (has(rules, feature::kSubscriberCounts)) {
    for (const auto& [id, digest] : subscribers.digests()) out.put(digest + id.value());
  }
  if (has(rules, feature::kImport)) put_import_state(import, rules, out);
  if (has(rules, feature::kFeeds)) bytes += feeds.encoded();
  const CacheSettings& caches = databases.cache_settings();
  if (has(rules, feature::kCaches) && !caches.is_default()) {
    out.put_bytes(caches.caches());
    out.put_bytes(caches.policy());
  }
  if (has(rules, feature::kRenumbering)) {
    out.put(renumbered_cluster);
    out.put(databases.revision_floor());
  }
  bytes += declarations.encoded();  // empty until feature::kDeclaredSettings is in force
  bytes += shards.encoded();
  bytes += databases.tiering().encoded();
  bytes += encoded_pops();
  if (const std::uint64_t offset_ms = databases[0].clock_offset_ms()) out.put(offset_ms);
  if (!databases.indexes().empty()) out.put(databases.indexes().digest());
  if (has(rules, feature::kWatchOfMissingKeys)) out.put(databases.digest_of_removed_keys());
  if (has(rules, feature::kRunawayScripts)) {
    out.put(request_limits.switches());
    out.put_bytes(script_guard.encoded(rules));
  }
  for (const auto& [id, source] : sources) {
    out.put(id);
    out.put(source.epoch);
    out.put(source.next_seq);
  }
  return checksum(bytes);
}

// Each checkpoint continues where the one before it has stopped, so after some time all keys have
// been read. A small database is read completely each time.
std::uint64_t State::digest_of_next_keys() {
  // A revision changes with every change of its keyspace. That of an unused database is zero.
  std::uint64_t sum = 0;
  for (std::uint32_t number = 0; number < databases.count(); ++number) {
    const std::uint64_t revision = databases[number].revision();
    if (revision != 0) sum += checksum({}, revision * kDatabasesMax + number);
  }
  std::size_t read = 0;
  std::vector<PositionedKey> keys;
  for (std::size_t slots = 0; slots < kSlotCount && read < kReadMax;) {
    const Keyspace& keyspace = databases[next_keys.database];
    while (keyspace.size_of_slot(next_keys.slot) == 0 &&
           std::max<std::size_t>(slots, next_keys.slot) + 1 < kSlotCount) {
      next_keys.position = 0;
      ++next_keys.slot;
      ++slots;
    }
    ScanStep step{};
    keys.clear();
    if (keyspace.size_of_slot(next_keys.slot) > 0) {
      step = add_keys(keyspace, next_keys.slot, next_keys.position, kKeysAtOnce, keys);
    }
    read += step.count * kReadPerKey;
    for (const PositionedKey& key : keys) {
      sum = checksum(key.key, sum + next_keys.database);
      const Entry* entry = keyspace.find(key.key);
      if (entry == nullptr) continue;  // the bytes of this key are damaged
      sum += digest_of(*entry, rules);
      // A collection keeps its digest up to date, so it is not read.
      if (entry->type() == Type::kString) read += entry->value_weight();
    }
    next_keys.position = step.next.value_or(0);
    if (step.next) continue;
    next_keys.slot = static_cast<std::uint16_t>((next_keys.slot + 1) % kSlotCount);
    ++slots;
    if (next_keys.slot == 0) next_keys.database = database_after(next_keys.database);
  }
  return sum;
}

// Returns the next database that has keys. After the last one comes database 0, even if it is
// empty.
std::uint32_t State::database_after(std::uint32_t number) const {
  while (++number < databases.count()) {
    if (databases[number].size() > 0) return number;
  }
  return 0;
}

}  // namespace holdfast::kv
