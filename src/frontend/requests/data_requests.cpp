#include "frontend/requests/data_requests.hpp"

#include <utility>

#include "frontend/replies/reply_writer.hpp"
#include "frontend/requests/data_checks.hpp"
#include "frontend/requests/reporting.hpp"
#include "kv/request/transaction.hpp"

namespace holdfast::frontend {
namespace {

bool fits_log(const ConnectionContext& c, const kv::Call& read, const LogWork& before) {
  return !read.outer()->has(kv::flag::kOfThisNode) && !before.keeps_out(c.services.machine, read);
}

}  // namespace

bool may_write(const kv::StateMachine& machine, const kv::Call& call) {
  const kv::Command& spec = *call.outer();
  return spec.has(kv::flag::kRunsScript) ? !machine.is_read(call) : spec.writes(call.words);
}

std::optional<DataRequests::Path> DataRequests::choose_path(const kv::Call& call,
                                                            bool writes) const {
  if (writes) return Path::kLog;
  if (must_await_writes()) return std::nullopt;
  if (c_.out.replies.waiting(Path::kLog) > 0)
    return fits_log(c_, call, c_.log_work) ? std::optional(Path::kLog) : std::nullopt;
  const bool follows_others = producer_.follows_tries() || c_.executor->reads_through_log();
  return follows_others && fits_log(c_, call, {}) ? Path::kLog : Path::kRead;
}

bool DataRequests::must_await_writes() const {
  return c_.out.replies.waiting(Path::kLog) > 0 && c_.services.replica.is_log_blocked();
}

bool DataRequests::may_bypass_log() const {
  return c_.out.replies.waiting(Path::kLog) == 0 && !producer_.follows_tries() &&
         !c_.executor->reads_through_log() && !precedes_write();
}

// Whether the current read should go through the log, because a write follows soon in the input.
// The log then keeps the two in order, so the write need not wait for the read's reply. Blocking
// commands and those with an optional STORE don't count as writes, since they often only read.
bool DataRequests::precedes_write() const {
  constexpr int kLookAheadMax = 128;
  if (c_.parser.unread_bytes() == 0 || c_.out.replies.unanswered() > 0) return false;
  if (c_.max_stale() > Duration() || c_.client.is_no_touch) return false;
  std::string_view before;
  std::size_t offset = 0;
  for (int left = kLookAheadMax; left > 0; --left) {
    const std::string_view name = c_.parser.peek_name(offset);
    if (name.empty()) break;
    if (std::exchange(before, name) == name) continue;
    const kv::Command* row = kv::parse_call({&name, 1}).outer();
    if (row != nullptr && row->is_write() && !row->has(kv::flag::kBlocking) && !row->keys.may_store)
      return c_.services.replica.can_log_reads();
  }
  return false;
}

// With `read-mode local`, a short read need not wait for the end of the event-loop turn.
bool DataRequests::try_answer_at_once(kv::Call& call) {
  if (!c_.services.machine.request_limits().reads_locally || c_.out.replies.unanswered() > 0)
    return false;
  if (!call.has(kv::flag::kFast) || call.has(kv::flag::kBlocking) || c_.client.tracking.is_on)
    return false;
  call.reply_protocol = c_.client.protocol;
  std::optional<kv::Reply> reply = c_.services.replica.read_at_once(call);
  if (!reply) return false;
  c_.note_command(*call.row);
  c_.count_executed(*call.row, {}, *reply);
  note_time(c_, call, {});
  if (c_.client.wants_resp2_shapes()) choose_resp2_shapes(*reply);
  c_.add_reply(std::move(*reply));
  return true;
}

Verdict DataRequests::run(ClientCall& call, ReplyQueue::WatchRead* watch) {
  // Statistics and CLIENT LIST name the client's command, and not the read that WATCH makes.
  const kv::Command& spec = watch != nullptr ? find_local("watch")->spec : *call.outer();
  call.database = c_.client.database;
  call.is_no_touch = c_.client.is_no_touch;
  const bool writes = may_write(c_.services.machine, call);
  std::optional<Path> path = choose_path(call, writes);
  if (!path) return c_.earlier.hold_for_all();
  if (path == Path::kLog) {
    if (const Verdict verdict = c_.hold_for_log(); !verdict.passes()) return verdict;
  }
  if (!c_.executor->admits(call)) return Verdict::hold(*c_.executor);
  if (auto refusal = c_.executor->refuse(call)) {
    c_.note_command(spec);
    if (watch != nullptr) c_.client.transaction.fail_watch();
    return c_.reject(spec.name, std::move(*refusal));
  }
  if (path == Path::kRead && watch == nullptr && try_answer_at_once(call)) return Verdict::done();
  if (path == Path::kRead && precedes_write() && fits_log(c_, call, {})) {
    c_.log_work.clear();
    path = Path::kLog;
  }

  const std::uint64_t request = c_.expect(*path, c_.next_form(), spec, call.words);
  if (call.is_valid() && needs_script_limits(*call.row)) call.limits = script_limits(c_);
  if (watch != nullptr) {
    c_.out.replies.purpose_of(request).kind = std::move(*watch);
    ++c_.earlier.watches;
  } else if (c_.client.tracking.remembers_keys()) {
    c_.note_read_keys(request, call);
  }
  // The executor may take over the command to route it to a shard, and `blocked_` may take over a
  // blocking command. Any other command is submitted here.
  if (BlockedCommand::may_wait(call)) {
    if (!c_.executor->take(request, call, writes) && !blocked_.begin(request, call)) {
      c_.pops.mark(request, call);
      submit(request, call, *path);
    }
  } else {
    c_.pops.mark(request, call);
    if (!c_.executor->take(request, call, writes)) submit(request, call, *path);
  }
  return Verdict::done();
}

void DataRequests::submit(std::uint64_t request, kv::Call& call, Path path) {
  const replica::RequestKey key{c_.client.id, request};
  if (path == Path::kLog) {
    c_.note_work(call);
    return c_.services.replica.submit(key, Request(std::in_place_type<Write>, call, c_.now));
  }
  if (!call.has(kv::flag::kRunsScript)) call.reply_protocol = c_.client.protocol;
  c_.services.replica.submit(
      key, Request(std::in_place_type<Read>, call, c_.max_stale(), c_.long_read_encoder(), c_.now));
}

Verdict DataRequests::run_watch(kv::Args args) {
  const Transaction& transaction = c_.client.transaction;
  if (transaction.is_open())
    return c_.answer(kv::Reply::error("ERR WATCH inside MULTI is not allowed"));
  if (transaction.bytes() + Transaction::bytes_of(args) > c_.settings.transaction_bytes_max)
    return c_.answer(transaction_too_large(c_.settings));
  ReplyQueue::WatchRead watch;
  for (const auto key : args.subspan(1))
    watch.keys.push_back({c_.client.database, std::string(key)});
  std::vector<std::string_view> words(args.begin(), args.end());
  words[0] = kv::kVersions;
  ClientCall versions{kv::parse_logged_call(words)};
  return run(versions, &watch);
}

}  // namespace holdfast::frontend
