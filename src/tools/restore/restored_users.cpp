#include "tools/restore/restored_users.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "base/integer.hpp"
#include "tools/common/terminal.hpp"
#include "tools/import/users.hpp"

namespace holdfast::tools {
namespace {

// Reads the reply to ACL LIST. The rules in parentheses are left out, so a user may seem to have
// fewer rights than it has.
kv::Users listed_users(const resp::Value& reply) {
  kv::Users users;
  for (const auto& [name, listed] : importing::users_in(reply)) {
    std::vector<std::string_view> rules{"reset"};
    for (const std::string& rule : listed) {
      if (rule.starts_with('(')) break;
      rules.push_back(rule);
    }
    if (users.set({}, name, "nopass", rules).is_error())
      throw Failure("the store lists unknown rules for the user " + in_quotes(name));
  }
  return users;
}

std::string_view text_of_refusal(kv::UserRefusal refusal) {
  switch (refusal) {
    case kv::UserRefusal::kKept:
      return "stays as it is in the store, with only the store's passwords";
    case kv::UserRefusal::kDeleted:
      return "is left out, because the store has deleted it";
    case kv::UserRefusal::kSwitchedOff:
      return "is switched off, because it needs no password, and this store demands one";
  }
  return "is not restored as it is in the backup";
}

}  // namespace

void choose_users(Environment& environment, const RestoreOptions& options,
                  kv::RestoredCatalog& catalog) {
  for (const std::string& name : options.skipped_users) {
    if (!catalog.users.erase({}, name))
      environment.notice("--skip-user: the backup has no user " + in_quotes(name));
  }
  for (const std::string& name : options.taken_users) {
    if (catalog.users.find(name) == nullptr) {
      throw Failure("--take-user: the backup has no user " + in_quotes(name) +
                    ", or --skip-user leaves it out");
    }
    catalog.taken_users.push_back(name);
  }
}

kv::UserRefusals prepare_users(kv::RestoredCatalog& catalog, RestoreTarget& home) {
  if (catalog.users.all().empty()) return {};
  if (home.screens_users()) {
    const auto depends_on_default = [](const auto& user) {
      return user.first == kv::kDefaultUser || user.second.needs_no_password();
    };
    if (std::ranges::any_of(catalog.users.all(), depends_on_default)) home.store_default_user();
    return {};
  }
  if (!catalog.taken_users.empty())
    throw Failure("--take-user needs a store whose nodes all run 0.8.0 or later");
  const resp::Value listed = home.list_users();
  if (const std::string* error = error_in(listed)) {
    throw Failure(
        "the store has nodes older than 0.8.0, so the restore must read its users, to leave them "
        "as they are. Allow +acl|list, or upgrade all nodes. ACL LIST has answered: " +
        *error);
  }
  return listed_users(listed).screen(catalog.users, {});
}

kv::UserRefusals refusals_in(const resp::Value& reply) {
  kv::UserRefusals refusals;
  const auto& items = items_in(reply);
  for (std::size_t at = 0; at + 1 < items.size(); at += 2) {
    const auto number = parse_unsigned<std::uint8_t>(text_in(items[at + 1])).value_or(UINT8_MAX);
    refusals.emplace_back(text_in(items[at]), kv::UserRefusal{number});
  }
  return refusals;
}

std::size_t report_users(Environment& environment, std::size_t users,
                         const kv::UserRefusals& refusals) {
  if (users > refusals.size()) {
    environment.notice(fmt::format(
        "{} users have come from the backup, with the passwords that they had then. Check them "
        "with ACL LIST",
        users - refusals.size()));
  }
  for (const auto& [name, refusal] : refusals) {
    environment.notice(fmt::format("the user {} {}", in_quotes(name), text_of_refusal(refusal)));
    if (refusal != kv::UserRefusal::kSwitchedOff) --users;
  }
  if (!refusals.empty())
    environment.notice("--take-user NAME would have restored such a user as it is in the backup");
  return users;
}

}  // namespace holdfast::tools
