#include "kv/request/rights.hpp"

#include <string>

#include "kv/core/common_replies.hpp"
#include "kv/request/transaction.hpp"
#include "resp/errors.hpp"

namespace holdfast::kv {
namespace {

std::optional<Denial> check_transaction(const User& user, const Transaction& transaction) {
  for (const Args words : transaction.commands) {
    if (auto denial = user.check(parse_logged_call(words))) return denial;
  }
  return std::nullopt;
}

}  // namespace

Reply no_permission(const Denial& denial) {
  if (denial.reason == Denial::Reason::kKey) return Reply::error(resp::ErrorCode::kNoKeyPermission);
  const std::string action = denial.reason == Denial::Reason::kCommand
                                 ? "run the '" + std::string(denial.object) + "' command"
                                 : "access one of the channels used as arguments";
  return Reply::error(resp::ErrorCode::kNoPermission,
                      {"this user has no permissions to " + action});
}

std::expected<const User*, Reply> check_rights(const Users& users, const Call& request) {
  const auto& sender = request.sender;
  const User* user = users.find(sender ? sender->name : kDefaultUser);
  if (sender && (user == nullptr || user->created_at != sender->created_at)) {
    return std::unexpected(
        Reply::error(resp::ErrorCode::kNoPermission, {"the user of this connection was deleted"}));
  }
  if (user == nullptr || user->has_all_rights()) return nullptr;
  if (const auto denial = user->check(request)) {
    return std::unexpected(no_permission(*denial));
  }
  const auto transaction = parse_transaction(request.args);
  const auto denial = transaction ? check_transaction(*user, *transaction) : std::nullopt;
  if (!denial) return user;
  return std::unexpected(
      discarded_because_of(std::get<Reply::Error>(no_permission(*denial).value).text));
}

}  // namespace holdfast::kv
