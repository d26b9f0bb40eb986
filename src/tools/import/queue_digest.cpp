#include "tools/import/queue_digest.hpp"

#include "base/checksum.hpp"

namespace holdfast::tools::importing {
namespace {

// Hashes a sequence of strings and numbers.
struct ChainedHash {
  void add(std::string_view text) { value = checksum(text, value); }
  void add(std::uint64_t number) {
    add(std::string_view(reinterpret_cast<const char*>(&number), sizeof(number)));
  }
  void add(collection::StreamId id) {
    add(id.ms);
    add(id.seq);
  }

  std::uint64_t value = 0;
};

std::uint64_t hash_of_entry(collection::StreamId id, std::span<const std::string_view> fields) {
  ChainedHash hash;
  hash.add(id);
  for (const std::string_view text : fields) hash.add(text);
  return hash.value;
}

}  // namespace

void drop_elements(kv::Content& queue) {
  auto* stream = kv::find_in<collection::Stream>(queue);
  collection::Garbage garbage;
  if (stream == nullptr) {
    queue = collection::List();
  } else if (stream->count() > 0) {
    stream->trim(0, stream->count(), garbage);
  }
}

QueueDigest QueueDigest::of(const kv::Content& queue) {
  QueueDigest digest(kv::type_of(queue));
  digest.add_elements(queue);
  if (const auto* stream = kv::find_in<collection::Stream>(queue)) digest.set_groups(*stream);
  return digest;
}

void QueueDigest::add_elements(const kv::Content& part) {
  constexpr auto kForward = collection::Direction::kForward;
  if (const auto* list = kv::find_in<collection::List>(part)) {
    list->visit(0, list->count(), kForward, [&](std::string_view text) { add_element(text); });
    return;
  }
  const auto& stream = *kv::find_in<collection::Stream>(part);
  stream.visit(0, stream.count(), kForward, [&](const collection::Stream::Entry& entry) {
    ChainedHash hash;
    hash.add(entry.id);
    entry.fields.visit([&](std::string_view name, std::string_view value) {
      hash.add(name);
      hash.add(value);
    });
    elements_ += hash.value;
    ++count_;
  });
}

void QueueDigest::add_element(std::string_view element) {
  elements_ = checksum(element, elements_);
  ++count_;
}

void QueueDigest::add_entry(collection::StreamId id, std::span<const std::string_view> fields) {
  elements_ += hash_of_entry(id, fields);
  ++count_;
}

void QueueDigest::remove_entry(collection::StreamId id, std::span<const std::string_view> fields) {
  elements_ -= hash_of_entry(id, fields);
  --count_;
}

void QueueDigest::set_groups(const collection::Stream& stream) {
  ChainedHash hash;
  hash.add(stream.last_id);
  for (const auto& [name, group] : stream.groups) {
    hash.add(name);
    hash.add(group.last_delivered);
    hash.add(group.pending());
    group.visit_pending(0, group.pending(), [&](const collection::ConsumerGroup::Pending& pending) {
      hash.add(pending.id);
      hash.add(pending.consumer);
    });
  }
  groups_ = hash.value;
}

}  // namespace holdfast::tools::importing
