#include "tools/import/dumped_key.hpp"

#include <algorithm>
#include <array>
#include <tuple>
#include <utility>

#include "base/integer.hpp"
#include "kv/commands/hyperloglog.hpp"
#include "kv/core/import_state.hpp"
#include "kv/rdb/dump.hpp"
#include "kv/rdb/rdb_value.hpp"
#include "resp/reply_writer.hpp"
#include "tools/import/document_text.hpp"
#include "tools/import/paged_value.hpp"

namespace holdfast::tools::importing {

namespace {

using collection::Direction;

// Compares two strings. HyperLogLogs are compared by their registers, because equal ones can differ
// in their bytes: they contain a cached estimate, and have two possible encodings.
bool is_same_value(std::string_view one, std::string_view other) {
  if (one == other) return true;
  if (!kv::is_hyperloglog(one) || !kv::is_hyperloglog(other)) return false;
  kv::Registers first{};
  kv::Registers second{};
  return kv::merge_registers(one, first) && kv::merge_registers(other, second) && first == second;
}

bool is_same_value(const collection::Set& one, const collection::Set& other) {
  bool is_same = one.count() == other.count();
  one.visit(0, one.count(),
            [&](std::string_view member) { return is_same &= other.contains(member); });
  return is_same;
}

bool is_same_value(const collection::SortedSet& one, const collection::SortedSet& other) {
  bool is_same = one.count() == other.count();
  one.visit(0, one.count(), Direction::kForward, [&](const collection::SortedSet::Member& member) {
    return is_same &= other.score(member.name.view()) == member.score;
  });
  return is_same;
}

enum class FieldExpiries : std::uint8_t { kCompared, kIgnored };

// Compares two hashes, ignoring expired fields, which a server may still dump. Field expiries that
// are thousands of years away all count as equal, because an import may change them.
bool is_same_value(const collection::Hash& one, const collection::Hash& other, std::uint64_t now_ms,
                   FieldExpiries expiries) {
  using Field = collection::Hash::Field;
  const auto expiry_of = [](const Field& field) {
    return std::min(field.expires_ms, kv::kFieldShift.added_ms);
  };
  const auto is_part_of = [&](const collection::Hash& part, const collection::Hash& whole) {
    bool has_all = true;
    part.visit(0, part.count(), [&](const Field& field) {
      if (field.expires_ms != 0 && field.expires_ms <= now_ms) return true;
      const auto found = whole.find(field.name);
      return has_all =
                 found && found->value.view() == field.value.view() &&
                 (expiries == FieldExpiries::kIgnored || expiry_of(*found) == expiry_of(field));
    });
    return has_all;
  };
  return is_part_of(one, other) && is_part_of(other, one);
}

// Compares two Bloom filters. Their parameter "bits per item" is ignored, because its last digit
// depends on the server's implementation of log().
bool is_same_value(const collection::Bloom& one, const collection::Bloom& other) {
  const auto facts_of = [](const collection::Bloom::Layer& layer) {
    return std::tuple(layer.size.capacity, layer.size.error_rate, layer.size.hashes,
                      layer.size.bits, layer.items, layer.bits.digest());
  };
  return one.scales() == other.scales() &&
         (!one.scales() || one.expansion() == other.expansion()) &&
         std::ranges::equal(one.layers(), other.layers(), {}, facts_of, facts_of);
}

std::optional<std::string> text_in_dump(std::string_view payload) {
  return is_document(payload) && kv::open_payload(payload) ? text_of_document(payload)
                                                           : std::nullopt;
}

// A value in the form in which it is compared. It has no type if it can't be read.
struct DecodedValue {
  explicit DecodedValue(const DumpedKey& key) : digest(key.digest) {
    constexpr std::size_t kBytesMax = INT32_MAX;
    if (digest) {
      type = digest->type();
    } else if (auto loaded = kv::load_dump({}, *key.payload, kBytesMax)) {
      entry = std::move(*loaded);
      type = entry->type();
      if (is_queue(*type)) digest = QueueDigest::of(entry->content());
    }
  }

  std::optional<kv::Type> type;
  std::optional<QueueDigest> digest;  // for a list or a stream
  kv::EntryHandle entry;              // for the other types
};

KeyDifference difference_of_values(const DumpedKey& source, const DumpedKey& cluster,
                                   std::uint64_t now_ms, FieldExpiries expiries) {
  if (source.payload && cluster.payload) {
    if (source.payload == cluster.payload) return {};
    const auto text = text_in_dump(*source.payload), copy = text_in_dump(*cluster.payload);
    if (text && copy) return difference_of_documents(*text, *copy);
  }
  const DecodedValue one(source), other(cluster);
  if (!one.type || !other.type) return {"has a value that Holdfast can't read"};
  if (one.type != other.type) {
    return {"is a " + std::string(kv::name_of(*one.type)) + " at the source, and a " +
            std::string(kv::name_of(*other.type)) + " in the cluster"};
  }
  const auto is_same_collection = [&]<class T>(const T& value) {
    const T& copy = *kv::find_in<T>(other.entry->content());
    if constexpr (std::is_same_v<T, collection::Hash>) {
      return is_same_value(value, copy, now_ms, expiries);
    } else if constexpr (is_queue(kv::kTypeOf<T>)) {
      return false;  // their digests are compared instead
    } else if constexpr (std::is_same_v<T, json::Document>) {
      return value.text() == copy.text();
    } else {
      return is_same_value(value, copy);
    }
  };
  const bool is_same = one.digest ? one.digest == other.digest
                       : one.type == kv::Type::kString
                           ? is_same_value(one.entry->view(), other.entry->view())
                           : kv::with_collection(one.entry->content(), is_same_collection);
  return {is_same ? "" : "has another value"};
}

// Returns nullopt for a list that no longer exists.
std::optional<QueueDigest> digest_in_pages(Link& server, const std::string& key, kv::Type type) {
  constexpr std::size_t kPartBytes = 256 << 10;
  QueueDigest digest(type);
  const auto add = [&](const kv::Content& part) { digest.add_elements(part); };
  const kv::Content last = read_in_pages(server, key, type, {kPartBytes, add, [] { return 0; }});
  add(last);
  const auto* stream = kv::find_in<collection::Stream>(last);
  if (stream != nullptr) digest.set_groups(*stream);
  return stream == nullptr && digest.count() == 0 ? std::nullopt : std::optional(digest);
}

}  // namespace

// A server that refuses MEMORY USAGE tells only the length, so the size is guessed from that. A key
// whose type or length is refused counts as short.
std::vector<bool> KeyReader::find_long_queues(const Words& keys) {
  constexpr std::uint64_t kDumpedBytesMax = 8 << 20;
  constexpr std::uint64_t kGuessedElementBytes = 1 << 10;
  std::string requests;
  const auto ask = [&](std::initializer_list<std::string_view> words) {
    resp::write_request(words, requests);
  };
  for (const std::string& key : keys) ask({"TYPE", key});
  link_.send(std::exchange(requests, {}));
  std::vector<std::size_t> queues;
  for (std::size_t at = 0; at < keys.size(); ++at) {
    const resp::Value reply = link_.receive();
    const auto type = kv::type_named(text_in(reply));
    if (!type || !is_queue(*type)) continue;
    queues.push_back(at);
    ask({type == kv::Type::kList ? "LLEN" : "XLEN", keys[at]});
    ask({"MEMORY", "USAGE", keys[at]});
  }
  link_.send(requests);
  std::vector<bool> is_long(keys.size());
  for (const std::size_t at : queues) {
    const std::uint64_t length = number_in(link_.receive()).value_or(0);
    const std::uint64_t bytes = number_in(link_.receive()).value_or(length * kGuessedElementBytes);
    is_long[at] = length > 0 && bytes > kDumpedBytesMax;
  }
  return is_long;
}

void KeyReader::add_request(const std::string& key, bool is_dumped, std::string& requests) {
  using Pair = std::array<std::string_view, 2>;
  if (is_dumped) resp::write_request(Pair{"DUMP", key}, requests);
  resp::write_request(Pair{is_exact_ ? "PEXPIRETIME" : "PTTL", key}, requests);
  if (!is_exact_) resp::write_request(std::array<std::string_view, 1>{"TIME"}, requests);
  is_dumped_.push_back(is_dumped);
}

void KeyReader::request(const Words& keys) {
  const std::vector<bool> is_long = find_long_queues(keys);
  std::string requests;
  for (std::size_t at = 0; at < keys.size(); ++at) add_request(keys[at], !is_long[at], requests);
  link_.send(requests);
}

void KeyReader::request_dump(const std::string& key) {
  std::string requests;
  add_request(key, true, requests);
  link_.send(requests);
}

DumpedKey KeyReader::next() {
  constexpr std::int64_t kMissing = -2;
  DumpedKey key;
  const auto receive = [&] {
    resp::Value reply = link_.receive();
    if (reply.is_error() && (key.error.empty() || key.is_too_large)) {
      key.error = *error_in(reply);
      key.is_too_large = is_too_large(reply);
    }
    return reply;
  };
  const auto integer_in = [](const resp::Value& reply) {
    return parse_integer(text_in(reply)).value_or(0);
  };
  const bool is_dumped = is_dumped_.front();
  is_dumped_.pop_front();
  if (!is_dumped) key = {.error = "the value is too long for DUMP", .is_too_large = true};
  resp::Value payload = is_dumped ? receive() : resp::Value();
  std::int64_t ms = integer_in(receive());
  if (!is_exact_) {
    const resp::Value time = receive();
    const auto& parts = items_in(time);
    if (ms >= 0 && parts.size() == 2)
      ms += 1000 * integer_in(parts[0]) + integer_in(parts[1]) / 1000;
  }
  auto* bulk = std::get_if<resp::Value::Bulk>(&payload.value);
  if (bulk != nullptr && ms != kMissing) key.payload = std::move(bulk->bytes);
  if ((key.payload || key.is_too_large) && ms > 0) key.expires_ms = static_cast<std::uint64_t>(ms);
  return key;
}

DumpedKey KeyReader::read(const std::string& name, std::uint64_t now_ms) {
  request({name});
  DumpedKey key = next();
  if (!key.is_too_large) return key;
  try {
    const std::optional<kv::Type> type = type_of_key(link_, name);
    if (!type) return {.expires_ms = key.expires_ms};
    if (is_queue(*type))
      return {.expires_ms = key.expires_ms, .digest = digest_in_pages(link_, name, *type)};
    return {dump_in_pages(link_, name, *type, now_ms), key.expires_ms};
  } catch (const Failure& failure) {
    if (failure.reply.empty()) throw;
    return {.error = failure.reply};
  }
}

bool has_same_value(const DumpedKey& one, const DumpedKey& other, std::uint64_t now_ms) {
  return difference_of_values(one, other, now_ms, FieldExpiries::kIgnored).text.empty();
}

KeyDifference difference_of(const DumpedKey& source, const DumpedKey& cluster,
                            std::uint64_t tolerance_ms, std::uint64_t now_ms) {
  if (!source.error.empty()) return {"can't be read at the source: " + source.error};
  if (!cluster.error.empty()) return {"can't be read in the cluster: " + cluster.error};
  if (!source.exists() || !cluster.exists()) {
    // Tolerate a key that is missing on one side if it is about to expire on the other, because the
    // two sides don't expire it at the same instant.
    constexpr std::uint64_t kSoonMs = 1000;
    const std::uint64_t expires_ms = std::max(source.expires_ms, cluster.expires_ms);
    if (expires_ms != 0 && expires_ms <= now_ms + kSoonMs) return {};
    return {source.exists()    ? "is missing in the cluster"
            : cluster.exists() ? "is only in the cluster"
                               : ""};
  }
  KeyDifference difference =
      difference_of_values(source, cluster, now_ms, FieldExpiries::kCompared);
  const auto [earlier_ms, later_ms] = std::minmax(source.expires_ms, cluster.expires_ms);
  if (!difference.text.empty() || later_ms - earlier_ms <= tolerance_ms) return difference;
  const auto when = [](std::uint64_t ms) { return ms == 0 ? "never" : "at " + std::to_string(ms); };
  return {"expires " + when(source.expires_ms) + " at the source, and " + when(cluster.expires_ms) +
          " in the cluster"};
}

}  // namespace holdfast::tools::importing
