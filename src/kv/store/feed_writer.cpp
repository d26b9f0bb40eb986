#include "kv/store/feed_writer.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <utility>

#include "base/work_meter.hpp"
#include "kv/core/text.hpp"
#include "kv/store/databases.hpp"
#include "kv/store/typed.hpp"

namespace holdfast::kv {
namespace {

using collection::Stream;

constexpr std::uint64_t kFeedEntryWork = 200;

// The field names of a feed entry, each preceded by its length.
constexpr std::string_view kFeedFields = "\3key\5event\10revision\4type\4more";
constexpr std::string_view kFeedFieldsWithValue = "\3key\5event\10revision\4type\5value\4more";

bool is_event_of_removal(std::string_view name) {
  constexpr std::array<std::string_view, 5> kNames{"del", "expired", "evicted", "rename_from",
                                                   "move_from"};
  return std::ranges::find(kNames, name) != kNames.end();
}

void pack_number(std::uint64_t number, std::string& packed) {
  std::array<char, 20> digits;
  const char* begin = digits.data();
  Stream::pack({begin, std::to_chars(digits.data(), digits.data() + digits.size(), number).ptr},
               packed);
}

// Empties a buffer. Keeps the capacity for reuse, unless it exceeds kReusedBytesMax.
template <class Buffer>
void empty_for_reuse(Buffer& buffer) {
  constexpr std::size_t kReusedBytesMax = 64 << 10;
  buffer.clear();
  if (buffer.capacity() * sizeof(buffer[0]) > kReusedBytesMax) buffer.shrink_to_fit();
}

// Trims to a little below `bytes_max`, so that trimming is rare. Always keeps the newest entry.
void trim_to_bytes(Stream& stream, std::uint64_t bytes_max, collection::Garbage& garbage) {
  if (stream.weight_of_entries() <= bytes_max) return;
  const std::uint64_t goal = bytes_max - std::min<std::uint64_t>(bytes_max / 8, 256 << 10);
  while (stream.weight_of_entries() > goal && stream.count() > 1) {
    // Search for the number of entries to trim, because the oldest may be much larger than average.
    const std::uint64_t excess = stream.weight_of_entries() - goal;
    std::uint64_t count = 1;
    while (2 * count < stream.count() && stream.bytes_of(0, 2 * count) <= excess) count *= 2;
    stream.trim(0, count, garbage);
  }
}

// Whether the feed can append to its stream key `entry`. A missing key (null) is fine.
bool can_take_entries(const Entry* entry, const Feed& feed) {
  if (entry == nullptr) return true;
  const auto* stream = entry->type() == Type::kStream ? find_in<Stream>(entry->content()) : nullptr;
  return stream != nullptr && entry->expires_ms() == 0 &&
         stream->last_id <= collection::StreamId{feed.last, 0};
}

}  // namespace

FeedWriter::Text FeedWriter::keep(std::string_view text) {
  texts_ += text;
  return {texts_.size() - text.size(), text.size()};
}

FeedWriter::Note* FeedWriter::add_note(std::uint32_t database, std::string_view key) {
  count_work(Effort::kFeedSearch, std::bit_width(feeds_.size()));
  if (const auto index = feeds_.index_of(database, key)) {
    changed_streams_.insert(*index);
    return nullptr;
  }
  bool is_covered = false;
  feeds_.for_each_covering(database, key, [&](std::size_t /*index*/) { is_covered = true; });
  return is_covered ? &notes_.emplace_back(Note{.database = database, .key = keep(key)}) : nullptr;
}

void FeedWriter::note_change(std::uint32_t database, std::optional<std::string_view> key,
                             KeyChange change) {
  if (!key) return notes_.push_back({.database = database, .kind = Kind::kReset});
  // Consecutive changes of one key share a note, and so give one feed entry. But a write after the
  // key's removal starts a new note, so that the removal is reported too.
  const bool continues = !notes_.empty() && notes_.back().kind != Kind::kRemoved &&
                         is_for(notes_.back(), database, *key);
  Note* note = continues ? &notes_.back() : add_note(database, *key);
  if (note == nullptr) return;
  note->kind = change == KeyChange::kRemoved ? Kind::kRemoved : Kind::kWritten;
  if (note->kind != Kind::kRemoved) return;
  note->event = {};
  note->revision = databases_[database].revision();
}

void FeedWriter::note_reset(SlotSpan span) {
  for (const Feed& feed : feeds_) {
    if (feed.database == 0 && span.contains(key_slot(feed.stream)))
      notes_.push_back({.kind = Kind::kReset, .key = keep(feed.stream)});
  }
}

// Attaches the event's name to the note about the key's change. If the change has no note yet, a
// new note is started. Only the last two notes are searched, because a command changes at most two
// keys (as RENAME does) before it reports their events.
//
// A written key keeps its first event, so SET with EX is reported as "set" and not as "expire".
void FeedWriter::note_event(std::uint32_t database, std::string_view key, std::string_view name) {
  if (name == "new") return;
  const std::size_t first = notes_.size() - std::min<std::size_t>(notes_.size(), 2);
  for (std::size_t at = notes_.size(); at-- > first;) {
    Note& note = notes_[at];
    if (!is_for(note, database, key)) continue;
    if (note.kind == Kind::kOnlyNamed && is_event_of_removal(name)) {
      note.event = {};
      continue;
    }
    if (note.kind == Kind::kRemoved && !is_event_of_removal(name)) break;
    if (note.event.size == 0) note.event = keep(name);
    return;
  }
  if (Note* note = add_note(database, key)) note->event = keep(name);
}

std::uint64_t FeedWriter::end_command(std::uint64_t bytes_max) {
  if (notes_.empty()) return 0;
  waiting_.resize(feeds_.size());
  std::uint64_t work = 0;
  for (const Note& note : notes_) work += make_entries(note, bytes_max);
  empty_for_reuse(notes_);
  empty_for_reuse(texts_);
  return work;
}

std::uint64_t FeedWriter::make_entries(const Note& note, std::uint64_t bytes_max) {
  const Keyspace& keyspace = std::as_const(databases_)[note.database];
  const std::string_view key = view(note.key);
  std::string_view event = view(note.event);
  std::uint64_t revision = note.revision;
  const Entry* entry = nullptr;
  switch (note.kind) {
    case Kind::kOnlyNamed:
      return 0;
    case Kind::kWritten:
      entry = keyspace.find(key);
      if (entry == nullptr) return 0;  // a later note reports the key's removal
      if (event.empty()) event = "update";
      revision = keyspace.revision_of(*entry);
      break;
    case Kind::kRemoved:
      if (event.empty()) event = "del";
      break;
    case Kind::kReset:
      event = "reset";
      revision = keyspace.revision();
      break;
  }
  const bool is_reset = note.kind == Kind::kReset;
  const bool is_string = entry != nullptr && entry->type() == Type::kString;
  std::uint64_t work = feeds_.size();
  const auto covered = is_reset ? std::nullopt : std::optional(key);
  feeds_.for_each_covering(note.database, covered, [&](std::size_t index) {
    if (waiting_bytes_ > bytes_max) return;
    const Feed& feed = feeds_[index];
    if (is_reset && !key.empty() && key != feed.stream) return;
    Waiting& waiting = waiting_[index];
    if (waiting.ends.empty()) with_entries_.push_back(index);
    const std::size_t begin = waiting.bytes.size();
    const bool has_value =
        is_string && feed.value_bytes > 0 && entry->value_weight() <= feed.value_bytes;
    waiting.bytes += static_cast<char>(has_value);
    Stream::pack(is_reset ? feed.prefix : key, waiting.bytes);
    Stream::pack(event, waiting.bytes);
    pack_number(revision, waiting.bytes);
    Stream::pack(entry == nullptr ? "none" : name_of(entry->type()), waiting.bytes);
    if (has_value) Stream::pack(entry->view(), waiting.bytes);
    waiting.ends.push_back(waiting.bytes.size());
    waiting_bytes_ += waiting.bytes.size() - begin;
    work += kFeedEntryWork + waiting.bytes.size() - begin;
    if (waiting_bytes_ <= bytes_max) skip_surplus(feed, waiting);
  });
  return work;
}

// Drops the oldest pending entries if MAXLEN or MAXBYTES would trim them from the stream anyway.
// This saves memory when one request produces far more entries than the stream keeps.
void FeedWriter::skip_surplus(const Feed& feed, Waiting& waiting) {
  std::size_t count =
      waiting.ends.size() / 2 >= feed.maxlen ? waiting.ends.size() - feed.maxlen : 0;
  if (feed.maxbytes != 0 && waiting.bytes.size() / 2 >= feed.maxbytes) {
    const auto first = std::ranges::lower_bound(waiting.ends, waiting.bytes.size() - feed.maxbytes);
    count = std::max(count, static_cast<std::size_t>(first - waiting.ends.begin()));
  }
  if (count == 0) return;
  const std::size_t bytes = waiting.ends[count - 1];
  waiting.bytes.erase(0, bytes);
  waiting.ends.erase(waiting.ends.begin(),
                     waiting.ends.begin() + static_cast<std::ptrdiff_t>(count));
  for (std::size_t& end : waiting.ends) end -= bytes;
  waiting.skipped += count;
  waiting_bytes_ -= bytes;
}

std::uint64_t FeedWriter::append() {
  const std::uint64_t work = end_command();
  if (waiting_bytes_ == 0) return work;
  std::ranges::sort(with_entries_);
  for (const std::size_t index : with_entries_) append_to(feeds_[index], waiting_[index]);
  discard();
  return work;
}

void FeedWriter::append_to(Feed& feed, const Waiting& waiting) {
  // Let the stream exceed maxlen a little, so that it is trimmed in batches. Trimming many entries
  // costs hardly more than trimming one.
  const std::uint64_t slack = std::min<std::uint64_t>(feed.maxlen / 8, 256);
  Keyspace& keyspace = databases_[feed.database];
  edit_typed<Stream>(keyspace, feed.stream, [&, &garbage = keyspace.garbage()](Stream& stream) {
    if (waiting.skipped > 0) stream.trim(0, stream.count(), garbage);
    stream.entries_added += waiting.skipped;
    feed.last += waiting.skipped;
    std::size_t begin = 0, more = waiting.ends.size();
    for (const std::size_t end : waiting.ends) {
      entry_.assign(waiting.bytes, begin, end - begin);
      pack_number(--more, entry_);
      const std::string_view names = entry_[0] != 0 ? kFeedFieldsWithValue : kFeedFields;
      stream.append_packed({++feed.last, 0}, names, entry_);
      begin = end;
    }
    const std::uint64_t count = stream.count();
    if (count > feed.maxlen + slack) stream.trim(0, count - feed.maxlen, garbage);
    if (feed.maxbytes != 0) trim_to_bytes(stream, feed.maxbytes, garbage);
    return true;
  });
  keyspace.report(EventClass::kStream, "xadd", feed.stream);
}

void FeedWriter::discard() {
  for (const std::size_t index : with_entries_) {
    Waiting& waiting = waiting_[index];
    empty_for_reuse(waiting.bytes);
    empty_for_reuse(waiting.ends);
    waiting.skipped = 0;
  }
  with_entries_.clear();
  waiting_bytes_ = 0;
  empty_for_reuse(notes_);
  empty_for_reuse(texts_);
  empty_for_reuse(entry_);
}

std::uint64_t FeedWriter::bytes_for(Args args) const {
  std::uint64_t bytes = FeedSettings::kValueBytesMax;
  for (const std::string_view word : args) bytes += word.size() + kFeedFieldsWithValue.size();
  return bytes * feeds_.size();
}

bool FeedWriter::names_stream(Args args) const {
  return std::ranges::any_of(
      args.subspan(1), [&](std::string_view word) { return feeds_.is_stream_anywhere(word); });
}

std::optional<std::string> FeedWriter::find_misuse() {
  constexpr std::size_t kShownMax = 128;
  if (changed_streams_.empty()) return std::nullopt;
  for (const std::size_t index : std::exchange(changed_streams_, {})) {
    if (index >= feeds_.size()) break;  // feeds were dropped after the change
    const Feed& feed = feeds_[index];
    if (can_take_entries(std::as_const(databases_)[feed.database].find(feed.stream), feed))
      continue;
    return "ERR '" + printable(feed.stream, kShownMax) +
           "' is the stream of a feed. Until FEED DROP, it can't get other entries, another value "
           "or an expiry";
  }
  return std::nullopt;
}

}  // namespace holdfast::kv
