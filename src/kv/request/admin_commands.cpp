// The internal commands with which a node replicates its settings, CONFIG SET, ACL changes and
// subscriptions; see transaction.hpp.

#include <array>
#include <ranges>
#include <set>

#include "base/integer.hpp"
#include "kv/commands/rows.hpp"
#include "kv/request/request.hpp"
#include "kv/request/state_limits.hpp"
#include "kv/request/transaction.hpp"
#include "kv/shards/shard_state.hpp"
#include "kv/state/declarations.hpp"
#include "kv/state/script_guard.hpp"
#include "kv/state/subscribers.hpp"

namespace holdfast::kv {
namespace {

// Sets notify-keyspace-events. The value was validated by the client's node. Parsing can still fail
// here, because that node may run a newer release with more event classes.
Reply do_set_key_events(Execution& execution, Args args) {
  const auto setting = EventSetting::parse(args[1]);
  if (!setting) return Reply::error("ERR unknown class of keyspace events");
  execution.notifier.setting = *setting;
  execution.declarations.overrule(kKeyEventsSetting);
  return Reply::ok();
}

// |configure name value [name value …]. The node that got CONFIG SET has checked the values.
Reply do_configure(Execution& execution, Args args) {
  if (args.size() % 2 == 0) return syntax_error();
  ClusterSettings settings = settings_in(execution);
  for (std::size_t at = 1; at < args.size(); at += 2) {
    if (ClusterSettings::is_too_new(args[at], execution.rules)) return syntax_error();
    if (!settings.set(args[at], args[at + 1])) return syntax_error();
  }
  if (execution.request_limits.tiers_data && !settings.limits.tiers_data) {
    if (const auto obstacle = why_tiering_must_stay(execution))
      return Reply::error("ERR data-tiering stays on, because " + *obstacle);
  }
  for (std::size_t at = 1; at < args.size(); at += 2) execution.declarations.overrule(args[at]);
  store_settings(std::move(settings), execution);
  return Reply::ok();
}

// Parses a list such as "1,2,3". Returns an empty set if it is malformed.
std::set<NodeId> parse_member_ids(std::string_view text) {
  std::set<NodeId> ids;
  for (const auto part : std::views::split(text, ',')) {
    const auto id = parse_unsigned<std::uint64_t>(std::string_view(part));
    if (!id) return {};
    ids.emplace(*id);
  }
  return ids;
}

bool is_valid_line(std::string_view name, std::string_view value) {
  if (name != kPasswordSetting) return ClusterSettings().set(name, value);
  return value == kNoPassword || (value.starts_with('#') && !User().apply(value));
}

// Calls change(settings, users), which must do two things:
// 1. Update the Declarations, which record what each member's configuration says.
// 2. Adjust `settings` and `users` to match.
// A shard that copies its settings and users from the home shard discards the result of step 2.
template <class Change>
Reply follow_declarations(Execution& execution, const Change& change) {
  ClusterSettings settings = settings_in(execution);
  if (execution.shards.has_copy_of_catalog()) {
    Users unused = execution.users;
    return change(settings, unused), Reply::ok();
  }
  const std::pair before(settings.digest(), execution.users.changed_at());
  change(settings, execution.users);
  const bool is_same = before == std::pair(settings.digest(), execution.users.changed_at()) &&
                       before.second != execution.index &&
                       has(execution.rules, feature::kStoreScope);
  if (execution.shards.is_sharded() && !is_same) ++execution.shards.catalog_version;
  store_settings(std::move(settings), execution);
  return Reply::ok();
}

// |declare NODE HAS-STARTED MEMBERS [name value …]
Reply do_declare(Execution& execution, Args args) {
  const auto node = parse_unsigned<std::uint64_t>(args[1]);
  const std::set<NodeId> members = parse_member_ids(args[3]);
  if (!node || members.empty() || args.size() % 2 != 0) return syntax_error();
  Declarations::Lines lines;
  for (std::size_t at = 4; at < args.size(); at += 2) {
    if (ClusterSettings::is_too_new(args[at], execution.rules)) return syntax_error();
    if (!is_valid_line(args[at], args[at + 1])) return syntax_error();
    lines.emplace(args[at], args[at + 1]);
  }
  const bool keeps_password =
      Declarations::keeps_password(execution.shards.is_sharded(), execution.rules);
  return follow_declarations(execution, [&](ClusterSettings& settings, Users& users) {
    execution.declarations.declare(NodeId(*node), args[2] == "1", lines, members,
                                   {settings, users, execution.index, keeps_password});
  });
}

// |members MEMBERS
Reply do_set_members(Execution& execution, Args args) {
  std::set<NodeId> members = parse_member_ids(args[1]);
  if (members.empty()) return syntax_error();
  return follow_declarations(execution, [&](ClusterSettings& settings, Users& users) {
    execution.declarations.set_members(members, {settings, users, execution.index});
  });
}

// |room NODE MEMORY DISK LEADS MEMBERS [SHARED-DISK VOTERS] records a node's MemberRoom. MEMBERS
// and VOTERS are the ids that the node knows. Those lists may be outdated, so they replace earlier
// ones only if the node is the leader (LEADS is 1). The last two arguments need
// feature::kQuorumRoom.
Reply do_set_room(Execution& execution, Args args) {
  const bool has_voters = args.size() == 8 && has(execution.rules, feature::kQuorumRoom);
  const auto node = parse_unsigned<std::uint64_t>(args[1]);
  const auto memory = parse_unsigned<std::uint64_t>(args[2]);
  const auto disk = parse_unsigned<std::uint64_t>(args[3]);
  const auto shared_disk = parse_unsigned<std::uint64_t>(has_voters ? args[6] : "0");
  const bool leads = args[4] == "1";
  const std::set<NodeId> members = parse_member_ids(args[5]);
  const std::set<NodeId> voters = parse_member_ids(has_voters ? args[7] : "");
  const bool has_lists = !members.empty() && std::ranges::includes(members, voters) &&
                         voters.empty() == (args.size() == 6);
  if (!node || !memory || !disk || !shared_disk || !has_lists) return syntax_error();
  Tiering tiering = execution.databases.tiering();
  if (!tiering.is_on) return Reply::ok();
  const std::uint64_t data_bytes = execution.databases.disk_bytes(execution.rules);
  tiering.set_members(members, voters, leads, data_bytes);
  // A node that is still joining writes nothing, so this one is a learner for good.
  if (has_voters && !voters.contains(NodeId(*node))) tiering.voters.erase(NodeId(*node));
  if (!leads || members.contains(NodeId(*node)))
    tiering.set_room(NodeId(*node), {*memory, *disk, *shared_disk});
  tiering.disk_floor = tiering.settled_floor(data_bytes);
  execution.databases.set_tiering(std::move(tiering));
  return Reply::ok();
}

// Returns how users can log in at the node that sent this command. That node appends the argument
// kCertificatesLogIn if it accepts client certificates. The argument is removed from `args`.
Logins take_logins(Args& args) {
  if (args.back() != kCertificatesLogIn) return Logins::kPasswords;
  args = args.first(args.size() - 1);
  return Logins::kAlsoCertificates;
}

// Whether removing the users in `names` would take away the store's last administrator. Returns
// false if the store has no administrator anyway, so that nothing prevents creating one.
bool are_last_administrators(const Execution& execution, Args names, Logins logins) {
  return has(execution.rules, feature::kLastAdministrator) &&
         !execution.users.has_administrator(logins, names) &&
         execution.users.has_administrator(logins);
}

Reply no_administrator_left() {
  return Reply::error(
      "ERR this would leave no administrator: no user could log in and run ACL SETUSER. Create "
      "another one first, for example with ACL SETUSER admin on >PASSWORD ~* &* +@all");
}

// |set-user NAME DEFAULT-PASSWORD [rule …]
Reply do_set_user(Execution& execution, Args args) {
  const Logins logins = take_logins(args);
  if (args.size() < 3) return syntax_error();
  if (are_last_administrators(execution, args.subspan(1, 1), logins)) {
    Users trial = execution.users;
    static_cast<void>(trial.set(execution.index, args[1], args[2], args.subspan(3)));
    if (!trial.has_administrator(logins)) return no_administrator_left();
  }
  const bool inherits = args[1] == kDefaultUser && execution.users.find(kDefaultUser) == nullptr;
  Reply reply = execution.users.set(execution.index, args[1], args[2], args.subspan(3),
                                    definition_bytes_max(execution, execution.users.memory()));
  if (reply.is_null()) return refuse_definition(execution, "users or rules", "ACL DELUSER");
  if (inherits && !reply.is_error() && has(execution.rules, feature::kDeclaredSettings)) {
    execution.declarations.inherit_password(args[2]);
  }
  return reply;
}

// |delete-users NAME …
Reply do_delete_users(Execution& execution, Args args) {
  const Logins logins = take_logins(args);
  if (are_last_administrators(execution, args.subspan(1), logins)) return no_administrator_left();
  std::int64_t count = 0;
  for (const std::string_view name : args.subspan(1)) {
    if (!execution.users.erase(execution.index, name)) continue;
    if (has(execution.rules, feature::kKeptLogins)) execution.users.note_deletion(name);
    ++count;
  }
  return Reply::integer(count);
}

// |rescue NAME PASSWORD makes the user an administrator. Only nodes send this command, so ACLs and
// memory limits don't apply. Unlike other changes to users, it works at any shard, on that shard's
// copy of the users. That lets an operator log in while the home shard is lost.
Reply do_rescue(Execution& execution, Args args) {
  if (!args[2].starts_with('#')) return syntax_error();
  const std::array<std::string_view, 6> rules{"reset", "on", args[2], "~*", "&*", "+@all"};
  ShardState& shards = execution.shards;
  if (shards.is_sharded() && !shards.has_copy_of_catalog()) ++shards.catalog_version;
  return execution.users.set(execution.index, args[1], {}, rules);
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

// |run-duration STOP MILLISECONDS tells the Throttle how long a script ran before it was aborted.
// The Throttle numbers the aborted runs, and STOP is that number.
Reply do_set_run_duration(Execution& execution, Args args) {
  const auto stop = parse_unsigned<std::uint64_t>(args[1]);
  const auto took_ms = parse_unsigned<std::uint64_t>(args[2]);
  if (!stop || !took_ms) return syntax_error();
  execution.guard.logged().set_duration(*stop, *took_ms, execution.databases[0].now_ms());
  return Reply::ok();
}

constexpr Command kConfigSet = admin_right("config|set", group::kServer);
constexpr Command kAclDeluser = admin_right("acl|deluser", group::kServer);

}  // namespace

// clang-format off
constexpr Command kAdminCommands[] = {
    {.name = kSetKeyEvents, .arity = 2, .flags = flag::kAlone,
     .reach = Reach::kCatalog, .run = do_set_key_events,
     .checked_as = &kConfigSet},
    {.name = kConfigure, .arity = -3, .flags = flag::kAlone,
     .reach = Reach::kCatalog, .run = do_configure,
     .checked_as = &kConfigSet, .feature = feature::kLimitSettings},
    {.name = kDeclare, .arity = -4, .flags = flag::kAlone | kFrees, .run = do_declare,
     .is_secret = [](Args args, std::size_t at) { return args[at - 1] == kPasswordSetting; },
     .feature = feature::kDeclaredSettings},
    {.name = kSetMembers, .arity = 2, .flags = flag::kAlone | kFrees, .run = do_set_members,
     .feature = feature::kDeclaredSettings},
    {.name = kSetUser, .arity = -3, .flags = flag::kAlone,
     .reach = Reach::kCatalog, .run = do_set_user,
     .is_secret = [](Args args, std::size_t at) { return is_secret_rule(args[at]); },
     .checked_as = &kSetUserRight},
    {.name = kDeleteUsers, .arity = -2, .flags = flag::kAlone,
     .reach = Reach::kCatalog, .run = do_delete_users,
     .checked_as = &kAclDeluser},
    {.name = kRescue, .arity = 3, .flags = flag::kAlone | kFrees, .run = do_rescue,
     .is_secret = [](Args, std::size_t) { return true; }, .feature = feature::kRescueUser},
    {.name = kSetSubscribers, .arity = -2, .flags = flag::kAlone | kFrees,
     .run = do_set_subscribers, .feature = feature::kSubscriberCounts},
    {.name = kSetRunDuration, .arity = 3, .flags = flag::kAlone | kFrees,
     .run = do_set_run_duration, .feature = feature::kMeasuredThrottle},
    {.name = kSetRoom, .arity = -6, .flags = flag::kAlone | kFrees, .run = do_set_room,
     .feature = feature::kTiering},
};
// clang-format on
extern constexpr Rows kAdminRows{group::kServer, feature::kUsers, kAdminCommands};

}  // namespace holdfast::kv
