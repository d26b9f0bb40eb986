#include "kv/store/shifted_times.hpp"

namespace holdfast::kv {
namespace {

void shift_field_expiries(collection::Hash& hash, TimeShift shift) {
  const collection::Hash old = hash.clone();
  old.visit(0, old.count(), [&](const collection::Hash::Field& field) {
    if (field.expires_ms != 0) hash.set_expiry(field.name, shift(field.expires_ms));
  });
}

void shift_group_times(collection::Stream& stream, TimeShift shift) {
  const collection::Stream old = stream.clone();
  for (const auto& [name, before] : old.groups) {
    collection::ConsumerGroup& group = stream.groups[name];
    before.visit_consumers(0, before.consumers(), [&](const auto& consumer) {
      group.set_consumer(consumer.shifted(shift));
    });
    before.visit_pending(0, before.pending(),
                         [&](const auto& pending) { group.set_pending(pending.shifted(shift)); });
  }
}

}  // namespace

bool has_inner_times(const Content& content) {
  if (const auto* hash = find_in<collection::Hash>(content)) return hash->expiring() > 0;
  const auto* stream = find_in<collection::Stream>(content);
  return stream != nullptr && !stream->groups.empty();
}

void shift_inner_times(const EntryHandle& entry, TimeShift shift) {
  if (!shift || entry->type() == Type::kString || !has_inner_times(entry->content())) return;
  Content& content = entry.edit();
  if (auto* hash = find_in<collection::Hash>(content)) shift_field_expiries(*hash, shift);
  if (auto* stream = find_in<collection::Stream>(content)) shift_group_times(*stream, shift);
}

Pair shifted_pair(Pair pair, TimeShift shift, std::string& buffer) {
  pair.expires_ms = shift(pair.expires_ms);
  if (!shift || (pair.type != Type::kHash && pair.type != Type::kStream)) return pair;
  buffer = pair.type == Type::kHash ? collection::Hash::shifted_piece(pair.value, shift)
                                    : collection::Stream::shifted_piece(pair.value, shift);
  pair.value = buffer;
  return pair;
}

}  // namespace holdfast::kv
