#include <expected>

#include "base/check.hpp"
#include "base/checksum.hpp"
#include "base/integer.hpp"
#include "base/planted.hpp"
#include "kv/core/common_replies.hpp"
#include "kv/core/text.hpp"
#include "kv/machine/transaction.hpp"

// SESSION and ONCE, see docs/exactly-once.md.

namespace holdfast::kv {
namespace {

struct Once {
  std::uint64_t session = 0;
  std::uint64_t request = 0;
  std::uint64_t lowest_awaited = 0;  // zero: the client did not send ACK
  Args command;
};

std::optional<std::uint64_t> parse_positive(std::string_view text) {
  const auto n = parse_integer(text);
  if (!n || *n <= 0) return std::nullopt;
  return static_cast<std::uint64_t>(*n);
}

// ONCE session request [ACK lowest] command args…
std::expected<Once, Reply> parse_once(Args args) {
  if (args.size() < 4) return std::unexpected(wrong_arity("once"));
  const auto session = parse_positive(args[1]);
  const auto request = parse_positive(args[2]);
  if (!session || !request) return std::unexpected(not_an_integer());
  Once once{.session = *session, .request = *request, .command = args.subspan(3)};
  if (!same_word(args[3], "ack")) return once;
  if (args.size() < 6) return std::unexpected(wrong_arity("once"));
  const auto lowest_awaited = parse_positive(args[4]);
  if (!lowest_awaited) return std::unexpected(not_an_integer());
  if (*lowest_awaited > *request) {
    return std::unexpected(Reply::error("ERR ACK is above the number of the request itself"));
  }
  once.lowest_awaited = *lowest_awaited;
  once.command = args.subspan(5);
  return once;
}

Reply no_session(const Sessions& sessions, std::uint64_t id) {
  const std::string number = std::to_string(id);
  return id > sessions.last_id()
             ? Reply::error("NOSESSION there never was a session " + number)
             : Reply::error("NOSESSION session " + number +
                            " is not open: it has expired, was closed, or never was");
}

Reply stale_request(const Once& once, const Session& session) {
  return Reply::error("STALEREQUEST request " + std::to_string(once.request) +
                      " is below the lowest awaited " + std::to_string(session.lowest_awaited) +
                      "; it is not executed and its reply is not kept");
}

Reply session_full(const Session& session) {
  return Reply::error("SESSIONFULL " + std::to_string(session.replies.size()) +
                      " replies are kept; send ACK <lowest still awaited>");
}

Reply request_reused(const Once& once) {
  return Reply::error("REQUESTREUSED request " + std::to_string(once.request) +
                      " of this session was another command");
}

// The fingerprint covers only the commands of the transaction. When a client repeats a transaction,
// the versions of the watched keys may have changed, if only by the transaction itself. The replies
// of commands that the node answers by itself may differ as well.
std::uint64_t fingerprint_of_transaction(Args command) {
  const auto transaction = parse_transaction(command);
  CHECK_MSG(transaction.has_value(), "malformed transaction");
  std::uint64_t sum = checksum(kExec, transaction->commands.size());
  for (const Args words : transaction->commands) {
    const Args covered = words[0] == kLocalReply ? words.first(1) : words;
    for (const auto word : covered) sum = checksum(word, sum);
  }
  return sum;
}

// Covers the database, the command's name, regardless of case, and its arguments.
std::uint64_t fingerprint(std::uint32_t database, const CommandSpec& spec, Args command) {
  if (spec.name == kExec) return fingerprint_of_transaction(command);
  std::uint64_t sum = checksum(spec.name, command.size() + (std::uint64_t{database} << 32));
  for (const auto arg : command.subspan(1)) sum = checksum(arg, sum);
  return sum;
}

Reply decode_recorded(const RecordedReply& recorded) {
  Reader in(recorded.encoded.view());
  Reply reply = decode_reply(in);
  CHECK(in.finished());
  return reply;
}

// REQUIRES: `command` is known and has a valid number of arguments.
Reply execute_once(Execution& execution, const Once& once, const Command& command) {
  Session* session = execution.sessions.find(once.session);
  if (session == nullptr) return no_session(execution.sessions, once.session);
  execution.sessions.touch(*session, execution.session_time_ms);
  execution.sessions.acknowledge(*session, once.lowest_awaited);
  if (once.request < session->lowest_awaited) return stale_request(once, *session);

  std::uint64_t command_fingerprint = fingerprint(execution.database, command.spec, once.command);
  // The reply of a script may contain keys that another user must not read.
  if (const auto& user = execution.limits.user)
    command_fingerprint = checksum(*user, command_fingerprint);
  if (const auto* recorded = Sessions::find_reply(*session, once.request)) {
    if (planted(Bug::kRetryAppliedTwice)) return execute_request(command, execution, once.command);
    return recorded->command == command_fingerprint ? decode_recorded(*recorded)
                                                    : request_reused(once);
  }
  // Reads are not recorded. Executing them again does no harm, and their replies may be large.
  if (!command.spec.is_write()) return execute_request(command, execution, once.command);
  if (execution.sessions.is_full(*session)) return session_full(*session);

  Reply reply = execute_request(command, execution, once.command);
  // The client still waits. Its node sends the same request again when there is something.
  if ((command.spec.flags & flag::kBlocking) != 0 && reply.is_null()) return reply;
  if (planted(Bug::kPopNotRecorded) && command.spec.name == "lpop") return reply;
  // The same request may be sent again when there is memory. A node whose memory is full must also
  // not fill it further with these replies.
  if (execution.is_refused_for_memory) return reply;
  // The command may have closed or changed the session.
  session = execution.sessions.find(once.session);
  const bool is_open = session != nullptr && once.request >= session->lowest_awaited &&
                       Sessions::find_reply(*session, once.request) == nullptr;
  if (is_open) execution.sessions.record(*session, once.request, command_fingerprint, reply);
  return reply;
}

Reply describe(const Session& session, std::uint64_t session_time_ms) {
  const auto number = [](std::uint64_t n) { return Reply::integer(static_cast<std::int64_t>(n)); };
  return Reply::map({Reply::bulk("id"), number(session.id),                          //
                     Reply::bulk("lowest-awaited"), number(session.lowest_awaited),  //
                     Reply::bulk("replies"), number(session.replies.size()),         //
                     Reply::bulk("reply-bytes"), number(session.reply_bytes),        //
                     Reply::bulk("idle-ms"), number(session_time_ms - session.used_ms)});
}

Reply close_session(Sessions& sessions, std::uint64_t id) {
  return sessions.close(id) ? Reply::ok() : no_session(sessions, id);
}

}  // namespace

Args command_in_once(Args args) {
  if (args.empty() || !same_word(args[0], "once")) return {};
  const auto once = parse_once(args);
  return once ? once->command : Args();
}

Reply do_once(Execution& execution, Args args) {
  const auto once = parse_once(args);
  if (!once) return once.error();
  const Command* command = find_handler(once->command);
  if (command == nullptr) return unknown_command(once->command);
  if (!arity_matches(command->spec, once->command.size())) return wrong_arity(command->spec.name);
  if (!command->once) {
    return Reply::error("ERR '" + std::string(command->spec.name) + "' is not allowed in ONCE");
  }
  // The session must not record this error, because it is unchanged on nodes that don't know the
  // command.
  if (command->rules > execution.rules) return not_in_force(once->command);
  return execute_once(execution, *once, *command);
}

Reply do_session(Execution& execution, Args args) {
  if (same_word(args[1], "open")) {
    if (args.size() != 2) return wrong_arity("session|open");
    return Reply::integer(static_cast<std::int64_t>(
        execution.sessions.open(execution.index, execution.session_time_ms)));
  }
  const bool close = same_word(args[1], "close");
  if (!close && !same_word(args[1], "info")) {
    return Reply::error("ERR unknown subcommand '" + printable(args[1], 128) +
                        "'. Try SESSION OPEN, SESSION CLOSE <id> or SESSION INFO <id>.");
  }
  if (args.size() != 3) return wrong_arity(close ? "session|close" : "session|info");
  const auto id = parse_positive(args[2]);
  if (!id) return not_an_integer();
  if (close) return close_session(execution.sessions, *id);
  const Session* session = execution.sessions.find(*id);
  return session == nullptr ? no_session(execution.sessions, *id)
                            : describe(*session, execution.session_time_ms);
}

}  // namespace holdfast::kv
