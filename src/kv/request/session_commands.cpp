#include <expected>

#include "base/check.hpp"
#include "base/checksum.hpp"
#include "base/integer.hpp"
#include "kv/commands/rows.hpp"
#include "kv/core/text.hpp"
#include "kv/request/request.hpp"
#include "kv/request/slot_guard.hpp"
#include "kv/request/state_limits.hpp"
#include "kv/request/transaction.hpp"
#include "kv/state/sessions.hpp"
#include "resp/errors.hpp"

// SESSION and ONCE, see docs/exactly-once.md.

namespace holdfast::kv {
namespace {

Reply no_session(const Sessions& sessions, std::uint64_t id) {
  const std::string number = std::to_string(id);
  return id > sessions.last_id()
             ? Reply::error(resp::ErrorCode::kNoSession, {"there never was a session " + number})
             : Reply::error(resp::ErrorCode::kNoSession,
                            {"session " + number +
                             " is not open: it has expired, was closed, or never was"});
}

Reply stale_request(const Once& once, const Session& session) {
  return Reply::error(
      resp::ErrorCode::kStaleRequest,
      {"request " + std::to_string(once.request) + " is below the lowest awaited " +
       std::to_string(session.lowest_awaited) + "; it is not executed and its reply is not kept"});
}

Reply session_full(const Session& session) {
  return Reply::error(resp::ErrorCode::kSessionFull,
                      {std::to_string(session.replies.size()) +
                       " replies are kept; send ACK <lowest still awaited>"});
}

Reply request_reused(const Once& once) {
  return Reply::error(resp::ErrorCode::kRequestReused, {"request " + std::to_string(once.request) +
                                                        " of this session was another command"});
}

// Covers the database, the command's name, regardless of case, and its arguments.
std::uint64_t fingerprint(const Call& call) {
  if (const auto transaction = parse_transaction(call.args)) return fingerprint_of(*transaction);
  std::uint64_t sum =
      checksum(call.row->name, call.args.size() + (std::uint64_t{call.database} << 32));
  for (const auto arg : call.args.subspan(1)) sum = checksum(arg, sum);
  return sum;
}

Reply decode_recorded(const RecordedReply& recorded) {
  Reader in(recorded.encoded.view());
  Reply reply = decode_reply(in);
  CHECK(in.finished());
  return reply;
}

// REQUIRES: the call is valid.
Reply execute_in_session(const Call& call, Execution& execution) {
  const Once& once = *call.once;
  const Command& command = *call.row;
  Session* session = execution.sessions.find(once.session);
  if (session == nullptr) return no_session(execution.sessions, once.session);
  execution.sessions.touch(*session, execution.session_time_ms);
  execution.sessions.acknowledge(*session, once.lowest_awaited);
  if (once.request < session->lowest_awaited) return stale_request(once, *session);

  std::uint64_t command_fingerprint = fingerprint(call);
  // The reply of a script may contain keys that another user must not read.
  if (const auto& user = execution.limits.user)
    command_fingerprint = checksum(*user, command_fingerprint);
  if (const auto* recorded = Sessions::find_reply(*session, once.request)) {
    return recorded->command == command_fingerprint ? decode_recorded(*recorded)
                                                    : request_reused(once);
  }
  // Reads are not recorded. Executing them again does no harm, and their replies may be large.
  if (!command.is_write()) return execute_request(command, execution, call.args);
  SlotGuard* const slots = execution.slots;
  if (slots != nullptr && !slots->admits_in(*session)) return *slots->refusal();
  if (execution.sessions.is_full(*session)) return session_full(*session);

  Reply reply = execute_request(command, execution, call.args);
  // The client still waits. Its node sends the same request again when there is something.
  if (command.has(flag::kBlocking) && reply.is_null()) return reply;
  // The same request may be sent again when there is memory. A node whose memory is full must also
  // not fill it further with these replies.
  if (execution.is_refused_for_memory) return reply;
  if (slots != nullptr && slots->refusal()) return reply;
  // The command may have closed or changed the session.
  session = execution.sessions.find(once.session);
  const bool is_open = session != nullptr && once.request >= session->lowest_awaited &&
                       Sessions::find_reply(*session, once.request) == nullptr;
  if (!is_open) return reply;
  execution.sessions.record(*session, once.request, command_fingerprint, reply,
                            slots == nullptr ? std::nullopt : slots->slot_of_reply());
  if (!Sessions::is_small(*session))
    execution.sessions.displace(*session, recorded_bytes_max(execution));
  return reply;
}

Reply describe(const Session& session, std::uint64_t session_time_ms) {
  return Reply::map({Reply::bulk("id"), size_reply(session.id),                          //
                     Reply::bulk("lowest-awaited"), size_reply(session.lowest_awaited),  //
                     Reply::bulk("replies"), size_reply(session.replies.size()),         //
                     Reply::bulk("reply-bytes"), size_reply(session.reply_bytes),        //
                     Reply::bulk("idle-ms"), size_reply(session_time_ms - session.used_ms)});
}

// A well-formed ONCE does not get here; see Call.
Reply do_once(Execution&, Args args) {
  auto once = parse_once(args);
  CHECK(!once);
  return std::move(once.error());
}

Reply do_session(Execution& execution, Args args) {
  if (same_word(args[1], "open")) {
    const ShardId shard = execution.shards.own;
    if (args.size() > (shard ? 3 : 2)) return wrong_arity("session|open");
    return size_reply(execution.sessions.open(execution.index, execution.session_time_ms, shard));
  }
  const bool close = same_word(args[1], "close");
  if (!close && !same_word(args[1], "info")) {
    return Reply::error(resp::ErrorCode::kUnknownSubcommand,
                        {"'" + printable(args[1], 128) +
                         "'. Try SESSION OPEN, SESSION CLOSE <id> or SESSION INFO <id>."});
  }
  if (args.size() != 3) return wrong_arity(close ? "session|close" : "session|info");
  const std::int64_t number = parse_integer(args[2]).value_or(0);
  if (number <= 0) return not_an_integer();
  const auto id = static_cast<std::uint64_t>(number);
  if (close && execution.sessions.close(id)) return Reply::ok();
  const Session* session = execution.sessions.find(id);
  return session == nullptr ? no_session(execution.sessions, id)
                            : describe(*session, execution.session_time_ms);
}

}  // namespace

// ONCE itself reaches no limit, because a repeated request must get its recorded reply.
Reply execute_once(const Call& call, Execution& execution) {
  if (call.row == nullptr) return unknown_command(call.args);
  if (!call.is_valid()) return wrong_arity(call.row->name);
  if (call.row->has(flag::kAlone)) {
    return Reply::error("ERR '" + std::string(call.row->name) + "' is not allowed in ONCE");
  }
  // The session must not record this error, because it is unchanged on nodes that don't know the
  // command.
  if (!has(execution.rules, call.row->feature)) return not_in_force(call.args[0]);
  return execute_in_session(call, execution);
}

// clang-format off
constexpr Command kSessionCommands[] = {
    {.name = "once", .arity = -4,
     .flags = kNoScript | flag::kMovableKeys | flag::kOnce | flag::kAlone, .run = do_once,
     .since = "0.1.0", .syntax = "session request [ACK lowest] command [argument ...]",
     .summary = "Executes a command at most once, however often it is sent."},
    // A client that uses ONCE needs a session before it can delete keys.
    {.name = "session", .arity = -2, .flags = kFrees | kNoScript | flag::kAlone,
     .reach = Reach::kSessions, .run = do_session,
     .since = "0.1.0", .syntax = "OPEN [key] | CLOSE session | INFO session",
     .summary = "Opens, closes or describes a session for ONCE."},
};
// clang-format on
extern constexpr Rows kSessionRows{group::kSessions, feature::kStrings, kSessionCommands};

}  // namespace holdfast::kv
