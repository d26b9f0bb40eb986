#include <algorithm>

#include "base/integer.hpp"
#include "kv/commands/rows.hpp"
#include "kv/core/text.hpp"
#include "kv/rdb/listpack.hpp"

// OBJECT and MEMORY: what Redis reports about the storage of a value, as far as it applies here.

namespace holdfast::kv {
namespace {

// Redis stores strings up to this length in the same memory block as their object.
constexpr std::size_t kEmbeddedMax = 44;

// Redis stores small collections as listpacks. These are the limits in its default settings.
constexpr std::uint64_t kListpackCountMax = 128;
constexpr std::size_t kListpackTextMax = 64;
constexpr std::size_t kListpackBytesMax = 8 << 10;  // of a list

const char* encoding_of(std::string_view value) {
  if (parse_integer(value)) return "int";
  return value.size() <= kEmbeddedMax ? "embstr" : "raw";
}

const char* encoding_of(const collection::List& list) {
  std::size_t bytes = Listpack::kEmptyBytes;
  list.visit(0, list.count(), collection::Direction::kForward, [&](std::string_view element) {
    bytes += Listpack::bytes_of(element);
    return bytes <= kListpackBytesMax;
  });
  return bytes <= kListpackBytesMax ? "listpack" : "quicklist";
}

const char* encoding_of(const collection::Set& set) {
  using Encoding = collection::Set::Encoding;
  if (set.encoding() == Encoding::kIntegers) return "intset";
  bool is_listpack = set.encoding() == Encoding::kFew;
  set.visit(0, is_listpack ? set.count() : 0, [&](std::string_view member) {
    is_listpack = is_listpack && member.size() <= kListpackTextMax;
  });
  return is_listpack ? "listpack" : "hashtable";
}

const char* encoding_of(const collection::Hash& hash) {
  bool is_listpack = hash.has_few();
  hash.visit(0, is_listpack ? hash.count() : 0, [&](const collection::Hash::Field& field) {
    const std::size_t longest = std::max(field.name.size(), field.value.view().size());
    is_listpack = is_listpack && longest <= kListpackTextMax;
  });
  return is_listpack ? "listpack" : "hashtable";
}

const char* encoding_of(const collection::SortedSet& set) {
  bool is_listpack = set.count() <= kListpackCountMax;
  set.visit(0, is_listpack ? set.count() : 0, collection::Direction::kForward,
            [&](const collection::SortedSet::Member& member) {
              is_listpack = is_listpack && member.name.view().size() <= kListpackTextMax;
            });
  return is_listpack ? "listpack" : "skiplist";
}

const char* encoding_of(const Entry& entry) {
  const Content& content = entry.content();
  switch (entry.type()) {
    case Type::kString:
      return encoding_of(entry.view());
    case Type::kList:
      return encoding_of(*find_in<collection::List>(content));
    case Type::kSet:
      return encoding_of(*find_in<collection::Set>(content));
    case Type::kSortedSet:
      return encoding_of(*find_in<collection::SortedSet>(content));
    case Type::kHash:
      return encoding_of(*find_in<collection::Hash>(content));
    case Type::kStream:
      return "stream";
    case Type::kJson:
    case Type::kBloom:
      return "raw";
  }
  return "";
}

// Replies null if there is no such key.
template <class MakeReply>
Reply reply_for(const Keyspace& keyspace, std::string_view key, const MakeReply& make_reply) {
  const Entry* entry = keyspace.find(key);
  return entry == nullptr ? Reply::null() : make_reply(*entry);
}

// Reports the encoding that Redis would use for a value that was written at once.
Reply do_object_encoding(const Keyspace& keyspace, Args args) {
  return reply_for(keyspace, args[2],
                   [](const Entry& entry) { return Reply::bulk(encoding_of(entry)); });
}

// Each node has its own record of the uses, while a reply in the log must be the same on all.
Reply usage_is_not_shown() {
  return Reply::error("ERR this key is in a cache; Holdfast records its use, but can't show it");
}

Reply do_object_freq(const Keyspace& keyspace, const ReadContext& context, Args args) {
  return reply_for(keyspace, args[2], [&](const Entry& entry) {
    const CacheIndex& index = keyspace.cache_index();
    if (index.cache_of(entry) != nullptr) {
      if (context.is_replicated) return usage_is_not_shown();
      if (const auto frequency = index.frequency_of(entry)) return size_reply(*frequency);
      return Reply::error("ERR this node has not yet counted the older keys of the cache");
    }
    if (index.has_caches() && !context.is_replicated) {
      return Reply::error("ERR this key is in no cache, so its uses are not counted");
    }
    return Reply::error(
        "ERR An LFU maxmemory policy is not selected, access frequency not tracked. Please note "
        "that when switching between policies at runtime LRU and LFU data will take some time to "
        "adjust.");
  });
}

// Reads leave no trace in the log, and a cache orders its keys by uses instead of time.
Reply do_object_idletime(const Keyspace& keyspace, std::uint32_t rules, Args args) {
  return reply_for(keyspace, args[2], [&](const Entry& entry) {
    if (has(rules, feature::kTruthfulObject)) {
      return Reply::error(
          "ERR Holdfast does not record when a key was last used. Let keys expire, or declare a "
          "cache");
    }
    const bool is_cached = keyspace.cache_index().cache_of(entry) != nullptr;
    return is_cached ? usage_is_not_shown() : Reply::integer(0);
  });
}

Reply do_object_refcount(const Keyspace& keyspace, Args args) {
  return reply_for(keyspace, args[2], [](const Entry&) { return Reply::integer(1); });
}

// Estimates the memory of a collection from the facts that its stub has, or would have.
std::uint64_t memory_by_summary(const Entry& entry) {
  constexpr std::uint64_t kIndexCellBytes = 14, kInlineNameMax = 48, kSavedInStreamId = 8;
  const std::uint64_t count = entry.count();
  const std::uint64_t in_record = entry.record_bytes() / std::max<std::uint64_t>(count, 1);
  std::uint64_t bytes = entry.value_weight();
  if (entry.type() == Type::kSet && bytes == sizeof(std::int64_t) * count &&
      count <= collection::Set::kIntegersMax) {
    const std::uint64_t digits = in_record - sizeof(std::uint32_t);
    bytes = count * (digits < 5 ? 2 : digits < 10 ? 4 : 8);
  } else if (entry.type() == Type::kSortedSet && count > collection::SortedSet::kFewMax) {
    const std::uint64_t name = in_record - sizeof(double) - sizeof(std::uint32_t);
    bytes += count * (kIndexCellBytes + (name <= kInlineNameMax ? name : sizeof(void*)));
  } else if (entry.type() == Type::kStream) {
    // The weight counts the name of a consumer twice for each pending entry.
    bytes = std::min(bytes, entry.record_bytes()) - kSavedInStreamId * count +
            sizeof(collection::Stream);
  }
  return sizeof(Content) + bytes + bytes / 16;  // the allocator rounds sizes up
}

// A value that may be cold gets the same answer while it is in memory.
std::uint64_t memory_of_value(const Keyspace& keyspace, const Entry& entry) {
  if (entry.type() == Type::kString) return entry.value_weight();
  const bool may_be_cold = entry.is_cold() || keyspace.tables().cold_rule().covers(entry);
  return may_be_cold ? memory_by_summary(entry) : entry.value_bytes();
}

// MEMORY USAGE key [SAMPLES count]. In a log entry, all replicas must reply the same. So the reply
// must not depend on a compiler's sizeof, and not on the nodes of a collection's tree either.
Reply do_memory_usage(const Keyspace& keyspace, const ReadContext& context, Args args) {
  constexpr std::size_t kOverheadBytes = 56;  // of a key, for its entry and the pointer to it
  constexpr std::size_t kElementBytes = 32;   // a guess
  OptionReader in(args.subspan(3));
  while (in.take("samples", 1)) in.integer(kSyntaxError, 0);
  if (auto error = in.finish()) return std::move(*error);
  return reply_for(keyspace, args[2], [&](const Entry& entry) {
    std::size_t bytes = memory_of_value(keyspace, entry);
    if (context.is_replicated && entry.type() != Type::kString) {
      bytes = is_structure(entry.type()) ? entry.value_weight() : kElementBytes * entry.count();
    }
    return size_reply(kOverheadBytes + entry.key().size() + bytes);
  });
}

}  // namespace

// clang-format off
constexpr Command kObjectCommands[] = {
    {.name = "memory|usage", .arity = -3, .flags = flag::kNoTouch | kOnlySize,
     .keys = second_key(Use::kLook), .run = do_memory_usage,
     .group = &group::kServer, .since = "4.0.0", .syntax = "key [SAMPLES count]",
     .summary = "Tells about how many bytes a key takes."},
    {.name = "object|encoding", .arity = 3, .flags = flag::kNoTouch,
     .keys = second_key(Use::kLook), .run = do_object_encoding,
     .since = "2.2.3", .syntax = "key",
     .summary = "Names the encoding that Redis would use for a value."},
    {.name = "object|freq", .arity = 3, .flags = flag::kNoTouch | flag::kOfThisNode | kNoValues,
     .keys = second_key(Use::kLook), .run = do_object_freq,
     .since = "4.0.0", .syntax = "key",
     .summary = "Tells how often a key in a cache was used lately, up to 255."},
    {.name = "object|idletime", .arity = 3, .flags = flag::kNoTouch | kNoValues,
     .keys = second_key(Use::kLook), .run = do_object_idletime,
     .since = "2.2.3", .syntax = "key",
     .summary = "Refused: the time of the last use is not recorded."},
    {.name = "object|refcount", .arity = 3, .flags = flag::kNoTouch | kNoValues,
     .keys = second_key(Use::kLook), .run = do_object_refcount,
     .since = "2.2.3", .syntax = "key",
     .summary = "Replies with 1: keys do not share values."},
};
// clang-format on
extern constexpr Rows kObjectRows{group::kGeneric, feature::kStrings, kObjectCommands};

}  // namespace holdfast::kv
