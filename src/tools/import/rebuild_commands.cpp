#include "tools/import/rebuild_commands.hpp"

#include <algorithm>
#include <array>
#include <initializer_list>
#include <ranges>
#include <span>
#include <stdexcept>
#include <string_view>
#include <utility>
#include <vector>

#include "base/double_text.hpp"
#include "kv/rdb/dump.hpp"
#include "kv/rdb/rdb_module.hpp"
#include "kv/rdb/rdb_value.hpp"
#include "resp/reply_writer.hpp"

namespace holdfast::tools::importing {
namespace {

using collection::ConsumerGroup;
using collection::Direction;
using collection::Stream;
using collection::StreamId;

using FewWords = std::initializer_list<std::string_view>;

void put_command(FewWords words, std::string& out) {
  resp::write_request(words, out);
}

// Combines many elements into one command, since each command has a price.
class ElementCommands {
 public:
  ElementCommands(std::string_view command, std::string_view key, std::string& out)
      : words_{std::string(command), std::string(key)}, out_(out) {}
  ~ElementCommands() { write(); }
  ElementCommands(const ElementCommands&) = delete;
  ElementCommands& operator=(const ElementCommands&) = delete;

  void add(FewWords words) {
    constexpr std::size_t kWordsMax = 128;
    constexpr std::size_t kBytesMax = 64 << 10;
    for (const std::string_view word : words) {
      words_.emplace_back(word);
      bytes_ += word.size();
    }
    if (words_.size() >= kWordsMax || bytes_ >= kBytesMax) write();
  }

 private:
  void write() {
    if (words_.size() > kHead) resp::write_request(words_, out_);
    words_.resize(kHead);
    bytes_ = 0;
  }

  static constexpr std::size_t kHead = 2;  // the command and the key

  std::vector<std::string> words_;
  std::size_t bytes_ = 0;
  std::string& out_;
};

void rebuild(std::string_view key, const collection::List& list, std::string& out) {
  ElementCommands commands("RPUSH", key, out);
  list.visit(0, list.count(), Direction::kForward,
             [&](std::string_view element) { commands.add({element}); });
}

void rebuild(std::string_view key, const collection::Set& set, std::string& out) {
  ElementCommands commands("SADD", key, out);
  set.visit(0, set.count(), [&](std::string_view member) { commands.add({member}); });
}

void rebuild(std::string_view key, const collection::SortedSet& set, std::string& out) {
  ElementCommands commands("ZADD", key, out);
  set.visit(0, set.count(), Direction::kForward, [&](const collection::SortedSet::Member& member) {
    commands.add({DoubleText(member.score).view(), member.name.view()});
  });
}

void rebuild(std::string_view key, const collection::Hash& hash, std::string& out) {
  {
    ElementCommands commands("HSET", key, out);
    hash.visit(0, hash.count(), [&](const collection::Hash::Field& field) {
      commands.add({field.name, field.value.view()});
    });
  }
  if (hash.expiring() == 0) return;
  hash.visit(0, hash.count(), [&](const collection::Hash::Field& field) {
    if (field.expires_ms == 0) return;
    const std::string ms = std::to_string(field.expires_ms);
    put_command({"HPEXPIREAT", key, ms, "FIELDS", "1", field.name}, out);
  });
}

std::string text_of(StreamId id) {
  return std::to_string(id.ms) + "-" + std::to_string(id.seq);
}

void put_group_position(std::string_view verb, std::string_view key, std::string_view name,
                        const ConsumerGroup& group, std::string& out) {
  const std::string read = group.entries_read ? std::to_string(*group.entries_read) : "-1";
  put_command({"XGROUP", verb, key, name, text_of(group.last_delivered), "ENTRIESREAD", read}, out);
}

void rebuild_group(std::string_view key, std::string_view name, const ConsumerGroup& group,
                   std::string& out) {
  put_group_position("CREATE", key, name, group, out);
  group.visit_consumers(0, group.consumers(), [&](const ConsumerGroup::Consumer& consumer) {
    put_command({"XGROUP", "CREATECONSUMER", key, name, consumer.name}, out);
  });
  group.visit_pending(0, group.pending(), [&](const ConsumerGroup::Pending& pending) {
    put_command({"XCLAIM", key, name, pending.consumer, "0", text_of(pending.id), "TIME",
                 std::to_string(pending.delivered_ms), "RETRYCOUNT",
                 std::to_string(pending.deliveries), "JUSTID", "FORCE"},
                out);
  });
}

// Returns the sorted ids that are pending in a group, but no longer in the stream.
std::vector<StreamId> pending_without_entry(const Stream& stream) {
  std::vector<StreamId> ids;
  for (const auto& [name, group] : stream.groups) {
    group.visit_pending(0, group.pending(), [&](const ConsumerGroup::Pending& pending) {
      if (!stream.find_entry(pending.id)) ids.push_back(pending.id);
    });
  }
  std::ranges::sort(ids);
  ids.erase(std::ranges::unique(ids).begin(), ids.end());
  return ids;
}

// Adds the entries, and a placeholder for each of the other ids.
void put_entries(std::string_view key, const Stream& stream, std::span<const StreamId> others,
                 std::string& out) {
  const auto put_placeholder = [&] {
    put_command({"XADD", key, text_of(others.front()), "x", "y"}, out);
    others = others.subspan(1);
  };
  stream.visit(0, stream.count(), Direction::kForward, [&](const Stream::Entry& entry) {
    while (!others.empty() && others.front() < entry.id) put_placeholder();
    std::vector<std::string> words{"XADD", std::string(key), text_of(entry.id)};
    entry.fields.visit([&](std::string_view name, std::string_view value) {
      words.emplace_back(name);
      words.emplace_back(value);
    });
    resp::write_request(words, out);
  });
  while (!others.empty()) put_placeholder();
}

void put_counters(std::string_view key, const Stream& stream, std::string& out) {
  put_command(
      {"XSETID", key, text_of(stream.last_id), "ENTRIESADDED", std::to_string(stream.entries_added),
       "MAXDELETEDID", text_of(stream.max_deleted_id)},
      out);
}

// XCLAIM can only make an entry pending that is in the stream. So each of the `missing` ones gets a
// placeholder, which is removed afterwards.
void rebuild_with_placeholders(std::string_view key, const Stream& stream,
                               std::span<const StreamId> missing, std::string& out) {
  const auto is_trimmed = [&](StreamId id) { return stream.count_below(id) == 0; };
  const auto deleted =
      std::ranges::subrange(std::ranges::partition_point(missing, is_trimmed), missing.end());
  // XDEL raises the highest deleted id, which XSETID can't lower in these rare cases.
  if (!deleted.empty() &&
      (deleted.back() > stream.last_id || stream.max_deleted_id == StreamId())) {
    std::string value;
    kv::put_rdb_value(stream, value);
    return put_command({"RESTORE", key, "0", kv::with_footer(std::move(value))}, out);
  }
  put_entries(key, stream, missing, out);
  for (const auto& [name, group] : stream.groups) rebuild_group(key, name, group, out);
  {
    ElementCommands commands("XDEL", key, out);
    for (const StreamId id : deleted) commands.add({text_of(id)});
  }
  put_command({"XTRIM", key, "MAXLEN", std::to_string(stream.count())}, out);
  put_counters(key, stream, out);
  // Newer servers have limited ENTRIESREAD to the number of entries that were added by then.
  for (const auto& [name, group] : stream.groups)
    put_group_position("SETID", key, name, group, out);
}

void rebuild(std::string_view key, const Stream& stream, std::string& out) {
  const std::vector<StreamId> missing = pending_without_entry(stream);
  if (!missing.empty()) return rebuild_with_placeholders(key, stream, missing, out);
  put_entries(key, stream, {}, out);
  if (stream.count() == 0) {  // XSETID needs a stream
    const StreamId id = stream.last_id == StreamId() ? StreamId{0, 1} : stream.last_id;
    put_command({"XADD", key, "MAXLEN", "0", text_of(id), "x", "y"}, out);
  }
  put_counters(key, stream, out);
  for (const auto& [name, group] : stream.groups) rebuild_group(key, name, group, out);
}

void rebuild(std::string_view key, const json::Document& document, std::string& out) {
  put_command({"JSON.SET", key, "$", document.text()}, out);
}

void rebuild(std::string_view key, const collection::Bloom& filter, std::string& out) {
  put_command({"BF.LOADCHUNK", key, "1", kv::first_chunk_of(filter)}, out);
  for (std::uint64_t offset = 0; offset < filter.bit_bytes();) {
    std::string chunk;
    offset += filter.read(offset, kv::kFilterChunkBytes, chunk);
    if (chunk.find_first_not_of('\0') != std::string::npos)
      put_command({"BF.LOADCHUNK", key, std::to_string(offset + 1), chunk}, out);
  }
}

void put_set(std::string_view key, std::string_view value, std::uint64_t expires_ms,
             std::string& out) {
  const std::string expiry = std::to_string(expires_ms);
  const std::array<std::string_view, 5> set{"SET", key, value, "PXAT", expiry};
  resp::write_request(std::span(set).first(expires_ms == 0 ? 3 : 5), out);
}

void put_part(std::string_view key, const kv::Content& part, std::string& out) {
  kv::with_collection(part, [&](const auto& collection) { rebuild(key, collection, out); });
}

void put_expiry(std::string_view key, std::uint64_t expires_ms, std::string& out) {
  if (expires_ms != 0) put_command({"PEXPIREAT", key, std::to_string(expires_ms)}, out);
}

// A cluster refuses to let the stream of a feed expire. So this RESTORE replaces any other key, and
// leaves a feed alone, whichever client sends it.
bool put_stream_of_feed(std::string_view key, const Stream& stream, std::string& out) {
  constexpr std::size_t kPayloadBytesMax = 500 << 20;  // Redis takes 512 MiB by default
  constexpr std::string_view kTenYearsMs = "315360000000";
  std::string value;
  kv::put_rdb_value(stream, value);
  if (value.size() > kPayloadBytesMax || kv::has_disputed_string(stream)) return false;
  put_command({"RESTORE", key, kTenYearsMs, kv::with_footer(std::move(value)), "REPLACE"}, out);
  put_command({"PERSIST", key}, out);
  return true;
}

}  // namespace

void put_commands(const kv::Entry& entry, std::string& out) {
  if (entry.type() == kv::Type::kString) {
    return put_set(entry.key(), entry.view(), entry.expires_ms(), out);
  }
  put_command({"DEL", entry.key()}, out);
  put_part(entry.key(), entry.content(), out);
  put_expiry(entry.key(), entry.expires_ms(), out);
}

bool RebuildCommands::put(const kv::Pair& pair, bool is_of_feed, std::string& out) {
  if (pair.type == kv::Type::kString) {
    put_set(pair.key, pair.value, pair.expires_ms, out);
    return true;
  }
  const bool is_joined = kv::row_of(pair.type).makeup != kv::Makeup::kElements;
  if (pair.piece == 0 && !is_of_feed) put_command({"DEL", pair.key}, out);
  // The pieces of streams, documents and filters depend on earlier ones, so they are joined first.
  if (pair.piece == 0 || !is_joined) part_ = kv::make_content(pair.type);
  if (!kv::add_piece(part_, pair.value)) {
    throw std::runtime_error("the backup has a malformed value");
  }
  if (is_joined && !pair.is_complete) return true;
  if (is_of_feed) return put_stream_of_feed(pair.key, *kv::find_in<Stream>(part_), out);
  put_part(pair.key, part_, out);
  if (pair.is_complete) put_expiry(pair.key, pair.expires_ms, out);
  return true;
}

}  // namespace holdfast::tools::importing
