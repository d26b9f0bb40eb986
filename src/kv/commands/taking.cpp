#include "kv/commands/taking.hpp"

namespace holdfast::kv {

void note_taken(Execution& execution, std::string_view key, End end, std::span<const Reply> items) {
  TakenElements* taken = execution.taken;
  if (taken == nullptr) return;
  const Entry& entry = *execution.keyspace().tables().find(key);
  taken->database = execution.database;
  taken->key = key;
  taken->type = entry.type();
  taken->expires_ms = entry.expires_ms();
  for (const Reply& item : items) {
    if (const auto* text = std::get_if<Reply::Bulk>(&item.value)) {
      taken->elements.push_back({.value = std::string(text->bytes.view()), .end = end});
    } else {
      taken->elements.back().score = std::get<Reply::Double>(item.value).value;
    }
  }
}

}  // namespace holdfast::kv
