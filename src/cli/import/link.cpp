#include "cli/import/link.hpp"

#include <poll.h>

#include <algorithm>
#include <thread>
#include <utility>

#include "base/integer.hpp"
#include "cli/import/snapshot_reader.hpp"
#include "client/node_status.hpp"
#include "resp/reply_writer.hpp"

namespace holdfast::cli::importing {
namespace {

constexpr auto kConnectTimeout = std::chrono::seconds(10);
constexpr auto kAnswerTimeout = std::chrono::seconds(60);

client::Connection connect_to(const Server& server) {
  auto connection = client::Connection::connect(server.address, Clock::now() + kConnectTimeout,
                                                server.access.tls.get());
  if (!connection) throw LinkLost(server.address.to_string() + ": " + connection.error());
  return std::move(*connection);
}

// A node checks a command when it is queued in a transaction, so nothing needs to be executed.
std::string refusal_of(Link& node, const Link::Words& words) {
  if (node.call({"MULTI"}).is_error()) return {};
  const resp::Value reply = node.call(words);
  node.call({"DISCARD"});
  return reply.is_error() ? *error_in(reply) : "";
}

// A new cluster puts its newest rules in force shortly after its first election.
bool has_rules_for_imports(Link& node) {
  const auto end = Clock::now() + std::chrono::seconds(5);
  for (;;) {
    const Fields status = Fields::of_pairs(node.demand({"RAFT", "STATUS"}));
    if (status.number("rules") >= kv::kRulesAtRealSize) return true;
    if (status.number("rules_known") < kv::kRulesAtRealSize || Clock::now() > end) return false;
    std::this_thread::sleep_for(std::chrono::milliseconds(20));
  }
}

}  // namespace

const std::string* error_in(const resp::Value& reply) {
  const auto* error = std::get_if<resp::Value::Error>(&reply.value);
  return error == nullptr ? nullptr : &error->text;
}

std::string text_in(const resp::Value& reply) {
  if (const auto* bulk = std::get_if<resp::Value::Bulk>(&reply.value)) return bulk->bytes;
  const auto* number = std::get_if<std::int64_t>(&reply.value);
  return number == nullptr ? "" : std::to_string(*number);
}

const std::vector<resp::Value>& items_in(const resp::Value& reply) {
  static const std::vector<resp::Value> kNone;
  const auto* array = std::get_if<resp::Value::Array>(&reply.value);
  return array == nullptr ? kNone : array->items;
}

bool is_passing(const std::string& error) {
  const std::string_view word = std::string_view(error).substr(0, error.find(' '));
  return word == "CLUSTERDOWN" || word == "TRYAGAIN" || word == "UNKNOWN" || word == "LOADING" ||
         word == "BUSY" || word == "MASTERDOWN" || word == "NOMASTERLINK";
}

Fields Fields::of_info(const resp::Value& reply) {
  Fields fields;
  const std::string text = text_in(reply);
  for (std::string_view rest = text; !rest.empty();) {
    const std::string_view line = rest.substr(0, rest.find_first_of("\r\n"));
    rest.remove_prefix(std::min(line.size() + 1, rest.size()));
    const std::size_t colon = line.find(':');
    if (colon != std::string_view::npos)
      fields.texts.emplace(line.substr(0, colon), line.substr(colon + 1));
  }
  return fields;
}

Fields Fields::of_pairs(const resp::Value& reply) {
  Fields fields;
  const auto& items = items_in(reply);
  for (std::size_t i = 0; i + 1 < items.size(); i += 2) {
    fields.texts.emplace(text_in(items[i]), text_in(items[i + 1]));
  }
  return fields;
}

std::string Fields::text(std::string_view name) const {
  const auto found = texts.find(name);
  return found == texts.end() ? "" : found->second;
}

std::uint64_t Fields::number(std::string_view name) const {
  const std::string value = text(name);
  const std::string digits = value.substr(0, value.find_first_not_of("0123456789"));
  return parse_unsigned<std::uint64_t>(digits).value_or(0);
}

Link::Link(const Server& server)
    : name_(server.address.to_string()), connection_(connect_to(server)) {
  if (const Words login = server.access.auth_command(); !login.empty()) demand(login);
}

template <class T>
T Link::checked(client::Connection::Result<T> result) const {
  if (!result) throw LinkLost(name_ + ": " + result.error());
  return *std::move(result);
}

void Link::send(std::string_view requests) {
  checked(connection_.send_bytes(requests, Clock::now() + kAnswerTimeout));
}

void Link::send_command(const Words& words) {
  checked(connection_.send(words, Clock::now() + kAnswerTimeout));
}

resp::Value Link::receive() {
  return checked(connection_.receive(Clock::now() + kAnswerTimeout));
}

void Link::receive_bytes(std::string& out) {
  checked(connection_.receive_bytes(out, Clock::now() + kAnswerTimeout));
}

bool Link::wait_for_bytes(std::chrono::milliseconds time) const {
  pollfd wanted{connection_.socket(), POLLIN, 0};
  return ::poll(&wanted, 1, static_cast<int>(time.count())) > 0;
}

resp::Value Link::call(const Words& words) {
  send_command(words);
  return receive();
}

resp::Value Link::demand(const Words& words) {
  resp::Value reply = call(words);
  const std::string* error = error_in(reply);
  if (error == nullptr) return reply;
  const std::string text = name_ + " refuses " + words[0] + ": " + with_remedy(*error);
  if (is_passing(*error)) throw LinkLost(text);
  throw Failure(text);
}

std::optional<std::string> Link::setting(const std::string& name) {
  const resp::Value reply = call({"CONFIG", "GET", name});
  return items_in(reply).size() == 2 ? std::optional(text_in(items_in(reply)[1])) : std::nullopt;
}

std::vector<std::uint32_t> Link::databases() {
  std::vector<std::uint32_t> numbers;
  const Fields keyspace = info("keyspace");
  for (const auto& [name, counts] : keyspace.texts) {
    const auto number =
        name.starts_with("db") ? parse_unsigned<std::uint32_t>(name.substr(2)) : std::nullopt;
    if (number) numbers.push_back(*number);
  }
  std::ranges::sort(numbers);
  return numbers;
}

void Link::scan(std::uint32_t database, const std::function<void(const Words& keys)>& take) {
  demand({"SELECT", std::to_string(database)});
  std::string cursor = "0";
  do {
    stop_if_interrupted();
    const resp::Value reply = demand({"SCAN", cursor, "COUNT", "500"});
    if (items_in(reply).size() != 2) throw Failure(name_ + " has sent a malformed reply to SCAN");
    cursor = text_in(items_in(reply)[0]);
    Words keys;
    for (const resp::Value& key : items_in(items_in(reply)[1])) keys.push_back(text_in(key));
    if (!keys.empty()) take(keys);
  } while (cursor != "0");
}

Link Cluster::connect() {
  std::optional<Address> chosen;
  std::string reasons;
  for (const Address& address : addresses_) {
    const auto status = client::ask_status(address, access_);
    if (!status) {
      reasons += (reasons.empty() ? "" : "; ") + address.to_string() + ": " + status.error();
      continue;
    }
    if (!chosen || status->number("leader") != 0) chosen = address;
    if (status->leads()) break;
  }
  if (!chosen) throw LinkLost("no node answered (" + reasons + ")");
  learn_members(*chosen);
  return Link({*chosen, access_});
}

void Cluster::learn_members(const Address& address) {
  const auto members = client::ask_members(address, access_);
  if (members) add_addresses(*members, address, addresses_);
}

void add_addresses(const std::vector<client::NodeStatus>& members, const Address& asked,
                   std::vector<Address>& known) {
  for (const client::NodeStatus& member : members) {
    const auto other = Address::parse(member.text("client_address"));
    // A loopback address of another machine would lead to some server on this one.
    if (!other || (other->is_loopback() && !asked.is_loopback())) continue;
    if (std::ranges::find(known, *other) == known.end()) known.push_back(*other);
  }
}

resp::Value Cluster::call(const Link::Words& words, Clock::duration patience) {
  for (const auto end = Clock::now() + patience;;) {
    try {
      if (!link_) link_.emplace(connect());
      resp::Value reply = link_->call(words);
      if (reply.is_error() && is_passing(*error_in(reply))) throw LinkLost(*error_in(reply));
      return reply;
    } catch (const LinkLost&) {
      link_.reset();
      if (Clock::now() >= end) throw;
    }
    stop_if_interrupted();
    std::this_thread::sleep_for(std::chrono::milliseconds(50));
  }
}

Fields Cluster::import_status() {
  const resp::Value reply = call({"IMPORT", "STATUS"});
  if (reply.is_error()) throw Failure("the cluster refuses IMPORT STATUS: " + *error_in(reply));
  return Fields::of_pairs(reply);
}

Target examine_target(Link& node) {
  Target target;
  const auto number_of = [&](const std::string& name) {
    return parse_unsigned<std::uint32_t>(node.setting(name).value_or(""));
  };
  if (const auto bytes = number_of("proto-max-bulk-len")) target.value_bytes_max = *bytes;
  target.databases = number_of("databases").value_or(target.databases);
  target.takes_import_commands =
      has_rules_for_imports(node) &&
      !refusal_of(node, {"IMPORT", "RESTORE", "0", "key", "0", ""}).contains("to run the");
  return target;
}

void check_limits(Link& node, const Target& target, const Extremes& extremes) {
  if (extremes.highest_database >= target.databases) {
    throw Failure("the input uses database " + std::to_string(extremes.highest_database) +
                  ", and the cluster has " + std::to_string(target.databases) +
                  ". The servers' option --databases sets how many there are");
  }
  // A user who may not read settings has only the default of the limit.
  if (extremes.longest_value > target.value_bytes_max && node.setting("proto-max-bulk-len")) {
    throw Failure(extremes.place_of_longest_value + " has a value of " +
                  std::to_string(extremes.longest_value) + " bytes, and the cluster takes " +
                  std::to_string(target.value_bytes_max) +
                  ". The servers' option --max-value-bytes sets the limit");
  }
  if (refusal_of(node, {"EXISTS", extremes.longest_key}).contains("longer than")) {
    throw Failure("the key " + in_quotes(extremes.longest_key) + " has " +
                  std::to_string(extremes.longest_key.size()) +
                  " bytes, which is too long. The servers' option --max-key-bytes sets the limit");
  }
}

}  // namespace holdfast::cli::importing
