#include "tools/import/deadlines.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "base/codec.hpp"
#include "base/integer.hpp"
#include "kv/core/import_state.hpp"
#include "kv/rdb/dump.hpp"
#include "kv/rdb/rdb_value.hpp"
#include "kv/request/command_table.hpp"
#include "tools/import/export_form.hpp"

namespace holdfast::tools::importing {
namespace {

using kv::same_word;

struct TimeForm {
  std::string_view name;
  std::uint64_t unit_ms;
  bool is_relative;
};
// The commands whose argument after the key is an expiry. Their variants for hash fields, such as
// HEXPIRE, have the same names with the prefix "h".
constexpr std::array<TimeForm, 7> kTimeCommands{{{"pexpireat", 1, false},
                                                 {"expireat", 1000, false},
                                                 {"pexpire", 1, true},
                                                 {"expire", 1000, true},
                                                 {"psetex", 1, true},
                                                 {"setex", 1000, true},
                                                 {"restore", 1, true}}};
constexpr std::array<TimeForm, 4> kTimeOptions{
    {{"pxat", 1, false}, {"exat", 1000, false}, {"px", 1, true}, {"ex", 1000, true}}};

std::optional<DeadlineArgument> deadline_at(Args args, std::size_t at, const TimeForm& form,
                                            bool is_of_fields) {
  const std::int64_t number = parse_integer(args[at]).value_or(0);
  if (number <= 0) return std::nullopt;
  return DeadlineArgument{at, static_cast<std::uint64_t>(number), form.unit_ms, form.is_relative,
                          is_of_fields};
}

// Finds an expiry option such as EX or PXAT, starting at `args[at]`. For a command on hash fields,
// `field_words` is the number of words per field in its FIELDS list; otherwise it is zero.
std::optional<DeadlineArgument> deadline_in_options(Args args, std::size_t at,
                                                    std::size_t field_words) {
  for (; at + 1 < args.size(); ++at) {
    for (const TimeForm& form : kTimeOptions) {
      if (same_word(args[at], form.name)) return deadline_at(args, at + 1, form, field_words > 0);
    }
    if (same_word(args[at], "fields")) {
      at += 1 + field_words * parse_unsigned<std::uint32_t>(args[at + 1]).value_or(0);
    } else if (same_word(args[at].substr(0, 2), "if")) {
      ++at;  // skip the operand of a condition such as IFEQ
    }
  }
  return std::nullopt;
}

bool has_option(Args options, std::string_view name) {
  return std::ranges::any_of(options, [&](auto word) { return same_word(word, name); });
}

// Returns the expiry time `ms` shifted into the far future, so that it can't pass during the
// import. Returns nullopt if `ms` is already so far away that it can stay as it is.
std::optional<std::uint64_t> shifted(std::uint64_t ms, const kv::DeadlineShift& shift) {
  if (ms < shift.range_ms) return ms + shift.added_ms;
  // `ms` is at least centuries away, so it needs no shift. But if it falls into the range of
  // shifted times, IMPORT RELEASE would wrongly shift it back. So move it just past that range.
  return shift.is_held(ms) ? std::optional(shift.added_ms + shift.range_ms) : std::nullopt;
}

}  // namespace

std::optional<DeadlineArgument> find_deadline(const kv::Call& call) {
  const std::string_view name = call.row->name;
  const Args args = call.args;
  if (name == "set") return deadline_in_options(args, 3, 0);
  if (name == "getex") return deadline_in_options(args, 2, 0);
  if (name == "hgetex") return deadline_in_options(args, 2, 1);
  if (name == "hsetex") return deadline_in_options(args, 2, 2);
  if (name == "msetex") {
    const std::size_t pairs = parse_unsigned<std::uint32_t>(args[1]).value_or(0);
    return deadline_in_options(args, 2 + 2 * pairs, 0);
  }
  const bool is_of_fields = name.starts_with('h');
  for (TimeForm form : kTimeCommands) {
    if (name.substr(is_of_fields ? 1 : 0) != form.name) continue;
    if (name == "restore") form.is_relative = !has_option(args.subspan(4), "absttl");
    return deadline_at(args, 2, form, is_of_fields);
  }
  return std::nullopt;
}

void HeldDeadlines::add(const Place& place, Args args) {
  const kv::Call call = is_on ? kv::parse_call(args) : kv::Call();
  if (!call.is_valid() || call.once || !call.row->is_write()) {
    next_.add(place, args);
    if (args.size() == 2 && same_word(args[0], "select"))
      database_ = database_named(args[1]).value_or(0);
    return;
  }
  words_.assign(args.begin(), args.end());
  replaced_.clear();
  const std::string_view name = call.row->name;
  if (const auto deadline = find_deadline(call);
      deadline && (holds_relative || !deadline->is_relative)) {
    const Args options = args.subspan(deadline->at + 1);
    if (is_typed && name.contains("expire") &&
        (has_option(options, "gt") || has_option(options, "lt"))) {
      if (has_held_) next_.add_words(place.uncounted(), {"IMPORT", "RELEASE", args[1]});
    } else {
      hold(*deadline);
    }
  }
  if (name == "restore") hold_in_payload(3, std::nullopt);
  if (name == "import|append") hold_in_payload(4, parse_unsigned<unsigned>(args[2]).value_or(0));
  if (restores_keys(name)) {
    hold_restored_keys();
  } else if (!replaced_.empty()) {
    kv::for_each_key(call.row->keys, args, [&](std::size_t at) { note(args[at], database_); });
  }
  if (has_held_) note_copies(call);
  next_.add(place, words_);
}

void HeldDeadlines::hold(const DeadlineArgument& deadline) {
  const kv::DeadlineShift& shift = deadline.is_of_fields ? kv::kFieldShift : kv::kKeyShift;
  if (deadline.number > INT64_MAX / deadline.unit_ms) return;
  const std::uint64_t from_ms = deadline.is_relative ? environment_.unix_ms() : 0;
  const std::uint64_t ms = deadline.number * deadline.unit_ms + from_ms;
  if (!can_hold_) {
    if (!deadline.is_relative && ms <= environment_.unix_ms()) ++unheld_;
  } else if (const auto later = shifted(ms, shift)) {
    const std::uint64_t number = (*later - from_ms + deadline.unit_ms - 1) / deadline.unit_ms;
    replace(deadline.at, std::to_string(number));
  }
}

// Shifts the expiries of the hash fields within the serialized value `words_[at]`. `version` is the
// value's RDB version. It is nullopt for a DUMP payload, which has the version in its footer.
void HeldDeadlines::hold_in_payload(std::size_t at, std::optional<unsigned> version) {
  constexpr std::size_t kBytesMax = 1 << 30;
  const std::string_view payload = words_[at];
  if (!can_hold_ || payload.empty()) return;
  if (!kv::rdb::has_field_expiries(static_cast<unsigned char>(payload[0]))) return;
  const auto entry = version ? kv::load_rdb_value({}, payload, *version, kBytesMax)
                             : kv::load_dump({}, payload, kBytesMax);
  if (!entry) return;  // the target will reject the malformed payload
  auto& hash = *kv::find_in<collection::Hash>(entry->edit());
  const collection::Hash old = hash.clone();
  old.visit(0, old.count(), [&](const collection::Hash::Field& field) {
    if (field.expires_ms == 0) return;
    hash.set_expiry(field.name,
                    shifted(field.expires_ms, kv::kFieldShift).value_or(field.expires_ms));
  });
  std::string value;
  kv::put_rdb_collection((*entry)->content(), value);
  replace(at, version ? std::move(value) : kv::with_footer(std::move(value)));
}

void HeldDeadlines::hold_restored_keys() {
  const unsigned version = parse_unsigned<unsigned>(words_[2]).value_or(0);
  for (std::size_t at = 3; at + 2 < words_.size(); at += 3) {
    const std::size_t replaced_before = replaced_.size();
    if (const auto deadline = deadline_at(words_, at + 1, kTimeCommands[0], false)) hold(*deadline);
    hold_in_payload(at + 2, version);
    if (replaced_.size() > replaced_before) note(words_[at], database_);
  }
}

// Records the destination keys of RENAME, COPY, MOVE and scripts, and tracks SWAPDB. These commands
// can carry a shifted expiry to another key or database, where release() must find it.
void HeldDeadlines::note_copies(const kv::Call& call) {
  const std::string_view name = call.row->name;
  const Args args = call.args;
  if (name == "swapdb") {
    const std::uint32_t first = database_named(args[1]).value_or(0);
    const std::uint32_t second = database_named(args[2]).value_or(0);
    keyspace_of(std::max(first, second));
    std::swap(keyspaces_[first], keyspaces_[second]);
  } else if (name == "move") {
    note(args[1], database_named(args[2]).value_or(0));
  } else if (call.has(kv::flag::kMovesValue | kv::flag::kRunsScript)) {
    std::uint32_t database = database_;
    for (std::size_t at = 3; name == "copy" && at + 1 < args.size(); ++at) {
      if (same_word(args[at], "db")) database = database_named(args[at + 1]).value_or(0);
    }
    kv::for_each_key(call.row->keys, args, [&](std::size_t at) { note(args[at], database); });
  }
}

void HeldDeadlines::replace(std::size_t at, std::string text) {
  words_[at] = replaced_.emplace_back(std::move(text));
}

std::uint32_t& HeldDeadlines::keyspace_of(std::uint32_t database) {
  while (keyspaces_.size() <= database) {
    keyspaces_.push_back(static_cast<std::uint32_t>(keyspaces_.size()));
  }
  return keyspaces_[database];
}

void HeldDeadlines::note(std::string_view key, std::uint32_t database) {
  constexpr std::size_t kMemoryBytesMax = 1 << 20;
  has_held_ = true;
  Writer out(notes_);
  out.put(keyspace_of(database));
  out.put_bytes(key);
  if (notes_.size() < kMemoryBytesMax) return;
  if (!older_notes_) older_notes_ = File::temporary(environment_);
  older_notes_->append(notes_);
  notes_.clear();
}

void HeldDeadlines::release() {
  constexpr std::size_t kKeysAtOnce = 200;
  constexpr std::size_t kHeadBytes = 8;
  std::vector<std::string> words{"IMPORT", "RELEASE"};
  std::optional<std::uint32_t> selected;
  const auto send = [&] {
    if (words.size() > 2) next_.add({}, std::vector<std::string_view>(words.begin(), words.end()));
    words.resize(2);
  };
  const auto release_all = [&](Input& notes) {
    while (notes.peek(kHeadBytes).size() >= kHeadBytes) {
      Reader head(notes.peek());
      const auto found = std::ranges::find(keyspaces_, head.u32());
      const auto database = static_cast<std::uint32_t>(found - keyspaces_.begin());
      const std::size_t size = kHeadBytes + head.u32();
      if (notes.peek(size).size() < size) return;  // a full disk has truncated this record
      if (database != selected || words.size() > kKeysAtOnce) send();
      if (database != std::exchange(selected, database))
        next_.add_words({}, {"SELECT", std::to_string(database)});
      words.emplace_back(notes.peek().substr(kHeadBytes, size - kHeadBytes));
      notes.skip(size);
    }
  };
  if (older_notes_) {
    FileSource source(*older_notes_);
    Input older(source);
    release_all(older);
  }
  Input latest(notes_);
  release_all(latest);
  send();
}

}  // namespace holdfast::tools::importing
