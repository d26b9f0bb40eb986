// Commands whose reply can take long: BLPOP and the like (see kv/machine/waiting.hpp), WAIT and
// WAITAOF, and all commands during CLIENT PAUSE.

#include <algorithm>
#include <utility>

#include "base/integer.hpp"
#include "frontend/connection.hpp"
#include "frontend/text.hpp"
#include "kv/core/key_positions.hpp"
#include "kv/core/placed_command.hpp"

namespace holdfast::frontend {

namespace {

using kv::Reply;
using Path = ReplyQueue::Path;

// A timeout of zero means that the client waits forever.
Instant deadline_of(Instant since, std::uint64_t timeout_ms) {
  constexpr std::uint64_t kCenturyMs = std::uint64_t{100} * 365 * 24 * 60 * 60 * 1000;
  const bool is_forever = timeout_ms == 0 || timeout_ms > kCenturyMs;
  return is_forever ? Instant::max() : since + std::chrono::milliseconds(timeout_ms);
}

}  // namespace

// Called before a data command is submitted. If the command may wait, sets wait_. Returns true if
// it need not be submitted now, because others wait for the same keys already. Then the client
// tries when it is its turn, or when its timeout has passed.
//
// Two kinds of commands always try at once: those of streams, because XREAD takes nothing away from
// others and XREADGROUP creates its consumer, and a request with ONCE, whose reply may be recorded.
bool Connection::begins_to_wait(std::uint64_t request, const kv::CommandSpec& spec, kv::Args args,
                                kv::Args placed) {
  const kv::CommandSpec* executed = kv::keyed_command(spec, args).spec;
  if (executed == nullptr || (executed->flags & kv::flag::kBlocking) == 0) return false;
  const bool is_of_streams = executed->group == "stream";
  const auto is_block = [](std::string_view word) { return same_word(word, "block"); };
  if (is_of_streams && std::ranges::none_of(args, is_block)) return false;
  wait_ = Wait{.request = request,
               .path = replies_.path_of(request),
               .words = {placed.begin(), placed.end()},
               .since = now_,
               .place = services_.shared.waiters.take_place()};
  if (executed != &spec || is_of_streams) return false;
  auto waiting = services_.machine.waiting_of(wait_->words);
  if (!waiting || !services_.shared.waiters.has_idle(waiting->awaited)) return false;
  wait_->is_trying = wait_->has_tried = false;
  services_.shared.waiters.add(client_.id, wait_->place, std::move(waiting->awaited),
                               deadline_of(now_, waiting->timeout_ms));
  return true;
}

// Called with the reply to a try. Returns false if the client gets this reply.
bool Connection::keeps_waiting(Reply& reply) {
  Waiters& waiters = services_.shared.waiters;
  wait_->is_trying = false;
  if (reply.is_null() && client_.closing) return leave_unanswered(), true;
  if (reply.is_null() && wait_->end) {
    reply = std::move(*wait_->end);
  } else if (reply.is_null() && waiters.contains(client_.id)) {
    return waiters.found_nothing(client_.id), true;
  } else if (reply.is_null()) {
    if (auto waiting = services_.machine.waiting_of(wait_->words)) {
      waiters.add(client_.id, wait_->place, std::move(waiting->awaited),
                  deadline_of(wait_->since, waiting->timeout_ms));
      return true;
    }
  }
  waiters.remove(client_.id);
  wait_.reset();
  client_.awaited_index = {};
  return false;
}

bool Connection::try_again(Instant now) {
  if (!wait_ || wait_->is_trying) return false;
  now_ = now;
  const auto words = views(wait_->words);
  if (wait_->local != nullptr) {
    if (needs_more_nodes(*wait_->local, words)) return false;
    complete(now, wait_->request, run_now(*wait_->local, words));
    return true;
  }
  if (client_.is_restricted) {  // maybe only since the client began to wait
    const kv::PlacedCommand placed(words);
    if (auto refusal = refuse_access(*kv::find_command(placed.words), placed.words)) {
      complete(now, wait_->request, std::move(*refusal));
      return true;
    }
  }
  wait_->is_trying = wait_->has_tried = true;
  const replica::RequestKey key{client_.id, wait_->request};
  wait_->path == Path::kLog ? services_.replica.submit(key, Write{words})
                            : services_.replica.submit(key, Read{words, {}, long_read_encoder()});
  return false;
}

// A client that never tried tries now. Otherwise, a node that is behind could reply that there is
// nothing, although an element was added long before.
bool Connection::end_wait(Instant now, Reply reply) {
  if (!wait_) return false;
  now_ = now;
  // WAIT also replies with a number if that is too low.
  const bool counts = wait_->local != nullptr && !reply.is_error();
  wait_->end = counts ? run_now(*wait_->local, views(wait_->words)) : std::move(reply);
  if (!wait_->has_tried && try_again(now)) return true;
  if (!wait_->is_trying) complete(now, wait_->request, Reply::null());
  return true;
}

void Connection::end_of_input() {
  input_ended_ = true;
  if (!wait_) return;
  client_.closing = true;  // so the commands behind this one are not executed
  if (!wait_->is_trying) {
    leave_unanswered();
  } else if (wait_->path == Path::kLog) {
    services_.replica.cancel_write({client_.id, wait_->request});
  }
}

void Connection::leave_unanswered() {
  services_.shared.waiters.remove(client_.id);
  replies_.drop_last();
  wait_.reset();
}

// Whether WAIT or WAITAOF must wait. They run when the client's earlier writes were answered, so a
// majority of the nodes has them. Only the leader learns about more nodes.
bool Connection::needs_more_nodes(const LocalCommand& command, kv::Args args) {
  if (client_.has_unknown_write) return false;
  const Reply reply = run_now(command, args);
  if (reply.is_error()) return false;
  const auto is_below = [](const Reply& count, std::string_view wanted) {
    return std::get<std::int64_t>(count.value) < parse_integer(wanted).value_or(0);
  };
  const bool leads = services_.cluster.leader() == settings_.node;
  const auto* counts = std::get_if<Reply::Array>(&reply.value);
  if (counts == nullptr) return leads && is_below(reply, args[1]);
  return is_below((*counts)[0], args[1]) || (leads && is_below((*counts)[1], args[2]));
}

bool Connection::run_wait(const LocalCommand& command, kv::Args args) {
  if (!needs_more_nodes(command, args)) return add_reply(execute_local(command, args)), true;
  client_.last_command = command.spec.name;
  client_.awaited_index = services_.replica.status().commit_index;
  const auto request =
      replies_.expect(Path::kRead, next_form(), request_bytes(args), command.spec.name);
  wait_ = Wait{.request = request,
               .path = Path::kRead,
               .local = &command,
               .words = {args.begin(), args.end()},
               .since = now_,
               .is_trying = false};
  const auto timeout_ms = parse_unsigned<std::uint64_t>(args.back()).value_or(0);
  services_.shared.waiters.add(client_.id, services_.shared.waiters.take_place(), {},
                               deadline_of(now_, timeout_ms));
  return true;
}

void Connection::end_pause(Instant now) {
  now_ = now;
  if (hold_ == Hold::kUntilPauseEnds) process_input();
}

// CLIENT UNPAUSE always runs. In Redis, nobody can end a pause of all commands.
bool Connection::is_paused(kv::Args args) const {
  if (!services_.shared.pause || services_.shared.pause->until <= now_) return false;
  if (!services_.shared.pause->only_writes) {
    return args.size() != 2 || !same_word(args[0], "client") || !same_word(args[1], "unpause");
  }
  if (!same_word(args[0], "exec")) return may_write(args);
  return std::ranges::any_of(client_.transaction.commands(),
                             [this](const auto& words) { return may_write(views(words)); });
}

// Whether the command must wait for the end of CLIENT PAUSE WRITE. As in Redis, PFCOUNT counts as a
// write because of the "RW" in its table row, and the commands that load or remove scripts don't.
bool Connection::may_write(kv::Args args) const {
  const kv::CommandSpec* spec = kv::find_command(args);
  if (spec == nullptr || !kv::arity_matches(*spec, args.size())) return false;
  if (spec->name.starts_with("script|")) return false;
  return spec->is_write() ? !services_.machine.has_no_writes_flag(args)
                          : spec->keys.use.starts_with("RW");
}

}  // namespace holdfast::frontend
