#include "node/shards/span_watch.hpp"

#include <algorithm>

#include "frontend/text.hpp"
#include "kv/request/slot_guard.hpp"
#include "kv/request/transaction.hpp"

namespace holdfast::node {

namespace {

// Names the command, its first key, and the first one in another slot.
std::string example_of(const kv::Call& call) {
  std::vector<std::string_view> keys;
  const auto note_keys = [&](const kv::Call& part) {
    if (!part.is_valid()) return;
    kv::for_each_key(part.row->keys, part.args, [&](std::size_t at) {
      if (keys.empty() || (keys.size() == 1 && key_slot(keys[0]) != key_slot(part.args[at])))
        keys.push_back(part.args[at]);
    });
  };
  note_keys(call);
  const auto transaction = kv::parse_transaction(call.args);
  for (const kv::Args words : transaction ? transaction->commands : std::vector<kv::Args>())
    note_keys(kv::parse_logged_call(words));
  std::string text = transaction               ? "MULTI"
                     : call.row->is_internal() ? "WATCH"
                                               : frontend::shown_name(call.row->name);
  for (const std::string_view key : keys) text += " " + frontend::quoted(key);
  return text;
}

}  // namespace

SpanWatch::SpanWatch(Context& node)
    : node_(node), with_second_shard_{kHomeShard, {{kHomeShard, {}}, {ShardId(2), {}}}} {}

void SpanWatch::note(const kv::Call& call) {
  constexpr std::size_t kExamplesMax = 3;
  if (!call.is_valid()) return;
  const kv::Command& row = *call.row;
  const bool may_span = row.keys.last != row.keys.first || row.names_database_from != nullptr ||
                        row.has(kv::flag::kMovableKeys | kv::flag::kTransaction);
  if (!may_span || kv::SlotGuard(with_second_shard_).admits(call)) return;
  ++node_.spans.requests;
  last_at_ = node_.now();
  if (shown_.size() == kExamplesMax || std::ranges::count(shown_, &row) > 0) return;
  node_.spans.examples += (shown_.empty() ? "" : ", ") + example_of(call);
  shown_.push_back(&row);
}

void SpanWatch::end_turn(Instant now) {
  if (shown_.empty()) return;
  if (now - last_at_ < std::chrono::days(1) && !node_.replica.machine().shards().has_several())
    return;
  node_.spans = {};
  shown_.clear();
}

}  // namespace holdfast::node
