// CLIENT LIST and CLIENT KILL. They have the filters of Valkey 9, which include those of Redis.

#include <algorithm>
#include <array>
#include <expected>
#include <map>
#include <set>

#include "base/integer.hpp"
#include "frontend/commands/handlers.hpp"
#include "frontend/text.hpp"
#include "kv/core/text.hpp"

namespace holdfast::frontend {

namespace {

using kv::Reply;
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
  if (words.value != kv::kDefaultUser && words.call.services.users().find(words.value) == nullptr) {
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
std::optional<Reply> take_client_ids(kv::Args& args, std::set<std::uint64_t>& ids) {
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
  std::map<std::string, std::set<std::uint64_t>> ids;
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
  for (auto& [name, set] : ids) {
    conditions[name] = [wanted = std::move(set)](const ClientState& client, const ConnectionLoad&) {
      return wanted.contains(client.id);
    };
  }
  ClientFilter filter;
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
  const bool is_me = filter.matches(call.client, call.load);
  filter.conditions.push_back(is_not_client(call.client.id));
  const std::size_t others = call.services.kill_clients(filter);
  if (!is_me) return others;
  call.client.closing = true;
  return others + 1;
}

}  // namespace

// CLIENT LIST [filter …]
Reply do_client_list(LocalCall& call) {
  const auto filter = parse_client_filter(call, false);
  return filter ? Reply::verbatim(call.services.client_list(*filter)) : filter.error();
}

// CLIENT KILL address, or CLIENT KILL filter …
Reply do_client_kill(LocalCall& call) {
  if (call.args.size() == 3) {
    const ClientFilter filter{{*text_filter<&ClientState::address>({call, "addr", call.args[2]})}};
    return kill_matching(call, filter) > 0 ? Reply::ok() : Reply::error("ERR No such client");
  }
  auto filter = parse_client_filter(call, true);
  if (!filter) return filter.error();
  return Reply::integer(static_cast<std::int64_t>(kill_matching(call, std::move(*filter))));
}

}  // namespace holdfast::frontend
