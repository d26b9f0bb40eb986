// ACL: users and their rights. SETUSER and DELUSER go through the log, so all nodes have the same
// users.

#include <fmt/ranges.h>
#include <openssl/rand.h>

#include <algorithm>
#include <array>

#include "base/check.hpp"
#include "base/integer.hpp"
#include "config/memory_limit.hpp"
#include "frontend/commands/acl_rules.hpp"
#include "frontend/commands/rows.hpp"
#include "frontend/core/login.hpp"
#include "frontend/core/text.hpp"
#include "frontend/requests/data_checks.hpp"
#include "kv/request/transaction.hpp"
#include "resp/errors.hpp"

namespace holdfast::frontend {
namespace {

Reply wrong_arguments(const char* subcommand) {
  return Reply::error(
      resp::ErrorCode::kUnknownSubcommand,
      {"or wrong number of arguments for '" + std::string(subcommand) + "'. Try ACL HELP."});
}

std::string joined(const std::vector<std::string>& words) {
  return fmt::to_string(fmt::join(words, " "));
}

// All users, sorted by name.
std::vector<std::string> user_names(const kv::Users& users) {
  std::vector<std::string> names{std::string(kv::kDefaultUser)};
  for (const auto& [name, user] : users.all()) {
    if (name != kv::kDefaultUser) names.push_back(name);
  }
  std::ranges::sort(names);
  return names;
}

std::vector<Reply> describe_rights(const kv::Selector& selector) {
  return {Reply::bulk("commands"), Reply::bulk(joined(selector.commands())),
          Reply::bulk("keys"),     Reply::bulk(joined(selector.keys())),
          Reply::bulk("channels"), Reply::bulk(joined(selector.channels()))};
}

// With three decimals.
std::string seconds_since(Instant then, Instant now) {
  const std::int64_t ms = std::max<std::int64_t>((now - then).count() / 1000, 0);
  return fmt::format("{}.{:03}", ms / 1000, ms % 1000);
}

std::optional<Reply> submit_user_change(LocalCall& call, std::uint64_t request,
                                        std::vector<std::string_view> write) {
  if (call.settings.client_certificates != tls::Demand::kNone)
    write.push_back(kv::kCertificatesLogIn);
  return submit_write(call, request, write);
}

// ACL SETUSER name [rule …]
std::optional<Reply> submit_acl_setuser(LocalCall& call, std::uint64_t request) {
  const std::string_view name = call.args[2];
  if (name.find_first_of(std::string_view(" \t\n\v\f\r\0", 7)) != std::string_view::npos) {
    return Reply::error("ERR Usernames can't contain spaces or null characters");
  }
  if (looks_like_password(name) && !name_if_known(name, call.services))
    return Reply::error("ERR the user's name looks like a password; the name must come first");
  const std::uint64_t bytes_max = config::memory_limits(call.settings).request_bytes_max;
  if (bytes_max != 0 && kv::memory_of_rules(call.args.subspan(3)) > bytes_max) {
    return Reply::error("ERR these rules need more than " + std::to_string(bytes_max) +
                        " bytes of memory. A higher --memory-limit raises the limit");
  }
  const auto rules = rules_for_log(
      call.args.subspan(3), find_user(name, call.settings, call.services).value_or(kv::User()));
  if (!rules) return rules.error();
  const std::string default_password = default_password_rule(call.settings, call.services);
  std::vector<std::string_view> write{kv::kSetUser, name, default_password};
  write.insert(write.end(), rules->begin(), rules->end());
  return submit_user_change(call, request, std::move(write));
}

// ACL DELUSER name …
std::optional<Reply> submit_acl_deluser(LocalCall& call, std::uint64_t request) {
  const kv::Args names = call.args.subspan(2);
  if (std::ranges::find(names, kv::kDefaultUser) != names.end()) {
    return Reply::error("ERR The 'default' user cannot be removed");
  }
  std::vector<std::string_view> write{kv::kDeleteUsers};
  write.insert(write.end(), names.begin(), names.end());
  return submit_user_change(call, request, std::move(write));
}

Reply do_acl_getuser(LocalCall& call) {
  const auto user = find_user(call.args[2], call.settings, call.services);
  if (!user) return Reply::null();
  std::vector<Reply> fields{Reply::bulk("flags"), Reply::set(bulk_replies(user->flags())),
                            Reply::bulk("passwords"),
                            Reply::array(bulk_replies(user->password_hashes()))};
  std::ranges::move(describe_rights(user->selectors().front()), std::back_inserter(fields));
  Reply::Array others;
  for (const kv::Selector& selector : user->selectors().subspan(1)) {
    others.push_back(Reply::map(describe_rights(selector)));
  }
  fields.push_back(Reply::bulk("selectors"));
  fields.push_back(Reply::array(std::move(others)));
  return Reply::map(std::move(fields));
}

Reply do_acl_list(LocalCall& call) {
  std::vector<std::string> lines;
  for (const std::string& name : user_names(call.services.machine.users())) {
    const auto user = find_user(name, call.settings, call.services);
    lines.push_back("user " + name + " " + joined(user->rules()));
  }
  return Reply::array(bulk_replies(lines));
}

Reply do_acl_users(LocalCall& call) {
  return Reply::array(bulk_replies(user_names(call.services.machine.users())));
}

Reply do_acl_whoami(LocalCall& call) {
  return Reply::bulk(call.client.user);
}

// ACL CAT [category]
Reply do_acl_cat(LocalCall& call) {
  if (call.args.size() > 3) return wrong_arguments("CAT");
  if (call.args.size() == 2) return Reply::array(bulk_replies(kv::kCategoryNames));
  const auto category = kv::find_category(call.args[2]);
  if (!category) return Reply::error("ERR Unknown category " + quoted(call.args[2]));
  Reply::Array names;
  for (const kv::Command* spec : all_specs()) {
    const bool is_listed = (kv::categories_of(*spec) & *category) != 0;
    if (is_listed) names.push_back(Reply::bulk(std::string(spec->name)));
  }
  return Reply::array(std::move(names));
}

// ACL GENPASS [bits]
Reply do_acl_genpass(LocalCall& call) {
  constexpr std::int64_t kBitsMax = 4096;
  if (call.args.size() > 3) return wrong_arguments("GENPASS");
  const auto bits = call.args.size() == 3 ? parse_integer(call.args[2]) : 256;
  if (!bits) return not_an_integer();
  if (*bits <= 0 || *bits > kBitsMax) {
    return Reply::error(
        "ERR ACL GENPASS argument must be the number of bits for the output password, a positive "
        "number up to 4096");
  }
  std::array<unsigned char, kBitsMax / 8> random;
  CHECK_MSG(RAND_bytes(random.data(), static_cast<int>(random.size())) == 1, "no random numbers");
  const std::string digits = fmt::format("{:02x}", fmt::join(random, ""));
  return Reply::bulk(digits.substr(0, static_cast<std::size_t>(*bits + 3) / 4));
}

// ACL LOG [count | RESET]
Reply do_acl_log(LocalCall& call) {
  constexpr std::int64_t kShownByDefault = 10;
  if (call.args.size() > 3) return wrong_arguments("LOG");
  AclLog& log = call.services.shared.statistics.acl_log;
  if (call.args.size() == 3 && same_word(call.args[2], "reset")) return log.clear(), Reply::ok();
  const auto count = call.args.size() == 3 ? parse_integer(call.args[2]) : kShownByDefault;
  if (!count) return not_an_integer();
  const auto unix_ms = [&, now_us = call.services.process.unix_time_us()](Instant at) {
    return Reply::integer((static_cast<std::int64_t>(now_us) - (call.now - at).count()) / 1000);
  };
  Reply::Array shown;
  for (const AclLog::Entry& entry : log.entries()) {
    if (static_cast<std::int64_t>(shown.size()) >= *count) break;
    Fields fields;
    fields.add("count", number_reply(entry.count));
    fields.add("reason", entry.reason);
    fields.add("context", entry.context);
    fields.add("object", entry.object);
    fields.add("username", entry.user);
    fields.add("age-seconds", seconds_since(entry.at, call.now));
    fields.add("client-info", entry.client);
    fields.add("entry-id", number_reply(entry.id));
    fields.add("timestamp-created", unix_ms(entry.first_at));
    fields.add("timestamp-last-updated", unix_ms(entry.at));
    shown.push_back(fields.take());
  }
  return Reply::array(std::move(shown));
}

// ACL DRYRUN user command [argument …]
Reply do_acl_dryrun(LocalCall& call) {
  const auto user = find_user(call.args[2], call.settings, call.services);
  if (!user) return Reply::error("ERR User " + quoted(call.args[2]) + " not found");
  const kv::Args command = call.args.subspan(3);
  const kv::Command* spec = resolve(command).spec();
  if (spec == nullptr) return Reply::error("ERR Command " + quoted(command[0]) + " not found");
  if (!spec->accepts(command.size())) return kv::wrong_arity(spec->name);
  const auto denial = user->check(*spec, command);
  if (!denial) return Reply::ok();
  const char* verb = denial->reason == kv::Denial::Reason::kCommand ? "run" : "access";
  return Reply::bulk(fmt::format("User {} has no permissions to {} the {} {}", call.args[2], verb,
                                 quoted(denial->object), reason_of(*denial)));
}

Reply do_acl_load(LocalCall&) {
  return Reply::error(
      "ERR There is no ACL file: the users are part of the replicated data. ACL SETUSER changes "
      "them on all nodes");
}

bool is_secret_of_user(kv::Args args, std::size_t at) {
  return at > 2 && kv::is_secret_rule(args[at]);
}

}  // namespace

// clang-format off
constexpr LocalCommand kAclTable[] = {
    {.spec = {.name = "acl", .arity = -2, .since = "6.0.0", .summary = "Users and their rights."},
     .kind = Kind::kContainer, .is_at_sentinel = true},
    {.spec = {.name = "acl|cat", .arity = -2, .since = "6.0.0", .syntax = "[category]",
     .summary = "Names the categories for rules, or the commands of one."}, .run = do_acl_cat,
     .at_once = AtOnce::kUnaffected},
    {.spec = {.name = "acl|deluser", .arity = -3, .flags = kAdmin, .audit = audit::kUsers,
     .reach = kv::Reach::kCatalog, .since = "6.0.0",
     .syntax = "username [username ...]",
     .summary = "Removes users from all nodes, and disconnects their clients."},
     .submit = submit_acl_deluser},
    {.spec = {.name = "acl|dryrun", .arity = -4, .flags = kAdmin, .since = "7.0.0",
     .syntax = "username command [argument ...]",
     .summary = "Tells whether a user would be allowed to send a command."}, .run = do_acl_dryrun},
    {.spec = {.name = "acl|genpass", .arity = -2, .since = "6.0.0", .syntax = "[bits]",
     .summary = "Makes up a password of random hexadecimal digits."}, .run = do_acl_genpass,
     .at_once = AtOnce::kUnaffected},
    {.spec = {.name = "acl|getuser", .arity = 3, .flags = kAdmin, .audit = audit::kFetch,
     .since = "6.0.0",
     .syntax = "username", .summary = "Shows what one user may do."}, .run = do_acl_getuser},
    help_of("acl|help", group::kServer, "6.0.0"),
    {.spec = {.name = "acl|list", .arity = 2, .flags = kAdmin, .audit = audit::kFetch,
     .since = "6.0.0",
     .summary = "Describes all users by the rules that make them."}, .run = do_acl_list},
    {.spec = {.name = "acl|load", .arity = 2, .flags = kAdmin, .since = "6.0.0",
     .summary = "Refused: users are replicated data, and there is no file."}, .run = do_acl_load},
    {.spec = {.name = "acl|log", .arity = -2, .flags = kAdmin,
     .audit = audit::kUsers.only_with("reset"), .since = "6.0.0",
     .syntax = "[count | RESET]",
     .summary = "Lists what clients of this node were not allowed to do."}, .run = do_acl_log},
    {.spec = {.name = "acl|save", .arity = 2, .flags = kAdmin, .since = "6.0.0",
     .summary = "Accepted, but has no effect: users are always saved."}, .run = do_nothing},
    {.spec = {.name = "acl|setuser", .arity = -3, .flags = kAdmin, .audit = audit::kUsers,
     .reach = kv::Reach::kCatalog,
     .is_secret = is_secret_of_user, .since = "6.0.0", .syntax = "username [rule ...]",
     .summary = "Applies rules to a new or existing user, on all nodes."},
     .submit = submit_acl_setuser},
    {.spec = {.name = "acl|users", .arity = 2, .flags = kAdmin, .since = "6.0.0",
     .summary = "Names the users."}, .run = do_acl_users},
    {.spec = {.name = "acl|whoami", .arity = 2, .since = "6.0.0",
     .summary = "Tells as whom the client is logged in."}, .run = do_acl_whoami,
     .is_at_sentinel = true},
};
// clang-format on
constexpr LocalRows kAclRows{group::kServer, kAclTable};

}  // namespace holdfast::frontend
