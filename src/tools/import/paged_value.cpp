#include "tools/import/paged_value.hpp"

#include <algorithm>
#include <functional>
#include <utility>

#include "base/integer.hpp"
#include "kv/commands/stream/stream_arguments.hpp"
#include "kv/core/floats.hpp"
#include "kv/rdb/dump.hpp"
#include "kv/rdb/rdb_module.hpp"
#include "kv/rdb/rdb_value.hpp"

namespace holdfast::tools::importing {
namespace {

class PagedValue {
 public:
  PagedValue(Link& server, const std::string& key, const QueueParts& parts)
      : server_(server), key_(key), parts_(parts) {}

  void read(collection::List& list) {
    count_ = kFirstQueuePageCount;
    for (std::uint64_t index = 0;;) {
      const Words elements = texts_in(page([&] {
        return Words{"LRANGE", key_, std::to_string(index), std::to_string(index + count_ - 1)};
      }));
      if (elements.empty()) return;
      index += elements.size();
      for (const std::string& element : elements) {
        list.push_back(element);
        maybe_pass_on(list, element.size());
      }
    }
  }

  void read(collection::Set& set) {
    scan("SSCAN", [&](const Words& members) {
      for (const std::string& member : members) set.add(member);
    });
  }

  void read(collection::SortedSet& set) {
    scan("ZSCAN", [&](const Words& pairs) {
      for (std::size_t at = 0; at + 1 < pairs.size(); at += 2)
        set.set(pairs[at], present(kv::parse_double(pairs[at + 1])));
    });
  }

  void read(collection::Hash& hash) {
    constexpr std::int64_t kNoField = -2;
    scan("HSCAN", [&](const Words& pairs) {
      const std::size_t count = pairs.size() / 2;
      Words question{"HPEXPIRETIME", key_, "FIELDS", std::to_string(count)};
      for (std::size_t i = 0; i < count; ++i) question.push_back(pairs[2 * i]);
      const resp::Value times = server_.demand(question);
      for (std::size_t i = 0; i < count; ++i) {
        const std::int64_t ms = present(parse_integer(text_in(item(times, i))));
        if (ms == kNoField) continue;
        hash.set(pairs[2 * i], pairs[2 * i + 1], ms < 0 ? 0 : static_cast<std::uint64_t>(ms));
      }
    });
  }

  void read(collection::Stream& stream) {
    count_ = kFirstQueuePageCount;
    StreamId last;
    std::uint64_t entries = 0;
    walk({"XRANGE", key_}, {"+", "COUNT"}, [&](StreamId id, const resp::Value& entry) {
      const Words fields = texts_in(item(entry, 1));
      if (fields.empty() || fields.size() % 2 != 0) fail();
      stream.append(id, std::vector<std::string_view>(fields.begin(), fields.end()));
      last = id;
      ++entries;
      std::size_t bytes = 0;
      for (const std::string& text : fields) bytes += text.size();
      maybe_pass_on(stream, bytes);
    });
    const Fields about = Fields::of_pairs(server_.demand({"XINFO", "STREAM", key_}));
    stream.last_id = std::max(last, id_of(about.text("last-generated-id")));
    // Servers before Redis 7 lack these two counters.
    stream.entries_added = about.maybe_number("entries-added").value_or(entries);
    if (const std::string id = about.text("max-deleted-entry-id"); !id.empty())
      stream.max_deleted_id = id_of(id);
    for (const Fields& group : Fields::of_rows(server_.demand({"XINFO", "GROUPS", key_})))
      read_group(group, stream.groups[group.text("name")]);
  }

  void read(json::Document& document) {
    auto parsed = json::Document::parse(text_in(server_.demand({"JSON.GET", key_})));
    if (!parsed) fail();
    document = std::move(*parsed);
  }

  // Reads a Bloom filter with BF.SCANDUMP. A sub-filter that is added during the read is omitted.
  void read(collection::Bloom& filter) {
    const auto chunk_at = [&](std::uint64_t iterator) {
      return text_in(item(server_.demand({"BF.SCANDUMP", key_, std::to_string(iterator)}), 1));
    };
    filter = present(kv::read_first_chunk(chunk_at(0)));
    for (std::uint64_t offset = 0; offset < filter.bit_bytes();) {
      const std::string chunk = chunk_at(offset + 1);
      if (chunk.empty() || !filter.write(offset, chunk)) fail();
      offset += chunk.size();
    }
  }

 private:
  using StreamId = collection::StreamId;
  static constexpr std::uint64_t kCountMax = 1024;
  // Redis limits no reply, so the pages of a queue begin small, and then follow its elements' size.
  static constexpr std::uint64_t kFirstQueuePageCount = 16;
  static constexpr std::uint64_t kQueuePageBytes = 1 << 20;
  static constexpr std::uint64_t kElementOverheadBytes = 32;

  // Call this after each element that was added to `part`.
  template <class Queue>
  void maybe_pass_on(Queue& part, std::size_t element_bytes) {
    page_bytes_ += element_bytes;
    part_bytes_ += element_bytes + kElementOverheadBytes;
    if (part_bytes_ < parts_.bytes) return;
    parts_.take(kv::to_content(std::exchange(part, Queue())));
    part_bytes_ = 0;
  }

  void read_group(const Fields& about, collection::ConsumerGroup& group) {
    const std::string name = about.text("name");
    group.last_delivered = id_of(about.text("last-delivered-id"));
    group.entries_read = about.maybe_number("entries-read");
    for (const Fields& one : Fields::of_rows(server_.demand({"XINFO", "CONSUMERS", key_, name})))
      group.set_consumer({one.text("name"), ago(one.number("idle")), ago(one.number("inactive"))});
    walk({"XPENDING", key_, name}, {"+"}, [&](StreamId id, const resp::Value& entry) {
      const std::string consumer = text_in(item(entry, 1));
      if (!group.find_consumer(consumer)) group.set_consumer({consumer, ago(0), ago(0)});
      group.set_pending({id, consumer, ago(present(number_in(item(entry, 2)))),
                         present(number_in(item(entry, 3)))});
    });
  }

  // Fetches one page. `command` must build a request for `count_` elements, and `count_` is halved
  // for as long as the server rejects the reply as too large.
  resp::Value page(const std::function<Words()>& command) {
    if (const std::uint64_t bytes = std::exchange(page_bytes_, 0); bytes > kQueuePageBytes)
      count_ = std::max<std::uint64_t>(count_ * kQueuePageBytes / bytes, 1);
    for (;; count_ /= 2) {
      const Words words = command();
      resp::Value reply = server_.call(words);
      if (is_too_large(reply) && count_ > 1) continue;
      server_.throw_if_error(reply, words[0]);
      count_ = std::min(count_ + count_ / 8 + 1, kCountMax);
      return reply;
    }
  }

  void scan(const std::string& command, const std::function<void(const Words&)>& take) {
    std::string cursor = "0";
    do {
      const resp::Value reply = page([&] {
        return Words{command, key_, cursor, "COUNT", std::to_string(count_)};
      });
      cursor = text_in(item(reply, 0));
      if (const Words elements = texts_in(item(reply, 1)); !elements.empty()) take(elements);
    } while (cursor != "0");
  }

  // Pages through XRANGE or XPENDING, and passes each entry to `take` in id order. Each request
  // consists of `head`, the start id, `tail` and the page size. Redis 6.0 has no exclusive ranges.
  void walk(const Words& head, const Words& tail,
            const std::function<void(StreamId, const resp::Value&)>& take) {
    for (StreamId last; last != collection::kHighestId;) {
      const resp::Value entries = page([&] {
        Words words = head;
        const StreamId start = collection::id_after(last);
        words.push_back(std::to_string(start.ms) + "-" + std::to_string(start.seq));
        words.insert(words.end(), tail.begin(), tail.end());
        words.push_back(std::to_string(count_));
        return words;
      });
      if (items_in(entries).empty()) return;
      for (const resp::Value& entry : items_in(entries)) {
        const StreamId id = id_of(text_in(item(entry, 0)));
        if (id <= last) fail();
        last = id;
        take(id, entry);
      }
    }
  }

  const resp::Value& item(const resp::Value& reply, std::size_t at) const {
    if (at >= items_in(reply).size()) fail();
    return items_in(reply)[at];
  }
  template <class T>
  T present(const std::optional<T>& value) const {
    if (!value) fail();
    return *value;
  }
  StreamId id_of(const std::string& text) const { return present(kv::parse_stream_id(text, 0)); }
  std::uint64_t ago(std::uint64_t ms) const {
    const std::uint64_t now_ms = parts_.now_ms();
    return now_ms - std::min(ms, now_ms);
  }
  [[noreturn]] void fail() const { throw Failure(server_.name() + " has sent a malformed reply"); }

  Link& server_;
  const std::string& key_;
  const QueueParts& parts_;
  std::uint64_t count_ = kCountMax;
  std::uint64_t page_bytes_ = 0;  // of a queue's elements in the last page
  std::uint64_t part_bytes_ = 0;
};

}  // namespace

bool is_too_large(const resp::Value& reply) {
  return is_error(reply, resp::ErrorCode::kReplyTooLong) ||
         is_error(reply, resp::ErrorCode::kTooMuchWork) ||
         is_error(reply, resp::ErrorCode::kTooMuchMemory);
}

std::optional<kv::Type> type_of_key(Link& server, const std::string& key) {
  return kv::type_named(text_in(server.demand({"TYPE", key})));
}

kv::Content read_in_pages(Link& server, const std::string& key, kv::Type type,
                          const QueueParts& parts) {
  kv::Content content = kv::make_content(type);
  kv::with_collection(content, [&](auto& value) { PagedValue(server, key, parts).read(value); });
  return content;
}

std::optional<std::string> dump_in_pages(Link& server, const std::string& key, kv::Type type,
                                         std::uint64_t now_ms) {
  if (type == kv::Type::kString) return kv::dump_string(text_in(server.demand({"GET", key})));
  const kv::Content content = read_in_pages(
      server, key, type, {.bytes = SIZE_MAX, .take = {}, .now_ms = [now_ms] { return now_ms; }});
  if (kv::is_void(content)) return std::nullopt;
  std::string body;
  kv::put_rdb_collection(content, body);
  return kv::with_footer(std::move(body), kv::rdb::kFieldExpiryVersion);
}

}  // namespace holdfast::tools::importing
