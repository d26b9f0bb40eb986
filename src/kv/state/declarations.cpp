#include "kv/state/declarations.hpp"

#include <algorithm>
#include <array>
#include <optional>
#include <ranges>
#include <utility>

#include "base/codec.hpp"

namespace holdfast::kv {
namespace {

// In the encoding, this separates the two passwords, which are ACL rules and so have no space.
constexpr char kBeforePasswordOfBackup = ' ';

// Returns the value on which all nodes in `values` agree, or nullopt if they differ or there is
// none.
std::optional<std::string> agreed_value(const std::map<NodeId, std::string>& values) {
  const auto differs = [&](const auto& one) { return one.second != values.begin()->second; };
  if (values.empty() || std::ranges::any_of(values, differs)) return std::nullopt;
  return values.begin()->second;
}

}  // namespace

bool has_password(const User& user, std::string_view rule) {
  if (rule == kNoPassword) return user.needs_no_password();
  return std::ranges::count(user.password_hashes(), rule.substr(1)) > 0;
}

void Declarations::declare(NodeId node, bool has_started, const Lines& lines,
                           const std::set<NodeId>& members, const Governed& state) {
  if (members_.empty()) members_ = members;
  const bool is_first = !has_declared(node);
  Record& record = nodes_[node];
  const Record before = std::exchange(record, {});
  const auto password = lines.find(kPasswordSetting);
  if (!state.keeps_password && state.users.find(kDefaultUser) == nullptr) {
    password_.clear();
  } else if (password != lines.end()) {
    record[password->first] = {password->second};
  }
  const std::string of_backup = std::exchange(password_of_backup_, {});
  if (!of_backup.empty() && password != lines.end() && password->second != of_backup &&
      password->second != kNoPassword && state.users.find(kDefaultUser) != nullptr) {
    const std::array<std::string_view, 2> rules{"resetpass", password->second};
    static_cast<void>(state.users.set(state.index, kDefaultUser, {}, rules));  // both are valid
  }
  for (const std::string_view setting : ClusterSettings::kNames) {
    const std::string initial = ClusterSettings::default_of(setting);
    const auto old = before.find(setting);
    const auto given = lines.find(setting);
    if (given == lines.end()) {
      if (old == before.end() || old->second.value == initial) continue;
      const bool ends =
          old->second.value == state.settings.get(setting) || values_of(setting).empty();
      if (ends) put_in_force(setting, initial, state.settings);
      continue;
    }
    const std::string& value = given->second;
    const bool is_changed = old == before.end() || old->second.value != value;
    Since since = is_changed ? Since::kChange : old->second.since;
    // Since::kChange would make this value override an earlier CONFIG SET. Merely adding a member
    // must not have that effect. So if a new member (`is_first`) only repeats a value that another
    // member declared earlier, count that as a restart.
    if (is_first && has_line(setting, value, Since::kRestart)) since = Since::kRestart;
    if (has_started) since = std::max(since, Since::kRestart);
    // While another member declares the default (`initial`), this node's value can't take effect.
    // Don't leave the value pending: it would suddenly take effect when the other member's
    // declaration is removed.
    if (has_line(setting, initial, Since::kChange)) since = Since::kNothing;
    record[given->first] = {value, since};
    const bool decides = value == initial;
    if (decides && (is_changed || has_started)) put_in_force(setting, value, state.settings);
  }
  settle(state);
}

void Declarations::set_members(std::set<NodeId> members, const Governed& state) {
  members_ = std::move(members);
  for (const std::string_view setting : ClusterSettings::kNames) {
    const std::string initial = ClusterSettings::default_of(setting);
    const auto values = values_of(setting);
    const auto stays = [&](const auto& line) { return members_.contains(line.first); };
    const auto is_other = [&](const auto& line) { return line.second != initial; };
    if (std::ranges::any_of(values, is_other) && std::ranges::none_of(values, stays)) {
      put_in_force(setting, initial, state.settings);
    }
  }
  std::erase_if(nodes_, [&](const auto& node) { return !members_.contains(node.first); });
  settle(state);
}

void Declarations::begin_restored_cluster(std::uint32_t rules) {
  std::string of_backup =
      password_of_backup_.empty() ? std::string(last_password()) : password_of_backup_;
  *this = {};
  if (has(rules, feature::kKeptLogins)) password_of_backup_ = std::move(of_backup);
}

void Declarations::overrule(std::string_view setting) {
  for (Record& record : nodes_ | std::views::values) {
    if (const auto line = record.find(setting); line != record.end()) {
      line->second.since = Since::kNothing;
    }
  }
}

bool Declarations::has_line(std::string_view setting, std::string_view value,
                            Since since_max) const {
  return std::ranges::any_of(nodes_ | std::views::values, [&](const Record& record) {
    const auto line = record.find(setting);
    return line != record.end() && line->second.value == value && line->second.since <= since_max;
  });
}

void Declarations::put_in_force(std::string_view setting, std::string_view value,
                                ClusterSettings& settings) {
  if (setting == kTieringSetting && value == ClusterSettings::default_of(setting)) return;
  settings.set(setting, value);  // the value was checked when it was declared
  overrule(setting);
}

void Declarations::settle(const Governed& state) {
  if (!std::ranges::all_of(members_, [&](NodeId id) { return has_declared(id); })) return;
  for (const std::string_view setting : ClusterSettings::kNames)
    settle_setting(setting, state.settings);
  settle_password(state.users, state.index);
}

void Declarations::settle_setting(std::string_view setting, ClusterSettings& settings) {
  const auto value = agreed_value(values_of(setting));
  if (!value) return;
  bool has_changed = false;
  bool have_all_restarted = true;
  for (const Record& record : nodes_ | std::views::values) {
    const auto line = record.find(setting);
    const Since since = line == record.end() ? Since::kNothing : line->second.since;
    has_changed |= since == Since::kChange;
    have_all_restarted &= since == Since::kRestart;
  }
  if (has_changed || have_all_restarted) put_in_force(setting, *value, settings);
}

// Applies a new password once all members agree on it. Removing the password from their
// configuration never turns authentication off.
void Declarations::settle_password(Users& users, Index index) {
  const auto values = values_of(kPasswordSetting);
  const auto agreed = agreed_value(values);
  const User* user = users.find(kDefaultUser);
  if (!agreed || values.size() < nodes_.size()) return;
  if (*agreed == kNoPassword && !password_.empty()) return;
  const std::string before = std::exchange(password_, *agreed);
  if (user == nullptr || before.empty() || !has_password(*user, before) ||
      has_password(*user, *agreed))
    return;
  const std::string removal = before == kNoPassword ? "resetpass" : "!" + before.substr(1);
  const std::array<std::string_view, 2> rules{removal, *agreed};
  static_cast<void>(users.set(index, kDefaultUser, {}, rules));  // both rules are valid
}

Declarations::Lines Declarations::lines_of(NodeId node) const {
  Lines lines;
  if (!has_declared(node)) return lines;
  for (const auto& [name, line] : nodes_.at(node)) lines.emplace(name, line.value);
  return lines;
}

std::map<NodeId, std::string> Declarations::values_of(std::string_view setting) const {
  std::map<NodeId, std::string> values;
  for (const auto& [id, record] : nodes_) {
    if (const auto line = record.find(setting); line != record.end()) {
      values.emplace(id, line->second.value);
    }
  }
  return values;
}

// The format is described in snapshot_chunk.hpp.
std::string Declarations::encoded() const {
  std::string bytes;
  if (members_.empty() && password_.empty() && password_of_backup_.empty()) return bytes;
  Writer out(bytes);
  out.put_bytes(password_of_backup_.empty()
                    ? password_
                    : password_ + kBeforePasswordOfBackup + password_of_backup_);
  out.put(static_cast<std::uint32_t>(members_.size()));
  for (const NodeId id : members_) out.put(id);
  for (const auto& [id, record] : nodes_) {
    out.put(id);
    out.put(static_cast<std::uint32_t>(record.size()));
    for (const auto& [name, line] : record) {
      out.put_bytes(name);
      out.put_bytes(line.value);
      out.put(std::to_underlying(line.since));
    }
  }
  return bytes;
}

bool Declarations::restore(std::string_view encoded) {
  Reader in(encoded);
  *this = {};
  if (encoded.empty()) return true;
  const std::string_view passwords = in.bytes();
  const std::size_t mark = passwords.find(kBeforePasswordOfBackup);
  password_ = passwords.substr(0, mark);
  if (mark != std::string_view::npos) password_of_backup_ = passwords.substr(mark + 1);
  for (std::uint32_t left = in.u32(); left > 0 && in.ok(); --left) members_.insert(in.id<NodeId>());
  while (in.ok() && !in.at_end()) {
    Record& record = nodes_[in.id<NodeId>()];
    for (std::uint32_t left = in.u32(); left > 0 && in.ok(); --left) {
      Line& line = record[std::string(in.bytes())];
      line = {std::string(in.bytes()), static_cast<Since>(in.u8())};
      if (line.since > Since::kChange) in.fail();
    }
  }
  return in.ok();
}

}  // namespace holdfast::kv
