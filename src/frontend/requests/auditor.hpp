#pragma once

#include <map>
#include <optional>
#include <vector>

#include "frontend/core/local_command.hpp"
#include "frontend/core/login.hpp"
#include "frontend/replies/reply_queue.hpp"

namespace holdfast::frontend {

// Follows the audited commands of one connection until their outcome is known, and reports each of
// them once to AuditLog. It sees the outcome of all gates, so it also notices refused commands.
class Auditor {
 public:
  Auditor(const ClientState& client, const Settings& settings, const NodeServices& services)
      : client_(client), settings_(settings), services_(services) {}

  // Whether this call needs note_held() or note_done(). Every command pays for this test.
  bool follows(const ClientCall& call) const { return !parts_.empty() || may_be_audited(call); }
  void note_held(const ClientCall& call);
  // The call was answered or submitted, and has the last place in `replies`.
  void note_done(const ClientCall& call, const ReplyQueue& replies);
  // The EXEC that is running has this command on data at this position.
  void note_part(const ClientCall& call, std::size_t position) {
    if (may_be_audited(call)) add_part(call, position);
  }
  // A local command of a transaction has run. It takes effect even if the transaction does not.
  void note_local_part(const ClientCall& call, const kv::Reply& reply);
  void note_answer(std::uint64_t request, const kv::Reply& reply) {
    if (!pending_.empty()) finish_request(request, reply);
  }
  // Reports the commands that have no reply yet, because the connection will not get any more.
  void give_up();

 private:
  struct Attempt {
    const kv::Command* row = nullptr;
    AuditEntry entry = {};
    // The arguments to show instead if the command is refused, and so may be malformed.
    std::vector<std::string> subject = {};
    std::optional<std::size_t> position = {};  // in its transaction
    bool may_be_partial = false;               // an error may come after a part has taken effect
  };

  bool may_be_audited(const ClientCall& call) const {
    if (call.row == nullptr) return call.local == nullptr || call.local->spec.audit;
    return call.row->audit ||
           (call.row->has(kv::flag::kRunsScript) && !settings_.audit_log.empty());
  }
  // Returns nullopt if the call is not audited. Only an accepted call gets all its arguments.
  std::optional<Attempt> attempt_of(const ClientCall& call, bool is_accepted) const;
  bool is_password_of_sentinel(const Credentials& credentials) const;
  bool uses_administrative_right(const kv::Command& row, kv::Args args) const;
  bool has_several_steps(const Attempt& attempt) const;
  void add_part(const ClientCall& call, std::size_t position);
  void finish_request(std::uint64_t request, const kv::Reply& reply);
  void finish(std::vector<Attempt> attempts, const kv::Reply& whole_reply);
  void report(const Attempt& attempt);

  const ClientState& client_;
  const Settings& settings_;
  const NodeServices& services_;
  std::vector<Attempt> held_;                              // has at most one element
  std::vector<Attempt> parts_;                             // of the EXEC that is running
  std::map<std::uint64_t, std::vector<Attempt>> pending_;  // by request
  std::map<std::string_view, AuditEntry> transfers_;  // the last success of each repeated command
};

}  // namespace holdfast::frontend
