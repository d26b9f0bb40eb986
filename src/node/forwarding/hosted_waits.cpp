#include "node/forwarding/hosted_waits.hpp"

#include "base/patience.hpp"
#include "frontend/core/text.hpp"
#include "frontend/replies/reply_writer.hpp"
#include "kv/request/command_table.hpp"
#include "node/forwarding/hosted_requests.hpp"
#include "resp/errors.hpp"

namespace holdfast::node {
namespace {

using TryKind = frontend::FarRequest::Kind;
using WakeKind = frontend::WakeUp::Kind;

bool only_reads(const kv::Call& call) {
  return !call.outer()->is_write();
}

}  // namespace

void HostedWaits::receive(std::uint64_t client, const forwarded::Request& request,
                          const kv::Call& call) {
  const TryKind kind = request.how.kind;
  if (const auto old = waits_.find(client); old != waits_.end()) {
    const bool goes_on =
        old->second.number == request.number && old->second.request == 0 && kind != TryKind::kWait;
    if (!goes_on) end(client);
  }
  Wait& wait = waits_[client];
  const bool has_place = waiters().contains(client);
  if (has_place && !wait.due && kind == TryKind::kTry)
    return send_to(streams_, client, forwarded::Answer{request.id, kv::Reply::null_array()});

  if (wait.due) called_.erase({*wait.due, client});
  wait = {.number = request.number,
          .command = kv::encoded_command(kv::LoggedWords(call).words()),
          .how = request.how,
          .answer_id = request.id,
          .is_reader = only_reads(call)};
  if (has_place || kind == TryKind::kLastTry || wait.is_reader) {
    submit(client, wait, call);
  } else {
    begin(client, wait, call);
  }
}

bool HostedWaits::is_futile(const kv::Call& call, const std::optional<kv::Waiting>& how) const {
  return how && !call.once && how->futile_until_ms > node_.unix_ms() &&
         !services_.machine.import_state().is_active();
}

// Submits the first attempt of a blocking command. If the command would find nothing, or would take
// an element ahead of clients that already wait, only a read-only EXISTS (a "look") is submitted,
// which needs no log entry.
void HostedWaits::begin(std::uint64_t client, Wait& wait, const kv::Call& call) {
  std::vector<std::string> words(call.words.begin(), call.words.end());
  const auto how = services_.machine.waiting_of(call, words);
  if (!how || how->awaited.empty()) return submit(client, wait, call);
  const bool queues = !call.once && !call.has(kv::flag::kWaitsIfAsked) &&
                      (waiters().has_idle(how->awaited) ||
                       (waiters().has_any(how->awaited) && is_futile(call, how)));
  wait.may_try = wait.how.kind != TryKind::kWait && !queues;
  if (wait.may_try && !is_futile(call, how)) return submit(client, wait, call);

  const std::array<std::string_view, 2> exists{"exists", how->awaited.front().key};
  kv::Call look = kv::parse_call(exists);
  look.database = call.database;
  wait.is_looking = true;
  submit(client, wait, look);
}

void HostedWaits::submit(std::uint64_t client, Wait& wait, const kv::Call& call,
                         Duration max_stale) {
  wait.request = ++last_request_;
  if (!only_reads(call))
    return services_.replica.submit({client, wait.request}, frontend::Write{call});
  const auto protocol = wait.answer_id == 0 ? std::nullopt : wait.how.long_read_protocol;
  services_.replica.submit(
      {client, wait.request},
      frontend::Read{call, max_stale, protocol ? frontend::encoder_for(*protocol) : nullptr});
}

void HostedWaits::complete(replica::Completion&& completion) {
  const std::uint64_t client = completion.key.client;
  const auto found = waits_.find(client);
  if (found == waits_.end() || found->second.request != completion.key.request) return;
  Wait& wait = found->second;
  kv::Reply& reply = completion.reply;
  wait.request = 0;
  if (wait.how.is_cached) listeners_.remember_keys(completion);
  if (wait.is_looking && !reply.is_error()) reply = kv::Reply::null_array();
  if (reply.is_null() && !completion.encoded && !wait.is_ended)
    return found_nothing(client, wait, std::move(reply));

  // Turn LOADING into a refusal, so that the client's node retries, here or at another node.
  if (reply.is_error(resp::ErrorCode::kLoading))
    reply = kv::Reply::refused({kv::Refusal::Kind::kOutOfOrder});
  if (wait.answer_id == 0) {
    const WakeKind kind = reply.refusal() ? WakeKind::kWaitAgain : WakeKind::kReply;
    tell(client, wait, {kind, std::move(reply)});
  } else {
    const bool comes_again =
        reply.refusal().kind == kv::Refusal::Kind::kEpochClosed && !wait.is_ended;
    completion.key.request = std::exchange(wait.answer_id, 0);
    send_to(streams_, client, answer_of(std::move(completion)));
    if (comes_again && waiters().contains(client)) return await_try(client, wait);
  }
  forget(client);
}

void HostedWaits::found_nothing(std::uint64_t client, Wait& wait, kv::Reply reply) {
  forwarded::Answer answer{wait.answer_id, std::move(reply)};
  const auto logged = kv::decoded_command(wait.command);
  const kv::Call call = kv::parse_logged_call(logged);
  std::vector<std::string> words(call.words.begin(), call.words.end());
  auto how = services_.machine.waiting_of(call, words);
  const bool is_certain = !std::exchange(wait.is_looking, false) || is_futile(call, how);
  if (!is_certain && wait.may_try) return submit(client, wait, call);

  wait.answer_id = 0;
  if (waiters().contains(client)) {
    waiters().found_nothing(client);
  } else if (how) {
    if (wait.how.place == 0) wait.how.place = waiters().take_place();
    waiters().add(client, wait.how.place, std::move(how->awaited), Instant::max());
    const auto fixed = frontend::views(words);
    wait.command = kv::encoded_command(kv::LoggedWords(call.with(fixed)).words());
    answer.wait = frontend::FarWait{std::move(words), wait.how.place, is_certain};
  } else {
    forget(client);
  }
  if (answer.id != 0) send_to(streams_, client, std::move(answer));
}

// Handles a blocked client whose key has new data. XREAD is executed here at once, because the next
// log entry may delete that data. For any other command, the client's node is asked to retry.
void HostedWaits::wake(std::uint64_t client) {
  Wait& wait = waits_.at(client);
  if (wait.request != 0) return;
  if (wait.is_reader)
    return submit(client, wait, kv::parse_logged_call(kv::decoded_command(wait.command)),
                  Duration::max());
  await_try(client, wait);
  tell(client, wait, {waiters().tries_early(client) ? WakeKind::kTryEarly : WakeKind::kTry});
}

void HostedWaits::await_try(std::uint64_t client, Wait& wait) {
  wait.due = wait.due.value_or(node_.now() + stretched(frontend::RemoteWaiters::kPatience));
  called_.emplace(*wait.due, client);
}

// Dequeues a blocked client, and tells the client's node to start the wait again. Does nothing if
// that node still awaits the answer to an attempt (`answer_id`). The answer will then report any
// obstacle, such as a moved slot.
void HostedWaits::send_back(std::uint64_t client) {
  const auto found = waits_.find(client);
  if (found == waits_.end() || found->second.answer_id != 0) return;
  tell(client, found->second, {WakeKind::kWaitAgain});
  forget(client);
}

void HostedWaits::end(std::uint64_t client) {
  const auto found = waits_.find(client);
  if (found == waits_.end()) return;
  Wait& wait = found->second;
  if (wait.request != 0 && wait.how.may_write && !wait.is_looking) {
    wait.is_ended = true;
    return services_.replica.cancel_write({client, wait.request});
  }
  if (wait.answer_id != 0)
    send_to(streams_, client, forwarded::Answer{wait.answer_id, kv::Reply::null_array()});
  forget(client);
}

void HostedWaits::detach(std::uint64_t stream) {
  for (const std::uint64_t client : clients_of(stream, waits_)) {
    end(client);
    forget(client);
  }
}

void HostedWaits::end_turn(Instant now) {
  while (next_deadline() <= now) {
    const std::uint64_t late = called_.extract(called_.begin()).value().second;
    for (const std::uint64_t client : clients_of(Downstream::id_of(late), waits_)) {
      if (!waits_.at(client).is_reader) send_back(client);
    }
  }
}

void HostedWaits::tell(std::uint64_t client, const Wait& wait, frontend::WakeUp wake_up) {
  send_to(streams_, client,
          forwarded::Woken{Downstream::number_of(client), wait.number, std::move(wake_up)});
}

// Removes the client, and requests another event-loop turn, since the next waiter may now be first.
void HostedWaits::forget(std::uint64_t client) {
  const auto wait = waits_.extract(client);
  if (!wait) return;
  if (const auto due = wait.mapped().due) called_.erase({*due, client});
  node_.has_work |= waiters().contains(client);
  waiters().remove(client);
}

}  // namespace holdfast::node
