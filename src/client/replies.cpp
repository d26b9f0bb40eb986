#include "client/replies.hpp"

#include <algorithm>

#include "base/integer.hpp"
#include "base/version.hpp"

namespace holdfast::client {

const std::string* error_in(const resp::Value& reply) {
  const auto* error = std::get_if<resp::Value::Error>(&reply.value);
  return error == nullptr ? nullptr : &error->text;
}

bool is_error(const resp::Value& reply, resp::ErrorCode code) {
  return reply.is_error() && resp::classify_error(*error_in(reply)).code == code;
}

std::string text_in(const resp::Value& reply) {
  if (const auto* bulk = std::get_if<resp::Value::Bulk>(&reply.value)) return bulk->bytes;
  if (const auto* status = std::get_if<resp::Value::Status>(&reply.value)) return status->text;
  const auto* number = std::get_if<std::int64_t>(&reply.value);
  return number == nullptr ? "" : std::to_string(*number);
}

std::optional<std::uint64_t> number_in(const resp::Value& reply) {
  if (const auto* number = std::get_if<std::int64_t>(&reply.value)) {
    return static_cast<std::uint64_t>(*number);
  }
  const std::string text = text_in(reply);
  return parse_unsigned<std::uint64_t>(text.substr(0, text.find_first_not_of("0123456789")));
}

const std::vector<resp::Value>& items_in(const resp::Value& reply) {
  static const std::vector<resp::Value> kNone;
  const auto* array = std::get_if<resp::Value::Array>(&reply.value);
  return array == nullptr ? kNone : array->items;
}

Words texts_in(const resp::Value& reply) {
  Words texts(items_in(reply).size());
  std::ranges::transform(items_in(reply), texts.begin(), text_in);
  return texts;
}

std::optional<std::uint64_t> cluster_id_in(const resp::Value& reply) {
  const std::string text = text_in(reply);
  return parse_unsigned<std::uint64_t>(text.substr(0, text.find('/')), 16);
}

std::string why_no_cluster_id(const resp::Value& reply) {
  using enum resp::ErrorCode;
  // Every release that has RAFT ID answers it without a login.
  if (is_error(reply, kUnknownSubcommand) || is_error(reply, kNoAuth)) return old_node_refusal();
  if (reply.is_error() && !is_error(reply, kUnknownCommand)) return *error_in(reply);
  return resp::error_text(kUnknownCommand,
                          {"'RAFT': it is not the client port of a Holdfast node"});
}

std::string old_node_refusal() {
  return std::string("it runs a release before 0.7.0. ") + kHowToUpgrade;
}

std::string old_rules_refusal() {
  return std::string("the rules of a release before 0.7.0 are in force. ") + kHowToUpgrade;
}

ShardId shard_in(const resp::Value& reply) {
  const std::string text = text_in(reply);
  if (!text.contains('/')) return {};
  return ShardId(parse_unsigned<std::uint64_t>(text.substr(text.find('/') + 1)).value_or(0));
}

NodeStatus NodeStatus::of_pairs(const resp::Value& reply) {
  NodeStatus status;
  const auto& items = items_in(reply);
  for (std::size_t i = 0; i + 1 < items.size(); i += 2) {
    status.fields[text_in(items[i])] = items[i + 1];
  }
  return status;
}

std::vector<NodeStatus> NodeStatus::of_rows(const resp::Value& reply) {
  std::vector<NodeStatus> rows(items_in(reply).size());
  std::ranges::transform(items_in(reply), rows.begin(), of_pairs);
  return rows;
}

NodeStatus NodeStatus::of_info(const resp::Value& reply) {
  NodeStatus status;
  const std::string text = text_in(reply);
  for (std::string_view rest = text; !rest.empty();) {
    const std::string_view line = rest.substr(0, rest.find_first_of("\r\n"));
    rest.remove_prefix(std::min(line.size() + 1, rest.size()));
    const std::size_t colon = line.find(':');
    if (colon == std::string_view::npos) continue;
    status.fields.emplace(line.substr(0, colon),
                          resp::Value{resp::Value::Bulk{std::string(line.substr(colon + 1))}});
  }
  return status;
}

std::optional<std::uint64_t> NodeStatus::maybe_number(const std::string& name) const {
  const auto found = fields.find(name);
  return found == fields.end() ? std::nullopt : number_in(found->second);
}

std::uint64_t NodeStatus::number(const std::string& name) const {
  return maybe_number(name).value_or(0);
}

std::string NodeStatus::text(const std::string& name) const {
  const auto found = fields.find(name);
  return found == fields.end() ? "" : text_in(found->second);
}

const std::vector<resp::Value>& NodeStatus::items(const std::string& name) const {
  static const resp::Value kMissing;
  const auto found = fields.find(name);
  return items_in(found == fields.end() ? kMissing : found->second);
}

}  // namespace holdfast::client
