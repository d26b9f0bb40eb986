#include "server/monitoring/key_survey.hpp"

#include <algorithm>
#include <functional>
#include <utility>

#include "frontend/core/local_command.hpp"
#include "frontend/shared/readable_keys.hpp"
#include "kv/store/key_scan.hpp"
#include "kv/store/keyspace.hpp"

namespace holdfast::server {

namespace {

constexpr std::size_t kVisitsMax = 128;  // advance() stops after this many keys or hash slots

}  // namespace

bool may_run(const kv::User& user, std::initializer_list<std::string_view> words) {
  const kv::Args args(words.begin(), words.size());
  return user.has_all_rights() || !user.check(*frontend::resolve(args).spec(), args);
}

KeySurvey::KeySurvey(const kv::StateMachine& machine, kv::User user, Instant now)
    : user_(std::move(user)), began_(now) {
  for (const kv::DatabaseCounts& counts : machine.databases()) {
    if (counts.number == 0 || may_run(user_, {"select", std::to_string(counts.number)})) {
      databases_.push_back(counts.number);
      keys_expected_ += counts.keys;
    } else {
      is_restricted_ = true;
    }
  }
}

bool KeySurvey::is_done() const {
  return (databases_.empty() || cursor_.slot == kv::kSlotCount) && !streams_.has_work();
}

void KeySurvey::advance(const kv::StateMachine& machine) {
  if (streams_.has_work()) {
    streams_.advance(machine, kVisitsMax);
  } else {
    visit_keys(machine);
  }
  if (!is_done() || prefixes_.is_exact()) return;
  estimate_ = prefixes_.report();
  prefixes_.begin_recount();
  cursor_ = {};
}

void KeySurvey::visit_keys(const kv::StateMachine& machine) {
  std::vector<kv::PositionedKey> keys;
  for (std::size_t visits = 0; visits < kVisitsMax && cursor_.slot < kv::kSlotCount; ++visits) {
    const std::uint32_t database = databases_[cursor_.database];
    const kv::Keyspace& keyspace = machine.keyspace(database);
    if (keyspace.size_of_slot(cursor_.slot) > 0 && !keyspace.is_hidden(cursor_.slot)) {
      keys.clear();
      const auto step = kv::add_keys(keyspace, cursor_.slot, cursor_.position, kVisitsMax, keys);
      for (const kv::PositionedKey& key : keys) visit(database, *keyspace.find(key.key));
      if (!estimate_) keys_visited_ += step.count;
      visits += step.count;
      cursor_.position = step.next.value_or(0);
      if (cursor_.position != 0) continue;
    }
    cursor_.position = 0;
    cursor_.database = (cursor_.database + 1) % databases_.size();
    if (cursor_.database == 0) ++cursor_.slot;
  }
}

void KeySurvey::visit(std::uint32_t database, const kv::Entry& entry) {
  const std::string_view key = entry.key();
  // MEMORY USAGE is also allowed for a key that the user may only write.
  if (!frontend::ReadableKeys(user_).has(key) || !may_run(user_, {"memory", "usage", key})) {
    is_restricted_ = true;
    return;
  }
  prefixes_.add(database, key, KeyReport::bytes_of(entry));
  if (!estimate_) rank(database, entry);
}

void KeySurvey::rank(std::uint32_t database, const kv::Entry& entry) {
  const std::string_view key = entry.key();
  const std::uint64_t bytes = KeyReport::bytes_of(entry);
  if (largest_.admits(bytes)) largest_.add(bytes, {database, std::string(key)});
  if (entry.type() == kv::Type::kList) {
    if (lists_.admits(entry.count()) && may_run(user_, {"llen", key}))
      lists_.add(entry.count(), {database, std::string(key)});
  } else if (entry.type() == kv::Type::kStream && may_run(user_, {"xlen", key})) {
    streams_.add(database, entry, may_run(user_, {"xinfo", "groups", key}));
  }
}

KeyReport KeySurvey::report(const kv::StateMachine& machine, Instant now) const {
  // Keep the share below 1 until the survey is done, even if keys were added since it began.
  const double share = static_cast<double>(keys_visited_) /
                       static_cast<double>(std::max(keys_expected_, keys_visited_) + 1);
  return {.share = is_done() ? 1 : share,
          .age = now - began_,
          .is_restricted = is_restricted_,
          .prefixes = estimate_ && !is_done() ? *estimate_ : prefixes_.report(),
          .largest = look_up(machine, largest_, false),
          .lists = look_up(machine, lists_, true),
          .streams = streams_.report(machine)};
}

// Looks up the current size or length of each ranked key, and skips keys that are gone.
std::vector<KeyReport::Key> KeySurvey::look_up(const kv::StateMachine& machine,
                                               const KeyRanking& ranking, bool is_of_lists) {
  std::vector<KeyReport::Key> keys;
  for (const auto& [measure, name] : ranking.places()) {
    const kv::Entry* entry = machine.keyspace(name.database).find(name.key);
    if (entry == nullptr || (is_of_lists && entry->type() != kv::Type::kList)) continue;
    keys.push_back(KeyReport::Key::of(name.database, *entry));
    if (is_of_lists) keys.back().length = entry->count();
  }
  std::ranges::stable_sort(keys, std::greater(), [](const KeyReport::Key& key) {
    return key.length.value_or(key.bytes);
  });
  return keys;
}

}  // namespace holdfast::server
