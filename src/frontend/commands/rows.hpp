#pragma once

#include <ranges>

#include "frontend/core/local_command.hpp"
#include "kv/core/categories.hpp"
#include "kv/core/option_reader.hpp"

// Each file of this folder ends with the rows of its commands. A row without a handler is a
// container, or a command that Connection executes itself, such as EXEC or SUBSCRIBE.

namespace holdfast::frontend {

using kv::Reply;
struct LocalRows {
  const kv::Group& group;  // of the rows that name none
  std::span<const LocalCommand> rows;
};
extern const LocalRows kAclRows, kClientRows, kClusterRows, kCommandRows, kConfigRows, kHelloRows,
    kInfoRows, kMemberRows, kPubsubRows, kRaftRows, kSearchConfigRows, kSentinelRows, kServerRows,
    kShardAdminRows, kSlowlogRows, kTrackingRows, kTransactionRows;

Reply do_help(LocalCall& call);  // of every container, for example CLIENT HELP
inline Reply do_nothing(LocalCall& /*call*/) {
  return Reply::ok();
}

using AtOnce = LocalCommand::AtOnce;
using Kind = LocalCommand::Kind;
using Topic = Subscriptions::Kind;
using kv::categories;
namespace audit = kv::audit;
namespace flag = kv::flag;
namespace group = kv::group;
using flag::kAdmin;
using flag::kFast;

constexpr LocalCommand help_of(std::string_view name, const kv::Group& group,
                               std::string_view since, std::optional<kv::Categories> in = {}) {
  return {{.name = name,
           .arity = 2,
           .group = &group,
           .categories = in,
           .since = since,
           .summary = "Lists the subcommands."},
          do_help};
}

// These end a SubmitHandler, whose client then gets the reply to the submitted request.
inline std::optional<Reply> submit_request(LocalCall& call, std::uint64_t request,
                                           const Request& work) {
  call.services.replica.submit({call.client.id, request}, work);
  return std::nullopt;
}
inline std::optional<Reply> submit_write(LocalCall& call, std::uint64_t request, kv::Args words) {
  return submit_request(call, request, Write{kv::parse_logged_call(words)});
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

Reply::Array bulk_replies(std::ranges::range auto&& texts) {
  return texts | std::views::transform(Reply::bulk_of) | std::ranges::to<Reply::Array>();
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
