#include "frontend/core/spanning_requests.hpp"

#include <algorithm>

#include "frontend/core/text.hpp"
#include "kv/request/slot_guard.hpp"
#include "kv/request/transaction.hpp"

namespace holdfast::frontend {
namespace {

// If `call` is a transaction, returns its valid commands. Otherwise returns just `call`.
std::vector<kv::Call> commands_in_request(const kv::Call& call) {
  const auto transaction = kv::parse_transaction(call.args);
  if (!transaction) return {call};
  std::vector<kv::Call> parts;
  for (const kv::Args words : transaction->commands) {
    if (const kv::Call part = kv::parse_logged_call(words); part.is_valid()) parts.push_back(part);
  }
  return parts;
}

bool needs_all_shards(const kv::Call& call) {
  return kv::covers_all_shards(*call.row, call.database);
}

// Returns the command's name, its first key, and the first key that is in a different slot.
std::string spanning_example(const kv::Call& call) {
  const std::vector<kv::Call> parts = commands_in_request(call);
  std::string text = call.once ? "ONCE " : "";
  if (!call.has(kv::flag::kTransaction)) {
    text += call.row->is_internal() ? "WATCH" : shown_name(call.row->name);
  } else if (const auto whole = std::ranges::find_if(parts, needs_all_shards);
             whole != parts.end()) {
    return text + "MULTI with " + shown_name(whole->row->name);
  } else {
    text += "MULTI";
  }
  std::vector<std::string_view> keys;
  for (const kv::Call& part : parts) {
    kv::for_each_key(part.row->keys, part.args, [&](std::size_t at) {
      if (keys.empty() || (keys.size() == 1 && key_slot(keys[0]) != key_slot(part.args[at])))
        keys.push_back(part.args[at]);
    });
  }
  for (const std::string_view key : keys) text += " " + in_quotes(key);
  return text;
}

}  // namespace

bool SpanningRequests::is_refused(const kv::Call& call) const {
  const kv::Command& row = *call.row;
  if (call.once && needs_all_shards(call)) return true;
  if (row.has(kv::flag::kTransaction)) {
    const std::vector<kv::Call> parts = commands_in_request(call);
    const auto is_of_import = [](const kv::Call& part) {
      return part.row->name.starts_with("import|");
    };
    // An import batches unrelated writes, so its transactions say nothing about the application.
    if (std::ranges::any_of(parts, is_of_import)) return false;
    if (std::ranges::any_of(parts, needs_all_shards)) return true;
  }
  const bool may_span = row.keys.last != row.keys.first || row.names_database_from != nullptr ||
                        row.has(kv::flag::kMovableKeys | kv::flag::kTransaction);
  return may_span && !kv::SlotGuard::without_owners(two_shards_).admits(call);
}

bool SpanningRequests::note(const kv::Call& call) {
  constexpr std::size_t kExamplesMax = 3;
  if (!call.is_valid() || !is_refused(call)) return false;
  const bool is_splittable = call.has(kv::flag::kSplits) && !call.once;
  ++count_;
  if (is_splittable) ++splittable_count_;
  auto& shown = is_splittable ? splittable_shown_ : atomic_shown_;
  if (shown.size() == kExamplesMax || std::ranges::count(shown, call.row) > 0) return true;
  std::string& text = is_splittable ? examples_.splittable : examples_.atomic;
  text += (shown.empty() ? "" : ", ") + spanning_example(call);
  shown.push_back(call.row);
  return true;
}

}  // namespace holdfast::frontend
