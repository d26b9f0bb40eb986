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
constexpr std::size_t kPrefixBytesMax = 100;
constexpr std::size_t kTalliesMax = 512;
constexpr std::size_t kPartTalliesMax = 32;  // maximum sub-prefixes ("a:b:") per prefix ("a:")
constexpr std::size_t kGroupsExaminedMax = 100;
constexpr std::size_t kRowsMax = 10;
constexpr std::size_t kSubrowsMax = 5;
constexpr std::size_t kShownNameBytesMax = 200;

// Returns the key up to and including the first colon at or after `from`, or "" if there is none.
std::string_view prefix_of(std::string_view key, std::size_t from) {
  const std::size_t colon = key.substr(0, kPrefixBytesMax).find(':', from);
  return key.substr(0, colon == std::string_view::npos ? 0 : colon + 1);
}

std::string shown_name(std::string_view name) {
  return std::string(name.substr(0, kShownNameBytesMax)) +
         (name.size() > kShownNameBytesMax ? "…" : "");
}

std::uint64_t bytes_with_name(const kv::Entry& entry) {
  return entry.key().size() + entry.value_bytes();
}

// Sorts the rows, the highest measure first, and keeps at most `count`.
template <class Row, class Measure>
void keep_highest(std::vector<Row>& rows, std::size_t count, const Measure& measure) {
  std::ranges::stable_sort(rows, std::greater(), measure);
  if (rows.size() > count)
    rows.erase(rows.begin() + static_cast<std::ptrdiff_t>(count), rows.end());
}

// Returns null for another type, and for a cold value that is damaged.
const collection::Stream* readable_stream(const kv::Entry& entry) {
  if (entry.type() != kv::Type::kStream || !entry.is_readable()) return nullptr;
  return kv::find_in<collection::Stream>(entry.content());
}

std::vector<KeyReport::Group> lagging_groups(const collection::Stream& stream) {
  std::vector<KeyReport::Group> groups;
  for (const auto& [name, group] : stream.groups) {
    if (groups.size() == kGroupsExaminedMax) break;
    const std::uint64_t delivered = stream.count_below(group.last_delivered) +
                                    (stream.find_entry(group.last_delivered) ? 1 : 0);
    groups.push_back(
        {shown_name(name), stream.count() - delivered, group.pending(), group.consumers()});
  }
  keep_highest(groups, kSubrowsMax, &KeyReport::Group::lag);
  return groups;
}

}  // namespace

bool may_run(const kv::User& user, std::initializer_list<std::string_view> words) {
  const kv::Args args(words.begin(), words.size());
  return user.has_all_rights() || !user.check(*frontend::resolve(args).spec(), args);
}

bool KeySurvey::Ranking::admits(std::uint64_t measure) const {
  return places.size() < kRowsMax || measure > places.back().measure;
}

void KeySurvey::Ranking::add(std::uint64_t measure, std::uint32_t database, std::string_view key) {
  places.insert(std::ranges::upper_bound(places, measure, std::greater(), &Place::measure),
                {measure, database, std::string(key)});
  if (places.size() > kRowsMax) places.pop_back();
}

KeySurvey::KeySurvey(const kv::StateMachine& machine, kv::User user, Instant now)
    : user_(std::move(user)), began_(now) {
  for (const kv::DatabaseCounts& counts : machine.databases()) {
    if (counts.number == 0 || may_run(user_, {"select", std::to_string(counts.number)})) {
      databases_.push_back({counts.number});
      keys_expected_ += counts.keys;
    } else {
      is_restricted_ = true;
    }
  }
}

bool KeySurvey::is_done() const {
  return databases_.empty() || cursor_.slot == kv::kSlotCount;
}

void KeySurvey::advance(const kv::StateMachine& machine) {
  std::vector<kv::PositionedKey> keys;
  for (std::size_t visits = 0; visits < kVisitsMax && !is_done(); ++visits) {
    Database& database = databases_[cursor_.database];
    const kv::Keyspace& keyspace = machine.keyspace(database.number);
    if (keyspace.size_of_slot(cursor_.slot) > 0 && !keyspace.is_hidden(cursor_.slot)) {
      keys.clear();
      const auto step = kv::add_keys(keyspace, cursor_.slot, cursor_.position, kVisitsMax, keys);
      for (const kv::PositionedKey& key : keys) visit(database, *keyspace.find(key.key));
      keys_visited_ += step.count;
      visits += step.count;
      cursor_.position = step.next.value_or(0);
      if (cursor_.position != 0) continue;
    }
    cursor_.position = 0;
    cursor_.database = (cursor_.database + 1) % databases_.size();
    if (cursor_.database == 0) ++cursor_.slot;
  }
}

void KeySurvey::visit(Database& database, const kv::Entry& entry) {
  const std::string_view key = entry.key();
  // MEMORY USAGE is also allowed for a key that the user may only write.
  if (!frontend::ReadableKeys(user_).has(key) || !may_run(user_, {"memory", "usage", key})) {
    is_restricted_ = true;
    return;
  }
  const std::uint64_t bytes = bytes_with_name(entry);
  count_prefix(database, key, {1, bytes});
  if (largest_.admits(bytes)) largest_.add(bytes, database.number, key);
  const bool is_list = entry.type() == kv::Type::kList;
  if (!is_list && entry.type() != kv::Type::kStream) return;
  Ranking& longest = is_list ? lists_ : streams_;
  const std::uint64_t length = entry.count();
  if (longest.admits(length) && may_run(user_, {is_list ? "llen" : "xlen", key})) {
    longest.add(length, database.number, key);
  }
}

// Adds a key to the tally of its prefix. Only the first kTalliesMax distinct prefixes get a tally.
// No tally is ever evicted, so each is exact. A frequent prefix is very likely to get a tally,
// because the keys come in random order.
void KeySurvey::count_prefix(Database& database, std::string_view key, const Amount& amount) {
  const std::string_view prefix = prefix_of(key, 0);
  auto found = database.prefixes.find(prefix);
  if (found == database.prefixes.end()) {
    if (prefix_count_ == kTalliesMax) return untallied_.add(amount);
    ++prefix_count_;
    found = database.prefixes.try_emplace(std::string(prefix)).first;
  }
  Tally& tally = found->second;
  tally.amount.add(amount);
  const std::string_view longer = prefix_of(key, prefix.size());
  if (longer.empty()) return;
  if (const auto part = tally.parts.find(longer); part != tally.parts.end()) {
    part->second.add(amount);
  } else if (tally.parts.size() < kPartTalliesMax) {
    tally.parts.emplace(longer, amount);
  }
}

KeyReport KeySurvey::report(const kv::StateMachine& machine, Instant now) const {
  // Keep the share below 1 until the survey is done, even if keys were added since it began.
  const double share = static_cast<double>(keys_visited_) /
                       static_cast<double>(std::max(keys_expected_, keys_visited_) + 1);
  KeyReport report{.share = is_done() ? 1 : share,
                   .age = now - began_,
                   .is_restricted = is_restricted_,
                   .largest = look_up(machine, largest_, ""),
                   .lists = look_up(machine, lists_, kv::name_of(kv::Type::kList)),
                   .streams = look_up(machine, streams_, kv::name_of(kv::Type::kStream))};
  report_prefixes(report);
  return report;
}

void KeySurvey::report_prefixes(KeyReport& report) const {
  struct Row {
    std::uint32_t database;
    std::string_view text;
    const Tally* tally;
  };
  std::vector<Row> rows;
  for (const Database& database : databases_) {
    for (const auto& [text, tally] : database.prefixes) {
      rows.push_back({database.number, text, &tally});
    }
  }
  keep_highest(rows, kTalliesMax, [](const Row& row) { return row.tally->amount.bytes; });
  report.others = untallied_;
  for (const auto& [database, text, tally] : rows) {
    if (report.prefixes.size() == kRowsMax) {
      report.others.add(tally->amount);
      continue;
    }
    KeyReport::Prefix prefix{database, std::string(text), tally->amount};
    for (const auto& [longer, amount] : tally->parts) {
      // Skip sub-prefixes below 5% of their parent, which are probably ids such as "user:17:".
      if (amount.bytes * 20 < tally->amount.bytes || amount.keys == 1) continue;
      prefix.parts.push_back({database, longer, amount});
    }
    keep_highest(prefix.parts, kSubrowsMax,
                 [](const KeyReport::Prefix& part) { return part.amount.bytes; });
    report.prefixes.push_back(std::move(prefix));
  }
}

// Looks up the current size of each ranked key, and skips keys that are gone. `type` is "list" or
// "stream" for a ranking by length, and empty for the ranking by bytes.
std::vector<KeyReport::Key> KeySurvey::look_up(const kv::StateMachine& machine,
                                               const Ranking& ranking,
                                               std::string_view type) const {
  std::vector<KeyReport::Key> keys;
  for (const Ranking::Place& place : ranking.places) {
    const kv::Entry* entry = machine.keyspace(place.database).find(place.key);
    if (entry == nullptr) continue;
    KeyReport::Key key{place.database, shown_name(place.key), kv::name_of(entry->type()),
                       bytes_with_name(*entry)};
    if (!type.empty()) {
      if (key.type != type) continue;
      key.length = entry->count();
      const auto* stream = readable_stream(*entry);
      if (stream != nullptr && may_run(user_, {"xinfo", "groups", place.key})) {
        key.group_count = stream->groups.size();
        key.groups = lagging_groups(*stream);
      }
    }
    keys.push_back(std::move(key));
  }
  keep_highest(keys, kRowsMax,
               [](const KeyReport::Key& key) { return key.length.value_or(key.bytes); });
  return keys;
}

}  // namespace holdfast::server
