// The commands with which `holdfast import` writes values. A value is in the RDB format, as in the
// payload of RESTORE, but without the version and the checksum at its end.

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "base/integer.hpp"
#include "kv/commands/rows.hpp"
#include "kv/commands/stream/stream_arguments.hpp"
#include "kv/commands/stream/stream_groups.hpp"
#include "kv/rdb/dump.hpp"
#include "kv/store/live_hash.hpp"
#include "kv/store/shifted_times.hpp"

namespace holdfast::kv {
namespace {

using collection::ConsumerGroup;
using collection::Direction;
using collection::Hash;
using collection::Stream;
using collection::StreamId;

Reply unloadable(const Execution& execution, std::string_view key, DumpError error) {
  constexpr std::size_t kShownMax = 128;
  const Reply cause =
      error == DumpError::kSize ? too_long(execution) : Reply::error("ERR Bad data format");
  return Reply::error(std::get<Reply::Error>(cause.value).text + " in the key '" +
                      printable(key, kShownMax) + "'");
}

// Stores one value; `words` are its key, its expiry and its RDB bytes. An empty collection is
// skipped, as in Redis. Returns an error reply, or nullopt on success.
std::optional<Reply> restore_value(Execution& execution, unsigned version, Args words) {
  Keyspace& keyspace = execution.keyspace();
  const std::string_view key = words[0];
  const auto unix_ms = parse_integer(words[1]);
  if (!unix_ms || *unix_ms < 0) return not_an_integer();
  const std::uint64_t expires_ms = keyspace.from_unix()(static_cast<std::uint64_t>(*unix_ms));
  if (expires_ms != 0 && expires_ms <= keyspace.expired_until_ms()) {
    delete_key(keyspace, key);
    return std::nullopt;
  }
  auto entry = load_rdb_value(key, words[2], version, execution.value_bytes_max, execution.rules);
  if (!entry && entry.error() == DumpError::kEmpty) return std::nullopt;
  if (!entry) return unloadable(execution, key, entry.error());
  entry->set_expiry(expires_ms);
  shift_inner_times(*entry, keyspace.from_unix());
  keyspace.put(std::move(*entry));
  keyspace.report(EventClass::kGeneric, "restore", key);
  return std::nullopt;
}

// IMPORT RESTORE version key unix-milliseconds value [key unix-milliseconds value …]. If a value
// can't be loaded, the others are still stored, and the reply is the first error.
Reply do_import_restore(Execution& execution, Args args) {
  const auto version = parse_unsigned<unsigned>(args[2]);
  if (!version || args.size() % 3 != 0) return syntax_error();
  std::optional<Reply> first_error;
  std::size_t errors = 0;
  for (std::size_t at = 3; at < args.size(); at += 3) {
    auto error = restore_value(execution, *version, args.subspan(at, 3));
    if (error && errors++ == 0) first_error = std::move(error);
  }
  if (!first_error) return Reply::ok();
  if (errors > 1) {
    std::get<Reply::Error>(first_error->value).text +=
        ", and " + std::to_string(errors - 1) + " keys near it have failed too";
  }
  return std::move(*first_error);
}

// IMPORT INSERT has the arguments of IMPORT RESTORE. It stores only the keys that don't exist, and
// replies with the names of the others.
Reply do_import_insert(Execution& execution, Args args) {
  if (args.size() % 3 != 0) return syntax_error();
  std::vector<std::string_view> missing{args[0], args[1], args[2]};
  Reply::Array existing;
  for (std::size_t at = 3; at < args.size(); at += 3) {
    if (execution.keyspace().find(args[at]) != nullptr) {
      existing.push_back(Reply::bulk_of(args[at]));
    } else {
      missing.insert(missing.end(), {args[at], args[at + 1], args[at + 2]});
    }
  }
  Reply reply = do_import_restore(execution, missing);
  return reply.is_error() ? std::move(reply) : Reply::array(std::move(existing));
}

// Each overload appends `part` of a large value to `whole`. It returns false, and changes nothing,
// if `part` is not a valid continuation.
bool add_value_part(const collection::List& part, collection::List& whole) {
  part.visit(0, part.count(), Direction::kForward,
             [&](std::string_view element) { whole.push_back(element); });
  return true;
}

bool add_value_part(const collection::Set& part, collection::Set& whole) {
  part.visit(0, part.count(), [&](std::string_view member) { whole.add(member); });
  return true;
}

bool add_value_part(const collection::SortedSet& part, collection::SortedSet& whole) {
  part.visit(0, part.count(), Direction::kForward,
             [&](const collection::SortedSet::Member& member) {
               whole.set(member.name.view(), member.score);
             });
  return true;
}

bool add_value_part(const Hash& part, Hash& whole) {
  part.visit(0, part.count(), [&](const Hash::Field& field) {
    whole.set(field.name, field.value.view(), field.expires_ms);
  });
  return true;
}

// A large stream arrives in two kinds of parts: first those with its entries, and then those with
// only its counters and consumer groups.
bool add_value_part(const Stream& part, Stream& whole) {
  if (part.count() > 0) {
    if (part.at(0).id <= whole.last_id) return false;
    std::vector<std::string> fields;
    part.visit(0, part.count(), Direction::kForward, [&](const Stream::Entry& entry) {
      fields.clear();
      entry.fields.visit([&](std::string_view name, std::string_view value) {
        fields.emplace_back(name);
        fields.emplace_back(value);
      });
      whole.append(entry.id, std::vector<std::string_view>(fields.begin(), fields.end()));
    });
    return true;
  }
  if (part.last_id < whole.last_id) return false;
  whole.last_id = part.last_id;
  whole.max_deleted_id = part.max_deleted_id;
  whole.entries_added = part.entries_added;
  for (const auto& [name, added] : part.groups) {
    ConsumerGroup& group = whole.groups[name];
    group.last_delivered = added.last_delivered;
    group.entries_read = added.entries_read;
    added.visit_consumers(0, added.consumers(),
                          [&](const ConsumerGroup::Consumer& one) { group.set_consumer(one); });
    added.visit_pending(0, added.pending(),
                        [&](const ConsumerGroup::Pending& one) { group.set_pending(one); });
  }
  return true;
}

// JSON documents and Bloom filters can't be split into smaller values, so they can't be appended
// to.
template <class T>
requires(is_structure(kTypeOf<T>)) bool add_value_part(const T& /*part*/, T& /*whole*/) {
  return false;
}

// IMPORT APPEND version key value. Adds a part of a large value to the key.
Reply do_import_append(Execution& execution, Args args) {
  Keyspace& keyspace = execution.keyspace();
  const std::string_view key = args[3];
  const auto version = parse_unsigned<unsigned>(args[2]);
  if (!version) return syntax_error();
  auto part = load_rdb_value(key, args[4], *version, execution.value_bytes_max, execution.rules);
  if (!part && part.error() == DumpError::kEmpty) return Reply::ok();
  if (!part) return unloadable(execution, key, part.error());
  shift_inner_times(*part, keyspace.from_unix());
  const Entry* whole = keyspace.find(key);
  if (whole != nullptr && whole->type() != (*part)->type()) return wrong_type();
  bool fits = true;
  if (whole == nullptr) {
    keyspace.put(std::move(*part));
  } else if (whole->type() != Type::kString) {
    with_collection((*part)->content(), [&]<class T>(const T& added) {
      edit_typed<T>(keyspace, key, [&](T& value) { return fits = add_value_part(added, value); });
    });
  } else if (whole->value_weight() + (*part)->view().size() > execution.value_bytes_max) {
    return unloadable(execution, key, DumpError::kSize);
  } else {
    keyspace.append(key, (*part)->view());
  }
  if (!fits) return unloadable(execution, key, DumpError::kBody);
  keyspace.report(EventClass::kGeneric, "restore", key);
  return Reply::ok();
}

std::uint64_t count_held_fields(const Hash& hash) {
  return hash.expired(kFieldShift.added_ms + kFieldShift.range_ms - 1) -
         hash.expired(kFieldShift.added_ms - 1);
}

void release_fields(Execution& execution, std::string_view key, const Hash& hash) {
  std::vector<std::pair<std::string, std::uint64_t>> held;
  hash.visit(0, hash.count(), [&](const Hash::Field& field) {
    if (!kFieldShift.is_held(field.expires_ms)) return;
    held.emplace_back(field.name,
                      std::max<std::uint64_t>(field.expires_ms - kFieldShift.added_ms, 1));
  });
  execution.note_work(kInsertWork * hash.count());
  const std::uint64_t expired_until_ms = execution.keyspace().expired_until_ms();
  edit_hash(execution.keyspace(), key, [&](Hash& changed) {
    for (const auto& [name, ms] : held) {
      ms <= expired_until_ms ? changed.erase(name) : changed.set_expiry(name, ms);
    }
    return true;
  });
}

// IMPORT RELEASE key [key …]. Gives the keys their real expiry times. The import has stored those
// times shifted far into the future, so that nothing expires meanwhile; see DeadlineShift.
Reply do_import_release(Execution& execution, Args args) {
  Keyspace& keyspace = execution.keyspace();
  for (const std::string_view key : args.subspan(2)) {
    const Entry* entry = keyspace.find(key);
    if (entry == nullptr) continue;
    const std::uint64_t expires_ms = entry->expires_ms();
    const auto* hash = entry->resident<Hash>();  // a cold hash has no fields that expire
    if (hash != nullptr && count_held_fields(*hash) > 0) release_fields(execution, key, *hash);
    if (!kKeyShift.is_held(expires_ms)) continue;
    if (expires_ms - kKeyShift.added_ms <= keyspace.expired_until_ms()) {
      delete_key(keyspace, key);
    } else {
      keyspace.set_expiry(key, expires_ms - kKeyShift.added_ms);
    }
  }
  return Reply::ok();
}

// The arguments of XNACK after the key and the group.
struct Nack {
  enum class Mode : std::uint8_t { kSilent, kFail, kFatal } mode = Mode::kFail;
  std::vector<StreamId> ids;
  std::optional<std::uint64_t> deliveries;
  bool force = false;  // FORCE: also applies to entries that are not pending

  std::uint64_t deliveries_after(std::uint64_t before) const {
    if (deliveries) return *deliveries;
    if (mode == Mode::kFatal) return INT64_MAX;
    return mode == Mode::kSilent && before > 0 ? before - 1 : before;
  }
};

std::expected<Nack, Reply> parse_nack(Args words) {
  Nack nack;
  OptionReader in(words);
  while (in.has_more()) {
    if (in.take("ids", 2)) {
      const auto most = static_cast<std::int64_t>(in.rest().size()) - 1;
      const std::uint64_t count = in.count(kSyntaxError, 1, most);
      nack.ids = in.checked(parse_stream_ids(in.words(count)), invalid_stream_id);
    } else if (in.take("retrycount", 1)) {
      nack.deliveries = in.count(kSyntaxError);
    } else if (!in.set("silent", nack.mode, Nack::Mode::kSilent) &&
               !in.set("fail", nack.mode, Nack::Mode::kFail) &&
               !in.set("fatal", nack.mode, Nack::Mode::kFatal) && !in.set("force", nack.force)) {
      in.fail();
    }
  }
  return in.result(std::move(nack));
}

// IMPORT XNACK key group … takes pending entries away from their consumers, like XNACK of Redis
// 8.8. In Holdfast every pending entry needs a consumer, so the entries go to a consumer with an
// empty name. Their delivery time is set to zero, so that any consumer can claim them at once.
Reply do_import_xnack(Execution& execution, Args args) {
  const auto nack = parse_nack(args.subspan(4));
  if (!nack) return nack.error();
  const auto stream = find_typed<Stream>(execution.keyspace(), args[2]);
  if (!stream) return stream.error();
  if (find_group(*stream, args[3]) == nullptr) return Reply::error("NOGROUP no such key or group");
  std::size_t released = 0;
  edit_typed<Stream>(execution.keyspace(), args[2], [&](Stream& changed) {
    ConsumerGroup& group = changed.groups[args[3]];
    for (const StreamId id : nack->ids) {
      const auto pending = group.find_pending(id);
      if (!pending && !(nack->force && changed.find_entry(id))) continue;
      const std::uint64_t deliveries = nack->deliveries_after(pending ? pending->deliveries : 0);
      if (released++ == 0) group.set_consumer({});
      group.set_pending({.id = id, .consumer = "", .deliveries = deliveries});
    }
    return released > 0;
  });
  return size_reply(released);
}

std::uint64_t work_of_restored_values(const EstimatedCall& call) {
  std::uint64_t work = 0;
  for (std::size_t at = 5; at < call.args.size(); at += 3) {
    work += std::min(unpacked_size(call.args[at]), kWorkMax);
  }
  return work;
}

std::uint64_t work_of_appended_value(const EstimatedCall& call) {
  return std::min(unpacked_size(call.args[4]), kWorkMax);
}

constexpr Categories kLikeRestore = categories({"keyspace", "write", "dangerous"});

}  // namespace

// clang-format off
constexpr Command kImportValueCommands[] = {
    {.name = "import|append", .arity = 5, .flags = kGrows | kNoScript,
     .keys = {3, 3, 1, Use::kInsert}, .run = do_import_append, .work = {work_of_appended_value},
     .needs_cells = needs_no_cells,
     .categories = kLikeRestore, .since = "0.3.0", .syntax = "rdb-version key value",
     .summary = "For `holdfast import`: adds a part of a large value to a key."},
    {.name = "import|insert", .arity = -6, .flags = kGrows | kNoScript,
     .audit = audit::kImportChunk,
     .keys = {3, -1, 3, Use::kOverwrite}, .run = do_import_insert,
     .work = {work_of_restored_values}, .feature = feature::kImportInsert,
     .categories = kLikeRestore, .since = "0.8.0",
     .syntax = "rdb-version key unix-milliseconds value [key unix-milliseconds value ...]",
     .summary = "For `holdfast import`: like IMPORT RESTORE, but skips and names existing keys."},
    {.name = "import|release", .arity = -3, .flags = kNoScript | kFrees | kNoValues,
     .keys = {2, -1, 1, Use::kUpdate}, .run = do_import_release, .categories = kLikeRestore,
     .since = "0.3.0", .syntax = "key [key ...]",
     .summary = "For `holdfast import`: lets the expiries take effect that it has held back."},
    {.name = "import|restore", .arity = -6, .flags = kGrows | kNoScript,
     .audit = audit::kImportChunk,
     .keys = {3, -1, 3, Use::kOverwrite}, .run = do_import_restore,
     .work = {work_of_restored_values}, .categories = kLikeRestore, .since = "0.3.0",
     .syntax = "rdb-version key unix-milliseconds value [key unix-milliseconds value ...]",
     .summary = "For `holdfast import`: like RESTORE, for many keys of a snapshot."},
    {.name = "import|xnack", .arity = -8, .flags = kNoScript, .keys = second_key(Use::kUpdate),
     .run = do_import_xnack, .categories = kLikeRestore, .since = "0.3.0",
     .syntax = "key group <SILENT | FAIL | FATAL> IDS numids id [id ...] [RETRYCOUNT count] [FORCE]",
     .summary = "For `holdfast import`: gives pending entries to the consumer without a name."},
};
// clang-format on
extern constexpr Rows kImportValueRows{group::kServer, feature::kImport, kImportValueCommands};

}  // namespace holdfast::kv
