#include <algorithm>

#include <array>
#include <expected>
#include <map>
#include <set>
#include "base/integer.hpp"
#include "frontend/commands/rows.hpp"
#include "frontend/core/client_ids.hpp"
#include "frontend/core/login.hpp"
#include "frontend/core/text.hpp"
#include "kv/core/text.hpp"

namespace holdfast::frontend {
namespace {

Reply do_client_id(LocalCall& call) {
  return Reply::integer(static_cast<std::int64_t>(call.client.id));
}

Reply do_client_getname(LocalCall& call) {
  return call.client.name.empty() ? Reply::null() : Reply::bulk(call.client.name);
}

void note_library(const LocalCall& call) {
  if (!call.client.is_at_shard_port) call.services.shared.libraries.insert(call.client.library());
}

Reply do_client_setname(LocalCall& call) {
  if (auto error = refuse_client_name("Client names", call.args[2])) return std::move(*error);
  call.client.name = call.args[2];
  note_library(call);
  return Reply::ok();
}

Reply do_client_setinfo(LocalCall& call) {
  const std::string_view option = call.args[2], value = call.args[3];
  const bool is_name = same_word(option, "lib-name");
  if (!is_name && !same_word(option, "lib-ver")) {
    return Reply::error("ERR Unrecognized option " + quoted(option));
  }
  if (auto error = refuse_client_name(lower(option), value)) return std::move(*error);
  (is_name ? call.client.lib_name : call.client.lib_version) = value;
  note_library(call);
  return Reply::ok();
}

Reply do_client_info(LocalCall& call) {
  if (call.client.library() == Library::kGoRedis)
    return Reply::verbatim(describe(call.client, call.load, call.now) + "\n");
  return Reply::verbatim(describe_with_totals(call.client, call.load, call.now) + "\n");
}

// CLIENT CAPA capability …. Only the filters of CLIENT LIST and CLIENT KILL look at the result.
Reply do_client_capa(LocalCall& call) {
  const auto is_redirect = [](std::string_view word) { return same_word(word, "redirect"); };
  call.client.can_redirect |= std::ranges::any_of(call.args.subspan(2), is_redirect);
  return Reply::ok();
}

// CLIENT MAINT_NOTIFICATIONS ON|OFF [MOVING-ENDPOINT-TYPE type]. A node has only one address, so
// all types except NONE mean the same.
Reply do_client_maint_notifications(LocalCall& call) {
  const kv::Args args = call.args;
  const bool on = same_word(args[2], "on");
  if (!on && !same_word(args[2], "off")) return syntax_error();
  std::string_view type;
  if (args.size() == 5 && same_word(args[3], "moving-endpoint-type")) {
    type = args[4];
  } else if (args.size() != 3) {
    return syntax_error();
  }
  if (on && call.client.protocol != resp::Protocol::kResp3) {
    return Reply::error("ERR maintenance notifications need RESP3; send HELLO 3 first");
  }
  call.client.wants_moves = on;
  call.client.wants_no_address = same_word(type, "none");
  return Reply::ok();
}

template <bool ClientState::*kFlag>
Reply do_client_on_off(LocalCall& call) {
  if (!same_word(call.args[2], "on") && !same_word(call.args[2], "off")) return syntax_error();
  call.client.*kFlag = same_word(call.args[2], "on");
  return Reply::ok();
}

// Sets flags only. The connection then decides whether to send the reply to this command.
Reply do_client_reply(LocalCall& call) {
  ClientState& client = call.client;
  if (same_word(call.args[2], "on")) {
    client.replies_off = client.skips_this_reply = client.skips_next_reply = false;
  } else if (same_word(call.args[2], "off")) {
    client.replies_off = true;
  } else if (same_word(call.args[2], "skip")) {
    if (!client.replies_off) client.skips_next_reply = true;
  } else {
    return syntax_error();
  }
  return Reply::ok();
}

// Commands that name connections by their ids. Only the node that has a connection can act on it.

using ClientIds = std::set<std::uint64_t>;

// Returns the other nodes that these ids belong to. A node that asks has looked for them already.
std::vector<NodeId> other_nodes_of(const ClientIds& ids, const LocalCall& call) {
  if (call.client.is_peer) return {};
  std::set<NodeId> nodes;
  for (const std::uint64_t id : ids)
    nodes.insert(other_node_of_client(id, call.services, call.settings));
  nodes.erase(NodeId());
  return {nodes.begin(), nodes.end()};
}

Reply out_of_reach(NodeId node) {
  return Reply::error("ERR the client ID belongs to " + peer_text(node) +
                      ", which can't be asked now, or in a transaction. Send the command there");
}

// Submits the command to the nodes that have the connections. `run_here` executes it at this node.
std::optional<Reply> ask_nodes_of_clients(LocalCall& call, std::uint64_t request,
                                          std::vector<NodeId> nodes, const auto& run_here,
                                          Reply (*combine)(std::vector<Reply>)) {
  const std::vector<NodeId> reachable = peers_to_ask(call.services);
  for (const NodeId node : nodes) {
    if (std::ranges::count(reachable, node) == 0) return out_of_reach(node);
  }
  return submit_request(
      call, request,
      AskPeers{std::move(nodes), call.args, run_here(), combine,
               Reply::error("ERR the node of that client has not answered; it may still execute "
                            "the command")});
}

// The replies are numbers, or else OK if a node had the address that CLIENT KILL names.
Reply add_up_clients(std::vector<Reply> replies) {
  Reply sum = replies.front();
  for (const Reply& reply : std::span(replies).subspan(1)) {
    const auto* count = std::get_if<std::int64_t>(&reply.value);
    if (auto* total = std::get_if<std::int64_t>(&sum.value))
      *total += count != nullptr ? *count : 0;
    if (reply == Reply::ok()) sum = reply;
  }
  return sum;
}

struct Unblocking {
  std::uint64_t id;
  Reply reply;  // for the client that waits
};

// CLIENT UNBLOCK id [TIMEOUT | ERROR]
std::expected<Unblocking, Reply> parse_unblocking(kv::Args args) {
  const bool with_error = args.size() == 4 && same_word(args[3], "error");
  const bool is_valid = args.size() == 3 || with_error || same_word(args[3], "timeout");
  if (args.size() > 4) return std::unexpected(syntax_error());
  if (!is_valid)
    return std::unexpected(Reply::error("ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR"));
  const auto id = parse_integer(args[2]);
  if (!id) return std::unexpected(not_an_integer());
  return Unblocking{static_cast<std::uint64_t>(*id),
                    with_error ? Reply::error("UNBLOCKED client unblocked via CLIENT UNBLOCK")
                               : Reply::null_array()};
}

Reply do_client_unblock(LocalCall& call) {
  const auto wanted = parse_unblocking(call.args);
  if (!wanted) return wanted.error();
  if (const auto nodes = other_nodes_of({wanted->id}, call); !nodes.empty())
    return out_of_reach(nodes.front());
  const bool was_blocked = !is_far_client(wanted->id) &&
                           call.services.clients.end_wait(call.now, wanted->id, wanted->reply);
  return Reply::integer(was_blocked ? 1 : 0);
}

std::optional<Reply> submit_client_unblock(LocalCall& call, std::uint64_t request) {
  const auto wanted = parse_unblocking(call.args);
  auto nodes = wanted ? other_nodes_of({wanted->id}, call) : std::vector<NodeId>();
  if (nodes.empty()) return do_client_unblock(call);
  return ask_nodes_of_clients(
      call, request, std::move(nodes), [] { return Reply::integer(0); }, add_up_clients);
}

// CLIENT PAUSE milliseconds [WRITE | ALL]. As in Redis, a pause never makes an earlier one shorter
// or weaker.
Reply do_client_pause(LocalCall& call) {
  constexpr std::int64_t kMsMax = std::int64_t{365} * 24 * 60 * 60 * 1000;
  const bool only_writes = call.args.size() > 3 && same_word(call.args[3], "write");
  const auto ms = parse_integer(call.args[2]);
  if (call.args.size() > 4) return syntax_error();
  if (call.args.size() == 4 && !only_writes && !same_word(call.args[3], "all")) {
    return Reply::error("ERR CLIENT PAUSE mode must be WRITE or ALL");
  }
  if (!ms) return Reply::error("ERR timeout is not an integer or out of range");
  if (*ms < 0) return Reply::error("ERR timeout is negative");
  const Instant until = call.now + std::chrono::milliseconds(std::min(*ms, kMsMax));
  auto& pause = call.services.shared.pause;
  const bool has_begun = pause && pause->until > call.now;
  if (!pause) pause = SharedState::Pause{.until = until};
  pause->until = has_begun ? std::max(until, pause->until) : until;
  pause->only_writes = only_writes && (!has_begun || pause->only_writes);
  return Reply::ok();
}

Reply do_client_unpause(LocalCall& call) {
  if (call.services.shared.pause) call.services.shared.pause->until = call.now;
  return Reply::ok();
}

// CLIENT LIST and CLIENT KILL. They have the filters of Valkey 9, which include those of Redis.

using ClientCondition = ClientFilter::Condition;
using ParsedCondition = std::expected<ClientCondition, Reply>;

// A filter with a single value, as the client has sent it.
struct FilterWords {
  const LocalCall& call;
  std::string name;  // in lower case, with "not-" if it has that
  std::string_view value;

  bool is_negated() const { return name.starts_with("not-"); }
};

std::unexpected<Reply> filter_error(const std::string& text) {
  return std::unexpected(Reply::error("ERR " + text));
}

// A client without a name does not match the empty name.
template <std::string ClientState::*kField>
ParsedCondition text_filter(const FilterWords& words) {
  return [text = std::string(words.value)](const ClientState& client, const ConnectionLoad&) {
    return !text.empty() && client.*kField == text;
  };
}

template <Instant ClientState::*kSince>
ParsedCondition seconds_filter(const FilterWords& words) {
  constexpr std::int64_t kCenturySeconds = std::int64_t{100} * 365 * 24 * 60 * 60;
  const auto seconds = parse_integer(words.value);
  if (!seconds) return filter_error(words.name + " is not an integer or out of range");
  if (*seconds <= 0) return filter_error(words.name + " should be greater than 0");
  const Instant until = words.call.now - std::chrono::seconds(std::min(*seconds, kCenturySeconds));
  return
      [until](const ClientState& client, const ConnectionLoad&) { return client.*kSince <= until; };
}

ParsedCondition ip_filter(const FilterWords& words) {
  return [ip = std::string(words.value)](const ClientState& client, const ConnectionLoad&) {
    const auto address = Address::parse(client.address);
    return address && address->host == ip;
  };
}

// The other nodes are no clients, so no client is a master or a replica.
ParsedCondition type_filter(const FilterWords& words) {
  constexpr std::array<std::string_view, 6> kTypes{"normal",  "pubsub",  "master",
                                                   "primary", "replica", "slave"};
  const auto* type = std::ranges::find(kTypes, lower(words.value));
  if (type == kTypes.end()) return filter_error("Unknown client type " + quoted(words.value));
  return [wanted = *type](const ClientState&, const ConnectionLoad& load) {
    return wanted == (load.subscriptions == Subscriptions::Counts() ? "normal" : "pubsub");
  };
}

ParsedCondition user_filter(const FilterWords& words) {
  if (!name_if_known(words.value, words.call.services)) {
    return filter_error("No such user " + quoted(words.value));
  }
  return text_filter<&ClientState::user>(words);
}

ParsedCondition database_filter(const FilterWords& words) {
  const std::string name = words.is_negated() ? "NOT-DB" : "DB";
  const std::int64_t last = std::int64_t{words.call.settings.databases} - 1;
  const auto number = parse_integer(words.value);
  if (!number) return filter_error(name + " is not an integer or out of range");
  if (*number < 0 || *number > last) {
    return filter_error(name + " number should be between 0 and " + std::to_string(last));
  }
  return [wanted = *number](const ClientState& client, const ConnectionLoad&) {
    return client.database == wanted;
  };
}

// The client must have all of the flags. Some are known that no client of Holdfast ever has.
ParsedCondition flags_filter(const FilterWords& words) {
  if (words.value.find_first_not_of("AbBcdeEiIMNOPrRStTuUx") != std::string_view::npos) {
    return filter_error(std::string("Unknown flags found in the ") +
                        (words.is_negated() ? "NOT-FLAGS" : "provided") +
                        " filter: " + kv::printable(words.value, 128));
  }
  return [wanted = std::set<char>(words.value.begin(), words.value.end())](
             const ClientState& client, const ConnectionLoad& load) {
    const std::string flags = flags_of(client, load);
    return std::ranges::all_of(wanted, [&](char flag) { return flags.contains(flag); });
  };
}

ParsedCondition capability_filter(const FilterWords& words) {
  if (words.value.find_first_not_of('r') != std::string_view::npos) {
    return filter_error(std::string("Unknown capa found in the ") +
                        (words.is_negated() ? "NOT-CAPA" : "provided") +
                        " filter: " + kv::printable(words.value, 128));
  }
  return [is_any = words.value.empty()](const ClientState& client, const ConnectionLoad&) {
    return is_any || client.can_redirect;
  };
}

struct FilterRow {
  std::string_view name;
  ParsedCondition (*parse)(const FilterWords&);
  bool may_be_negated = true;
};
constexpr std::array kClientFilters{
    FilterRow{"addr", text_filter<&ClientState::address>},
    FilterRow{"capa", capability_filter},
    FilterRow{"db", database_filter},
    FilterRow{"flags", flags_filter},
    FilterRow{"idle", seconds_filter<&ClientState::last_received_at>, false},
    FilterRow{"ip", ip_filter},
    FilterRow{"laddr", text_filter<&ClientState::local_address>},
    FilterRow{"lib-name", text_filter<&ClientState::lib_name>},
    FilterRow{"lib-ver", text_filter<&ClientState::lib_version>},
    FilterRow{"maxage", seconds_filter<&ClientState::connected_at>, false},
    FilterRow{"name", text_filter<&ClientState::name>},
    FilterRow{"type", type_filter},
    FilterRow{"user", user_filter},
};

ParsedCondition parse_condition(const FilterWords& words) {
  const std::string_view name = std::string_view(words.name).substr(words.is_negated() ? 4 : 0);
  const auto* row = std::ranges::find(kClientFilters, name, &FilterRow::name);
  if (row == kClientFilters.end() || (words.is_negated() && !row->may_be_negated)) {
    return std::unexpected(syntax_error());
  }
  return row->parse(words);
}

// Moves the ids at the beginning of `args` to `ids`. Returns an error if there is no valid one.
std::optional<Reply> take_client_ids(kv::Args& args, ClientIds& ids) {
  if (!parse_integer(args[0])) return syntax_error();
  for (; !args.empty(); args = args.subspan(1)) {
    const auto id = parse_integer(args[0]);
    if (!id) break;
    if (*id <= 0) return Reply::error("ERR client-id should be greater than 0");
    ids.insert(static_cast<std::uint64_t>(*id));
  }
  return std::nullopt;
}

ClientCondition is_not_client(std::uint64_t id) {
  return [id](const ClientState& client, const ConnectionLoad&) { return client.id != id; };
}

// If a filter is repeated, the last one counts. Only ids add up. `skips_me` is the default of
// SKIPME.
std::expected<ClientFilter, Reply> parse_client_filter(const LocalCall& call, bool skips_me) {
  std::map<std::string, ClientCondition> conditions;
  std::map<std::string, ClientIds> ids;
  for (kv::Args args = call.args.subspan(2); !args.empty();) {
    if (args.size() < 2) return std::unexpected(syntax_error());
    const FilterWords words{call, lower(args[0]), args[1]};
    if (words.name == "id" || words.name == "not-id") {
      args = args.subspan(1);
      if (auto error = take_client_ids(args, ids[words.name])) return std::unexpected(*error);
      continue;
    }
    args = args.subspan(2);
    if (words.name == "skipme" && (same_word(words.value, "yes") || same_word(words.value, "no"))) {
      skips_me = same_word(words.value, "yes");
      continue;
    }
    auto condition = parse_condition(words);
    if (!condition) return std::unexpected(condition.error());
    conditions[words.name] = std::move(*condition);
  }
  for (const auto& [name, set] : ids) {
    conditions[name] = [wanted = set](const ClientState& client, const ConnectionLoad&) {
      return wanted.contains(client.id);
    };
  }
  ClientFilter filter{.ids = std::move(ids["id"])};
  filter.names_user = conditions.contains("user");
  filter.names_connection = conditions.contains("id") || conditions.contains("addr");
  for (auto& [name, condition] : conditions) {
    if (name.starts_with("not-")) condition = std::not_fn(std::move(condition));
    filter.conditions.push_back(std::move(condition));
  }
  if (skips_me) filter.conditions.push_back(is_not_client(call.client.id));
  return filter;
}

// If the filter matches the connection that sent this command, that connection closes itself after
// its reply. It must not be destroyed while it runs a command.
std::size_t kill_matching(LocalCall& call, ClientFilter filter) {
  const bool is_me = !call.client.is_peer && filter.matches(call.client, call.load);
  filter.conditions.push_back(is_not_client(call.client.id));
  const std::size_t others = call.services.clients.kill(filter);
  if (!is_me) return others;
  call.client.closing = true;
  return others + 1;
}

// CLIENT LIST [filter …]. Other nodes show the clients that have a name, or are asked for by id.
Reply do_client_list(LocalCall& call) {
  auto filter = parse_client_filter(call, false);
  if (!filter) return filter.error();
  if (const auto nodes = other_nodes_of(filter->ids, call); !nodes.empty())
    return out_of_reach(nodes.front());
  if (call.client.is_peer && filter->ids.empty()) {
    filter->conditions.emplace_back(
        [](const ClientState& client, const ConnectionLoad&) { return !client.name.empty(); });
  }
  return Reply::verbatim(call.services.clients.list(call.now, *filter));
}

Reply join_lists(std::vector<Reply> lists) {
  std::string text;
  for (const Reply& list : lists) {
    if (const auto* lines = std::get_if<Reply::Verbatim>(&list.value)) text += lines->text;
  }
  return Reply::verbatim(std::move(text));
}

// Libraries find their workers by name. A client in cluster mode asks each node itself.
std::optional<Reply> submit_client_list(LocalCall& call, std::uint64_t request) {
  const auto filter = parse_client_filter(call, false);
  if (!filter) return filter.error();
  const auto list_own = [&] {
    return Reply::verbatim(call.services.clients.list(call.now, *filter));
  };
  if (auto nodes = other_nodes_of(filter->ids, call); !nodes.empty())
    return ask_nodes_of_clients(call, request, std::move(nodes), list_own, join_lists);
  if (call.client.cluster_aware) return list_own();
  return submit_request(call, request,
                        AskPeers{peers_to_ask(call.services, !call.client.takes_one_shard()),
                                 call.args, list_own(), join_lists});
}

// CLIENT KILL address, or CLIENT KILL filter …
Reply do_client_kill(LocalCall& call) {
  if (call.args.size() == 3) {
    const ClientFilter filter{{*text_filter<&ClientState::address>({call, "addr", call.args[2]})}};
    return kill_matching(call, filter) > 0 ? Reply::ok() : Reply::error("ERR No such client");
  }
  auto filter = parse_client_filter(call, true);
  if (!filter) return filter.error();
  if (const auto nodes = other_nodes_of(filter->ids, call); !nodes.empty())
    return out_of_reach(nodes.front());
  return number_reply(kill_matching(call, std::move(*filter)));
}

// A user may be connected to any node, and so may a client that CLIENT LIST has shown.
std::optional<Reply> submit_client_kill(LocalCall& call, std::uint64_t request) {
  const auto filter = call.args.size() == 3 ? ClientFilter{.names_connection = true}
                                            : parse_client_filter(call, true);
  if (!filter) return filter.error();
  if (auto nodes = other_nodes_of(filter->ids, call); !nodes.empty()) {
    const auto kill_own = [&] { return number_reply(kill_matching(call, *filter)); };
    return ask_nodes_of_clients(call, request, std::move(nodes), kill_own, add_up_clients);
  }
  Reply own = do_client_kill(call);
  const bool has_found_none = own.is_error() || own == Reply::integer(0);
  if (!filter->names_user && !(filter->names_connection && has_found_none)) return own;
  const bool is_for_store = !call.client.takes_one_shard();
  return submit_request(call, request,
                        AskPeers{peers_to_ask(call.services, is_for_store || filter->names_user),
                                 call.args, std::move(own), add_up_clients});
}

}  // namespace

// clang-format off
constexpr LocalCommand kClientTable[] = {
    {.spec = {.name = "client", .arity = -2, .categories = 0, .since = "2.4.0",
     .summary = "The connections of clients."}, .kind = Kind::kContainer,
     .is_at_sentinel = true},
    {.spec = {.name = "client|capa", .arity = -3, .since = "8.0.0",
     .syntax = "capability [capability ...]",
     .summary = "Has no effect, except on the filter CAPA."}, .run = do_client_capa,
     .at_once = AtOnce::kOfConnection, .is_at_sentinel = true},
    {.spec = {.name = "client|getname", .arity = 2, .since = "2.6.9",
     .summary = "Tells what CLIENT SETNAME has stored."}, .run = do_client_getname,
     .at_once = AtOnce::kOfConnection, .is_at_sentinel = true},
    help_of("client|help", group::kConnection, "5.0.0"),
    {.spec = {.name = "client|id", .arity = 2, .since = "5.0.0",
     .summary = "Tells the connection's id, which no other node uses."}, .run = do_client_id,
     .at_once = AtOnce::kOfConnection, .is_at_sentinel = true},
    {.spec = {.name = "client|info", .arity = 2, .since = "6.2.0",
     .summary = "Shows this connection's line of CLIENT LIST."}, .run = do_client_info,
     .is_at_sentinel = true},
    {.spec = {.name = "client|maint_notifications", .arity = -3, .since = "8.4.0",
     .syntax = "<ON | OFF> [MOVING-ENDPOINT-TYPE type]",
     .summary = "Controls whether the client is notified when it should move to another node."},
     .run = do_client_maint_notifications,
     .at_once = AtOnce::kOfConnection, .is_at_sentinel = true},
    {.spec = {.name = "client|no-evict", .arity = 3, .flags = kAdmin, .since = "7.0.0",
     .syntax = "ON | OFF",
     .summary = "Keeps the client connected even if all clients take too much memory."},
     .run = do_client_on_off<&ClientState::is_kept>,
     .at_once = AtOnce::kOfConnection, .is_at_sentinel = true},
    {.spec = {.name = "client|no-touch", .arity = 3, .since = "7.2.0", .syntax = "ON | OFF",
     .summary = "Keeps the client's reads from counting as uses of the keys in a cache."},
     .run = do_client_on_off<&ClientState::is_no_touch>,
     .at_once = AtOnce::kOfConnection, .is_at_sentinel = true},
    {.spec = {.name = "client|pause", .arity = -3, .flags = kAdmin, .audit = audit::kClients,
     .since = "3.0.0",
     .syntax = "timeout [WRITE | ALL]", .summary = "Suspends the commands of this node's clients."},
     .run = do_client_pause},
    {.spec = {.name = "client|reply", .arity = 3, .since = "3.2.0", .syntax = "ON | OFF | SKIP",
     .summary = "Switches replies on or off, or skips the next one."}, .run = do_client_reply,
     .at_once = AtOnce::kOfConnection, .is_at_sentinel = true},
    {.spec = {.name = "client|setinfo", .arity = 4, .since = "7.2.0",
     .syntax = "LIB-NAME name | LIB-VER version",
     .summary = "Notes the client's library and its version for CLIENT LIST."},
     .run = do_client_setinfo, .at_once = AtOnce::kOfConnection, .is_at_sentinel = true},
    {.spec = {.name = "client|setname", .arity = 3, .since = "2.6.9", .syntax = "name",
     .summary = "Labels the connection for CLIENT LIST and the logs."}, .run = do_client_setname,
     .at_once = AtOnce::kOfConnection, .is_at_sentinel = true},
    {.spec = {.name = "client|unblock", .arity = -3, .flags = kAdmin, .since = "5.0.0",
     .syntax = "client-id [TIMEOUT | ERROR]",
     .summary = "Ends the waiting of another client, as if by its timeout or with an error."},
     .run = do_client_unblock, .kind = Kind::kAsksPeers, .submit = submit_client_unblock},
    {.spec = {.name = "client|unpause", .arity = 2, .flags = kAdmin, .since = "6.2.0",
     .summary = "Ends CLIENT PAUSE early."}, .run = do_client_unpause,
     .kind = Kind::kNeverPaused},
    {.spec = {.name = "client|kill", .arity = -3, .flags = kAdmin, .audit = audit::kClients,
     .since = "2.4.0",
     .syntax = "address | [ID id ...] [TYPE <NORMAL | MASTER | REPLICA | PUBSUB>] [ADDR address] "
         "[LADDR address] [USER username] [MAXAGE seconds] [IDLE seconds] [NAME name] [FLAGS "
         "flags] [LIB-NAME name] [LIB-VER version] [DB db] [CAPA capa] [IP ip] [SKIPME <YES | NO>]",
     .summary = "Disconnects the clients that fit the filters. NOT- negates a filter."},
     .run = do_client_kill, .kind = Kind::kAsksPeers, .submit = submit_client_kill},
    {.spec = {.name = "client|list", .arity = -2, .flags = kAdmin, .since = "2.4.0",
     .syntax = "[ID id ...] [TYPE <NORMAL | MASTER | REPLICA | PUBSUB>] [ADDR address] [LADDR "
         "address] [USER username] [MAXAGE seconds] [IDLE seconds] [NAME name] [FLAGS flags] "
         "[LIB-NAME name] [LIB-VER version] [DB db] [CAPA capa] [IP ip] [SKIPME <YES | NO>]",
     .summary = "Shows the clients of this node, and named ones of others. NOT- negates a filter."},
     .run = do_client_list, .kind = Kind::kAsksPeers, .submit = submit_client_list},
};
// clang-format on
constexpr LocalRows kClientRows{group::kConnection, kClientTable};

}  // namespace holdfast::frontend
