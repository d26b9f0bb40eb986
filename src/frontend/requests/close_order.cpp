#include "frontend/requests/close_order.hpp"

#include <algorithm>
#include <utility>

#include "frontend/core/text.hpp"
#include "frontend/requests/data_requests.hpp"
#include "frontend/requests/multi_exec.hpp"
#include "frontend/requests/shard_checks.hpp"
#include "resp/errors.hpp"

namespace holdfast::frontend {
namespace {

void remove_repeated_slots(std::vector<std::uint16_t>& slots) {
  if (slots.size() < 2) return;
  std::ranges::sort(slots);
  slots.erase(std::ranges::unique(slots).begin(), slots.end());
}

}  // namespace

CloseOrder::~CloseOrder() {
  if (close_ == 0) return;
  end_input();
  for (const Pending& write : pending_) {
    if (!write.is_answered) abandoned_.remove({Stage::kSubmitted, write.slot, close_});
  }
}

// Adds the slots that the command may use to `slots_`. A script may use undeclared keys, so it
// normally gets kAnySlot. But in database 0 of a store with several shards, a script is confined to
// the slot of its declared keys.
void CloseOrder::add_slots_of_command(const kv::Call& call, Uses uses,
                                      std::optional<std::uint32_t> database) {
  if (!call.is_valid() || (uses == Uses::kWrites && !call.row->writes(call.args))) return;
  has_write_ |= uses == Uses::kWrites;
  const kv::Command& row = *call.row;
  const std::size_t before = slots_.size();
  kv::for_each_key(row.keys, call.args,
                   [&](std::size_t at) { slots_.push_back(key_slot(call.args[at])); });
  const bool has_keys = slots_.size() > before;
  const bool script_is_free = row.has(kv::flag::kRunsScript) &&
                              !(has_keys && database == 0U && machine_.shards().has_several());
  const bool finds_its_keys =
      row.reach == kv::Reach::kAllKeys || row.reach == kv::Reach::kNamedSlot ||
      (row.has(kv::flag::kKeyPatterns | kv::flag::kReadsPrefix) && uses == Uses::kAll) ||
      (!has_keys && (row.names_database_from != nullptr || kv::is_of_indexes(row)));
  if (script_is_free || (finds_its_keys && !row.has(kv::flag::kPubsub))) slots_.push_back(kAnySlot);
}

void CloseOrder::add_slots(const ClientCall& call, Uses uses,
                           std::optional<std::uint32_t> database) {
  if (call.is(LocalCommand::Kind::kWatch) && uses == Uses::kAll) {
    for (const std::string_view key : call.args.subspan(1)) slots_.push_back(key_slot(key));
  }
  if (!call.executes_transaction()) return add_slots_of_command(call, uses, database);
  std::vector<std::string_view> words;
  for (const Transaction::Queued& queued : client_.transaction.commands()) {
    if (queued.local != nullptr && queued.local->spec.name == "select") database.reset();
    words.assign(queued.words.begin(), queued.words.end());
    add_slots_of_command({.words = words, .row = queued.row, .args = words}, uses, database);
  }
  if (uses == Uses::kWrites) return;
  for (const auto& [watched, version] : client_.transaction.watches())
    slots_.push_back(key_slot(watched.key));
}

// Whether the log alone keeps `call` behind the writes already submitted, so that `call` need not
// wait for them. A node's writes execute in the order of submission, even those that got UNKNOWN.
// So the result is true if `call` is a write, except in two cases:
// - With shards, an earlier write may be refused, and be retried after `call`.
// - A blocking command may begin with a read, which bypasses the log.
bool CloseOrder::is_ordered_by_log(const ClientCall& call) const {
  if (settings_.shard_listen || is_of_shards(settings_, machine_)) return false;
  if (call.executes_transaction()) return !only_reads(client_, call);
  return call.is_on_data() && may_write(machine_, call) && !BlockedCommand::may_wait(call);
}

Verdict CloseOrder::follow_abandoned(const ClientCall& call) {
  const bool is_stale_read = call.is_on_data() && !call.executes_transaction() &&
                             earlier_.max_stale(client_) > Duration() && !may_write(machine_, call);
  if (is_stale_read || !client_.authenticated) return Verdict::pass();
  // A write can't end while the log is blocked. A backup must work then, and it begins with DBSIZE.
  if (same_word(call.args[0], "dbsize") && replica_.is_log_blocked()) return Verdict::pass();
  if (!follows_) follows_ = abandoned_.last_close();
  const std::uint64_t until = close_ == 0 ? *follows_ : std::min(*follows_, close_ - 1);
  slots_.clear();
  add_slots(call, Uses::kAll, client_.database);

  // This connection may itself be closed (`close_ != 0`). A timeout would then drop its command,
  // and no client would see the error. So the timeout restarts whenever a write of a closed
  // connection is executed.
  Instant since = waits_since_.value_or(now_);
  if (close_ != 0) since = std::max(since, abandoned_.progress_at());
  const Instant deadline = since + settings_.replica.request_timeout;
  const auto waits_for = [&](Stage stage) {
    return abandoned_.wait(client_.id, stage, slots_, until);
  };
  if (!waits_for(Stage::kInInput) && (is_ordered_by_log(call) || !waits_for(Stage::kSubmitted))) {
    waits_since_.reset();
    return Verdict::pass();
  }
  waits_since_ = since;
  if (now_ >= deadline) return give_up(call);
  abandoned_.wake_at(client_.id, deadline);
  return Verdict::hold(*this);
}

Verdict CloseOrder::give_up(const ClientCall& call) {
  // Let a pending WATCH finish before the transaction is reset below. Otherwise its keys would be
  // watched for the client's next transaction.
  if (earlier_.watches > 0) return earlier_.hold_for_all();
  follows_ = {};
  if (call.is(LocalCommand::Kind::kWatch)) client_.transaction.fail_watch();
  if (call.executes_transaction()) client_.transaction = {};
  return refusals_.reject(
      *call.spec(),
      kv::Reply::error(resp::ErrorCode::kClusterDown,
                       {"an earlier write to this slot, whose client has disconnected, has "
                        "not ended in time; the command was not executed"}));
}

void CloseOrder::note_submitted(std::uint64_t request) {
  if (has_write_ && slots_.empty()) keyless_ = request;
  remove_repeated_slots(slots_);
  for (const std::uint16_t slot : slots_) {
    pending_.push_back({request, slot});
    if (close_ != 0) abandoned_.add({Stage::kSubmitted, slot, close_}, client_.id);
  }
}

void CloseOrder::note_answer(const replica::Completion& completion) {
  // The log keeps this node's requests in order. So once this request has gone through the log,
  // earlier writes that got UNKNOWN (`doubtful_`) can no longer execute.
  if (completion.timings.was_in_log) doubtful_.clear();
  const std::uint64_t request = completion.key.request;
  if (request == keyless_) keyless_ = 0;
  auto write = pending_.begin();
  if (write != pending_.end() && write->request < request)
    write = std::ranges::lower_bound(pending_, request, {}, &Pending::request);
  for (; write != pending_.end() && write->request == request; ++write) {
    write->is_answered = true;
    const bool is_unknown = completion.reply.is_error(resp::ErrorCode::kUnknownOutcome);
    const AbandonedWrites::Write entered{Stage::kSubmitted, write->slot, close_};
    if (close_ == 0) {
      if (is_unknown) doubtful_.insert(write->slot);
    } else if (is_unknown) {
      abandoned_.remove_after_doubt(entered);
    } else {
      abandoned_.remove(entered);
      if (!completion.reply.is_error()) abandoned_.note_progress(now_);
    }
  }
  while (!pending_.empty() && pending_.front().is_answered) pending_.pop_front();
}

// A blocking command such as BLPOP may be dropped without a reply when its client disconnects. It
// is always the connection's last request, so only the end of pending_ is checked.
void CloseOrder::forget_dropped() {
  if (keyless_ >= replies_.next_number()) keyless_ = 0;
  while (!pending_.empty() && pending_.back().request >= replies_.next_number()) {
    if (close_ != 0) abandoned_.remove({Stage::kSubmitted, pending_.back().slot, close_});
    pending_.pop_back();
  }
}

// Adds the slots of the writes in the unexecuted input. A copy of the parser reads that input. The
// copy ignores the stricter limits for unauthenticated clients, as the input may contain an AUTH.
void CloseOrder::add_slots_of_input(const Input& input) {
  constexpr std::size_t kExaminedBytesMax = 16 << 20;
  if (!input.has_held_command && input.backlog.empty() && input.parser.unread_bytes() == 0) return;
  std::size_t bytes = input.parser.buffered_bytes();
  for (const std::string& chunk : input.backlog) bytes += chunk.size();
  if (bytes > kExaminedBytesMax) return slots_.push_back(kAnySlot);

  resp::RequestParser parser = input.parser;
  parser.set_limits({});
  for (const std::string& chunk : input.backlog) parser.feed(chunk);
  std::optional<std::uint32_t> database = client_.database;
  bool has_seen_exec = false;
  using enum resp::RequestParser::Event;
  auto event = input.has_held_command ? kCommand : parser.next();
  for (; event == kCommand || event == kTooLarge; event = parser.next()) {
    if (event == kTooLarge) continue;
    const ClientCall call = resolve(parser.args());
    if (same_word(call.args[0], "select")) database.reset();
    // Skip every EXEC but the first. For an EXEC, add_slots() looks at client_.transaction, which
    // holds only commands of the first transaction. The commands of later transactions are still in
    // the input, so this loop sees each of them.
    if (!call.executes_transaction() || !std::exchange(has_seen_exec, true))
      add_slots(call, Uses::kWrites, database);
  }
}

void CloseOrder::note_close(const Input& input) {
  if (close_ != 0) return;
  close_ = abandoned_.note_close();
  for (const Pending& write : pending_) {
    if (!write.is_answered) abandoned_.add({Stage::kSubmitted, write.slot, close_}, client_.id);
  }
  for (const std::uint16_t slot : std::exchange(doubtful_, {})) {
    abandoned_.add({Stage::kSubmitted, slot, close_}, client_.id);
    abandoned_.remove_after_doubt({Stage::kSubmitted, slot, close_});
  }
  if (client_.closing) return;
  slots_.clear();
  add_slots_of_input(input);
  remove_repeated_slots(slots_);
  input_ = slots_;
  for (const std::uint16_t slot : input_)
    abandoned_.add({Stage::kInInput, slot, close_}, client_.id);
}

void CloseOrder::end_input() {
  for (const std::uint16_t slot : input_) abandoned_.remove({Stage::kInInput, slot, close_});
  input_.clear();
}

}  // namespace holdfast::frontend
