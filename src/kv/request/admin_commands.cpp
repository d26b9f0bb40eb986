// The internal commands that a node makes of CONFIG SET, ACL and subscriptions; see
// transaction.hpp.

#include "base/integer.hpp"
#include "kv/commands/rows.hpp"
#include "kv/request/transaction.hpp"
#include "kv/state/subscribers.hpp"

namespace holdfast::kv {
namespace {

// The node that got CONFIG SET has checked the letters. A node with a newer version may know more.
Reply do_set_key_events(Execution& execution, Args args) {
  const auto setting = EventSetting::parse(args[1]);
  if (!setting) return Reply::error("ERR unknown class of keyspace events");
  execution.notifier.setting = *setting;
  return Reply::ok();
}

// |configure name value [name value …]. The node that got CONFIG SET has checked the values.
Reply do_configure(Execution& execution, Args args) {
  if (args.size() % 2 == 0) return syntax_error();
  RequestLimits limits = execution.request_limits;
  EventSetting key_events = execution.notifier.setting;
  CacheSettings caches = execution.databases.cache_settings();
  for (std::size_t at = 1; at < args.size(); at += 2) {
    if (args[at] == kCachesSetting || args[at] == kPolicySetting) {
      const auto set =
          args[at] == kCachesSetting ? &CacheSettings::set_caches : &CacheSettings::set_policy;
      if (!(caches.*set)(args[at + 1])) return syntax_error();
      continue;
    }
    if (args[at] == kKeyEventsSetting) {
      const auto parsed = EventSetting::parse(args[at + 1]);
      if (!parsed) return syntax_error();
      key_events = *parsed;
      continue;
    }
    const LimitSetting* setting = find_limit_setting(args[at]);
    const auto value = parse_unsigned<std::uint64_t>(args[at + 1]);
    if (setting == nullptr || !value || !setting->allows(*value)) return syntax_error();
    limits.*setting->field = *value;
  }
  execution.request_limits = limits;
  execution.databases.declare(std::move(caches));
  execution.notifier.setting = key_events;
  return Reply::ok();
}

// |set-user NAME DEFAULT-PASSWORD [rule …]
Reply do_set_user(Execution& execution, Args args) {
  return execution.users.set(execution.index, args[1], args[2], args.subspan(3));
}

// |delete-users NAME …
Reply do_delete_users(Execution& execution, Args args) {
  std::int64_t count = 0;
  for (const std::string_view name : args.subspan(1)) {
    if (execution.users.erase(execution.index, name)) ++count;
  }
  return Reply::integer(count);
}

// |subscribers NODE [KIND NAME COUNT …]
Reply do_set_subscribers(Execution& execution, Args args) {
  constexpr std::uint64_t kNameWork = 500;
  const auto node = parse_unsigned<std::uint64_t>(args[1]);
  if (!node || args.size() % 3 != 2) return syntax_error();
  if (args.size() == 2) execution.subscribers.remove(NodeId(*node));
  for (std::size_t at = 2; at < args.size(); at += 3) {
    const auto kind = parse_unsigned<std::size_t>(args[at]);
    const auto count = parse_unsigned<std::uint32_t>(args[at + 2]);
    const bool is_set =
        kind && *kind < Subscribers::kKinds.size() && count &&
        execution.subscribers.set(NodeId(*node), Subscribers::kKinds[*kind], args[at + 1], *count);
    if (!is_set) return syntax_error();
    execution.work_done += kNameWork;
  }
  return Reply::ok();
}

constexpr Command operators_command(std::string_view name) {
  return {.name = name, .flags = flag::kAdmin, .group = &group::kServer};
}
constexpr Command kConfigSet = operators_command("config|set");
constexpr Command kAclSetuser = operators_command("acl|setuser");
constexpr Command kAclDeluser = operators_command("acl|deluser");

}  // namespace

// clang-format off
constexpr Command kAdminCommands[] = {
    {.name = kSetKeyEvents, .arity = 2, .flags = flag::kAlone, .run = do_set_key_events,
     .checked_as = &kConfigSet},
    {.name = kConfigure, .arity = -3, .flags = flag::kAlone, .run = do_configure,
     .checked_as = &kConfigSet, .feature = feature::kLimitSettings},
    {.name = kSetUser, .arity = -3, .flags = flag::kAlone, .run = do_set_user,
     .is_secret = [](Args args, std::size_t at) { return is_secret_rule(args[at]); },
     .checked_as = &kAclSetuser},
    {.name = kDeleteUsers, .arity = -2, .flags = flag::kAlone, .run = do_delete_users,
     .checked_as = &kAclDeluser},
    {.name = kSetSubscribers, .arity = -2, .flags = flag::kAlone | kFrees,
     .run = do_set_subscribers, .feature = feature::kSubscriberCounts},
};
// clang-format on
extern constexpr Rows kAdminRows{group::kServer, feature::kUsers, kAdminCommands};

}  // namespace holdfast::kv
