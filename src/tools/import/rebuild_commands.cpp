#include "tools/import/rebuild_commands.hpp"

#include <algorithm>
#include <array>
#include <initializer_list>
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
#include "tools/import/queue_digest.hpp"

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

void put_counters(std::string_view key, const Stream& stream, std::string& out) {
  put_command(
      {"XSETID", key, text_of(stream.last_id), "ENTRIESADDED", std::to_string(stream.entries_added),
       "MAXDELETEDID", text_of(stream.max_deleted_id)},
      out);
}

// Removing a placeholder after the first entry takes XDEL, which raises the highest deleted id.
// Returns true in the rare cases in which XSETID can't lower that id again.
bool needs_restore(const Stream& stream, std::span<const StreamId> pending) {
  return std::ranges::any_of(pending, [&](StreamId id) {
    return (id > stream.last_id || stream.max_deleted_id == StreamId()) &&
           stream.count_below(id) > 0 && !stream.find_entry(id);
  });
}

void rebuild(std::string_view key, const Stream& stream, std::string& out) {
  std::vector<StreamId> pending = pending_ids_of(stream);
  if (needs_restore(stream, pending)) {
    std::string value;
    kv::put_rdb_value(stream, value);
    return put_command({"RESTORE", key, "0", kv::with_footer(std::move(value))}, out);
  }
  StreamCommands commands(key, std::move(pending));
  commands.put_entries(stream, out);
  commands.finish(stream, out);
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

std::vector<StreamId> pending_ids_of(const Stream& stream) {
  std::vector<StreamId> ids;
  for (const auto& [name, group] : stream.groups) {
    group.visit_pending(0, group.pending(),
                        [&](const ConsumerGroup::Pending& pending) { ids.push_back(pending.id); });
  }
  std::ranges::sort(ids);
  ids.erase(std::ranges::unique(ids).begin(), ids.end());
  return ids;
}

void StreamCommands::put_placeholder(std::string& out) {
  const StreamId id = pending_[next_pending_++];
  put_command({"XADD", key_, text_of(id), kPlaceholderFields[0], kPlaceholderFields[1]}, out);
  has_placeholders_ = true;
  if (entries_ > 0) deleted_.push_back(id);
}

void StreamCommands::put_entries(const Stream& part, std::string& out) {
  part.visit(0, part.count(), Direction::kForward, [&](const Stream::Entry& entry) {
    while (next_pending_ < pending_.size() && pending_[next_pending_] < entry.id)
      put_placeholder(out);
    if (next_pending_ < pending_.size() && pending_[next_pending_] == entry.id) ++next_pending_;
    std::vector<std::string> words{"XADD", key_, text_of(entry.id)};
    entry.fields.visit([&](std::string_view name, std::string_view value) {
      words.emplace_back(name);
      words.emplace_back(value);
    });
    resp::write_request(words, out);
    ++entries_;
  });
}

void StreamCommands::finish(const Stream& stream, std::string& out) {
  while (next_pending_ < pending_.size()) put_placeholder(out);
  if (!has_placeholders_) {
    if (entries_ == 0) {  // XSETID needs a stream
      const StreamId id = stream.last_id == StreamId() ? StreamId{0, 1} : stream.last_id;
      put_command({"XADD", key_, "MAXLEN", "0", text_of(id), "x", "y"}, out);
    }
    put_counters(key_, stream, out);
    for (const auto& [name, group] : stream.groups) rebuild_group(key_, name, group, out);
    return;
  }
  for (const auto& [name, group] : stream.groups) rebuild_group(key_, name, group, out);
  {
    ElementCommands commands("XDEL", key_, out);
    for (const StreamId id : deleted_) commands.add({text_of(id)});
  }
  put_command({"XTRIM", key_, "MAXLEN", std::to_string(entries_)}, out);
  put_counters(key_, stream, out);
  // Newer servers have limited ENTRIESREAD to the number of entries that were added by then.
  for (const auto& [name, group] : stream.groups)
    put_group_position("SETID", key_, name, group, out);
}

void RebuildCommands::add_piece(const kv::Pair& pair, bool continues_part) {
  if (pair.piece == 0 || !continues_part) part_ = kv::make_content(pair.type);
  if (!kv::add_piece(part_, pair.value))
    throw std::runtime_error("the backup has a malformed value");
}

// A shorter stream is joined, because needs_restore() must see all of its entries. So is a stream
// with a pending id above its last id, which no sequence of other commands can rebuild.
void RebuildCommands::survey(std::uint32_t database, const kv::Pair& pair) {
  constexpr std::uint64_t kJoinedBytesMax = 8 << 20;
  if (pair.type != kv::Type::kStream || (pair.piece == 0 && pair.is_complete)) return;
  add_piece(pair, true);
  drop_elements(part_);
  surveyed_bytes_ = (pair.piece == 0 ? 0 : surveyed_bytes_) + pair.value.size();
  if (!pair.is_complete || surveyed_bytes_ <= kJoinedBytesMax) return;
  const Stream& stream = *kv::find_in<Stream>(part_);
  std::vector<StreamId> pending = pending_ids_of(stream);
  if (pending.empty() || pending.back() <= stream.last_id)
    long_streams_[{database, std::string(pair.key)}] = std::move(pending);
}

bool RebuildCommands::put(std::uint32_t database, const kv::Pair& pair, bool is_of_feed,
                          std::string& out) {
  if (pair.type == kv::Type::kString) {
    put_set(pair.key, pair.value, pair.expires_ms, out);
    return true;
  }
  if (pair.piece == 0) long_stream_.reset();
  if (pair.piece == 0 && !is_of_feed) {
    put_command({"DEL", pair.key}, out);
    const auto found = pair.is_complete ? long_streams_.end()
                                        : long_streams_.find({database, std::string(pair.key)});
    if (found != long_streams_.end()) long_stream_.emplace(pair.key, found->second);
  }
  // The pieces of streams, documents and filters depend on earlier ones.
  const bool is_joined = kv::row_of(pair.type).makeup != kv::Makeup::kElements;
  add_piece(pair, is_joined);
  if (long_stream_) {
    const Stream& stream = *kv::find_in<Stream>(part_);
    long_stream_->put_entries(stream, out);
    if (pair.is_complete) long_stream_->finish(stream, out);
    drop_elements(part_);
  } else if (is_joined && !pair.is_complete) {
    return true;
  } else if (is_of_feed) {
    return put_stream_of_feed(pair.key, *kv::find_in<Stream>(part_), out);
  } else {
    put_part(pair.key, part_, out);
  }
  if (pair.is_complete) put_expiry(pair.key, pair.expires_ms, out);
  return true;
}

}  // namespace holdfast::tools::importing
