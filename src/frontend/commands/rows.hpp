#pragma once

#include <array>

#include "frontend/local_command.hpp"
#include "kv/acl/categories.hpp"
#include "kv/core/common_replies.hpp"

// Each file of this folder ends with the rows of its commands. A row without a handler is a
// container, or a command that Connection executes itself, such as EXEC or SUBSCRIBE.

namespace holdfast::frontend {

using kv::Reply;
using LocalRows = std::span<const LocalCommand>;
extern const LocalRows kAclRows, kClientRows, kClusterRows, kCommandRows, kConfigRows, kHelloRows,
    kInfoRows, kMemberRows, kPubsubRows, kRaftRows, kServerRows, kSlowlogRows, kTrackingRows,
    kTransactionRows;

Reply do_help(LocalCall& call);  // of every container, for example CLIENT HELP

using Kind = LocalCommand::Kind;
using kv::Flags;
using kv::in_categories;
namespace flag = kv::flag;

constexpr Flags kNone = 0;
constexpr Flags kFast = flag::kFast;
constexpr Flags kAdmin = flag::kAdmin;
constexpr Flags kLogged = flag::kLogged;
constexpr Flags kLocal = flag::kLoading | flag::kStale;

constexpr LocalCommand row(std::string_view name, int arity, Flags flags, LocalHandler run,
                           std::string_view group, std::string_view since, std::string_view syntax,
                           std::string_view summary, Kind kind = Kind::kPlain) {
  flags |= kLocal | (kind == Kind::kBeforeAuth ? flag::kNoAuth : kNone);
  if (kind == Kind::kSubscribe) flags |= flag::kForSubscribers;
  return {{name, arity, flags, {}, group, since, syntax, summary}, run, kind};
}

constexpr LocalCommand submitted(std::string_view name, int arity, SubmitHandler submit,
                                 std::string_view syntax, std::string_view summary) {
  return {{name, arity, kAdmin | kLocal, {}, "raft", "7.2.0", syntax, summary},
          nullptr,
          Kind::kPlain,
          submit};
}

constexpr LocalCommand subscribe(std::string_view name, int arity, std::string_view since,
                                 std::string_view syntax, std::string_view summary) {
  return row(name, arity, kNone, nullptr, "pubsub", since, syntax, summary, Kind::kSubscribe);
}

constexpr LocalCommand help_of(std::string_view name, std::string_view group,
                               std::string_view since) {
  return row(name, 2, kNone, do_help, group, since, "", "Lists the subcommands.");
}

constexpr LocalCommand with_submit(SubmitHandler submit, LocalCommand command) {
  command.submit = submit;
  return command;
}

constexpr LocalCommand logged(LocalCommand command) {
  command.spec.flags |= kLogged;
  return command;
}

constexpr LocalCommand with_keys(kv::Keys keys, LocalCommand command) {
  command.spec.keys = keys;
  return command;
}

// Returns nothing unless the text is a number from 1 to kNodeIdMax.
std::optional<NodeId> parse_node(std::string_view text);
// Returns an error reply unless a client may have this name. `what` begins the text of the error.
std::optional<Reply> refuse_client_name(std::string_view what, std::string_view name);
using kv::not_an_integer;
using kv::syntax_error;
inline Reply number_reply(std::uint64_t n) {
  return Reply::integer(static_cast<std::int64_t>(n));
}

// Collects the names and values of a map reply.
class Fields {
 public:
  void add(std::string_view key, Reply value) {
    items_.push_back(Reply::bulk(std::string(key)));
    items_.push_back(std::move(value));
  }
  void add(std::string_view key, std::string_view text) {
    add(key, Reply::bulk(std::string(text)));
  }
  void add(std::string_view key, std::uint64_t number) { add(key, number_reply(number)); }
  Reply take() { return Reply::map(std::move(items_)); }

 private:
  std::vector<Reply> items_;
};

}  // namespace holdfast::frontend
