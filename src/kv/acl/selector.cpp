#include "kv/acl/selector.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "base/work_meter.hpp"
#include "kv/core/key_positions.hpp"
#include "kv/core/text.hpp"

namespace holdfast::kv {
namespace {

bool has_space(std::string_view text) {
  return text.find_first_of(std::string_view(" \t\n\v\f\r\0", 7)) != std::string_view::npos;
}

// The categories that Redis 8 and its modules have added. A rule for one of which Holdfast has no
// command is kept like one for a missing command, and concerns nothing.
bool is_category_of_redis8(std::string_view name) {
  constexpr std::array<std::string_view, 9> kAdded{"@array",   "@bloom",      "@cms",
                                                   "@cuckoo",  "@json",       "@search",
                                                   "@tdigest", "@timeseries", "@topk"};
  return std::ranges::find(kAdded, name) != kAdded.end();
}

}  // namespace

std::string_view to_string(RuleError error) {
  switch (error) {
    case RuleError::kSyntax:
      return "Syntax error";
    case RuleError::kUnknownCommand:
      return "Unknown command or category name in ACL";
    case RuleError::kArgumentOfSubcommand:
      return "Allowing first-arg of a subcommand is not supported";
    case RuleError::kKeysAfterAll:
      return "Adding a pattern after the * pattern (or the 'allkeys' flag) is not valid and does "
             "not have any effect. Try 'resetkeys' to start with an empty list of patterns";
    case RuleError::kChannelsAfterAll:
      return "Adding a pattern after the * pattern (or the 'allchannels' flag) is not valid and "
             "does not have any effect. Try 'resetchannels' to start with an empty list of "
             "channels";
    case RuleError::kPatternTooLong:
      return "The pattern is longer than the limit of 1024 bytes";
    case RuleError::kMalformedHash:
      return "The password hash must be exactly 64 characters and contain only lowercase "
             "hexadecimal characters";
    case RuleError::kNoSuchPassword:
      return "The password you are trying to remove from the user does not exist";
  }
  return "";
}

std::optional<RuleError> Selector::apply(std::string_view rule, CommandNameCheck check_name) {
  if (same_word(rule, "allkeys") || rule == "~*") {
    all_keys_ = true;
    keys_.clear();
  } else if (same_word(rule, "resetkeys")) {
    all_keys_ = false;
    keys_.clear();
  } else if (same_word(rule, "allchannels") || rule == "&*") {
    all_channels_ = true;
    channels_.clear();
  } else if (same_word(rule, "resetchannels")) {
    all_channels_ = false;
    channels_.clear();
  } else if (same_word(rule, "allcommands") || same_word(rule, "+@all")) {
    set_all_commands(true);
  } else if (same_word(rule, "nocommands") || same_word(rule, "-@all")) {
    set_all_commands(false);
  } else if (rule.starts_with('~') || rule.starts_with('%')) {
    return add_keys(rule);
  } else if (rule.starts_with('&')) {
    return add_channels(rule.substr(1));
  } else if (rule.starts_with('+') || rule.starts_with('-')) {
    return add_command(rule.starts_with('+'), rule.substr(1), check_name);
  } else {
    return RuleError::kSyntax;
  }
  return std::nullopt;
}

void Selector::set_all_commands(bool allows) {
  all_commands_ = allows;
  commands_.clear();
}

// "~pattern", or with a part of the rights "%R~pattern", "%W~pattern" or "%RW~pattern".
std::optional<RuleError> Selector::add_keys(std::string_view rule) {
  if (all_keys_) return RuleError::kKeysAfterAll;
  const std::size_t begin = rule.find('~');
  Access access{.reads = begin == 0, .writes = begin == 0};
  for (std::size_t at = 1; at < begin; ++at) {
    if (at >= rule.size()) return RuleError::kSyntax;
    bool* const right = lower(rule[at]) == 'r'   ? &access.reads
                        : lower(rule[at]) == 'w' ? &access.writes
                                                 : nullptr;
    if (right == nullptr || std::exchange(*right, true)) return RuleError::kSyntax;
  }
  const std::string_view pattern = rule.substr(begin + 1);
  if ((!access.reads && !access.writes) || has_space(pattern)) return RuleError::kSyntax;
  auto glob = Glob::parse(pattern, Case::kExact);
  if (!glob) return RuleError::kPatternTooLong;
  auto known = std::ranges::find(keys_, pattern, &KeyPattern::text);
  if (known == keys_.end()) {
    keys_.push_back({std::string(pattern), {}, std::move(*glob)});
    known = keys_.end() - 1;
  }
  known->access.reads |= access.reads;
  known->access.writes |= access.writes;
  // ACL LIST shows this as "~*". So it must be the same, because snapshots have the same text.
  if (pattern == "*" && known->access.reads && known->access.writes) return apply("~*", nullptr);
  return std::nullopt;
}

std::optional<RuleError> Selector::add_channels(std::string_view pattern) {
  if (all_channels_) return RuleError::kChannelsAfterAll;
  if (has_space(pattern)) return RuleError::kSyntax;
  auto glob = Glob::parse(pattern, Case::kExact);
  if (!glob) return RuleError::kPatternTooLong;
  if (std::ranges::find(channels_, pattern, &ChannelPattern::text) == channels_.end()) {
    channels_.push_back({std::string(pattern), std::move(*glob)});
  }
  return std::nullopt;
}

std::optional<RuleError> Selector::add_command(bool allows, std::string_view name,
                                               CommandNameCheck check_name) {
  CommandRule rule{.allows = allows, .name = lower_case(name)};
  if (name.empty() || has_space(name)) return RuleError::kUnknownCommand;
  if (name.starts_with('@')) rule.category = find_category(name.substr(1)).value_or(0);
  if (name.starts_with('@') && !is_category_of_redis8(rule.name)) {
    if (rule.category == 0) return RuleError::kUnknownCommand;
  } else if (check_name != nullptr) {
    if (const auto error = check_name(allows, rule.name)) return error;
  }
  // Rules without an effect are removed: earlier ones for the same command or a part of it, and
  // then those at the beginning that say the same as all_commands_.
  std::erase_if(commands_, [&](const CommandRule& earlier) {
    return earlier.name == rule.name || earlier.name.starts_with(rule.name + "|");
  });
  commands_.push_back(std::move(rule));
  const auto is_exception = [&](const CommandRule& r) { return r.allows != all_commands_; };
  commands_.erase(commands_.begin(), std::ranges::find_if(commands_, is_exception));
  return std::nullopt;
}

bool Selector::concerns(const CommandRule& rule, const Command& spec, Args args,
                        std::uint32_t version) {
  // Commands such as IMPORT ABORT write, so -@write forbids them. But they are for operators, and
  // not for each application that may write.
  if (rule.allows && rule.category == categories({"write"}) && spec.has(flag::kAdmin) &&
      has(version, feature::kAdminWrites))
    return false;
  if (!rule.allows && rule.category == categories({"dangerous"}) && spec.is_dangerous != nullptr &&
      has(version, feature::kDangerousDrop))
    return spec.is_dangerous(args);
  if (rule.category != 0) return (categories_of(spec) & rule.category) != 0;
  const std::string_view name = spec.name;
  if (name.starts_with(rule.name)) {
    return name.size() == rule.name.size() || name[rule.name.size()] == '|';
  }
  // "+select|0" allows a command with this first argument.
  const std::string_view wanted = rule.name;
  return wanted.starts_with(name) && wanted[name.size()] == '|' && args.size() > 1 &&
         same_word(args[1], wanted.substr(name.size() + 1));
}

bool Selector::may_run(const Command& spec, Args args, std::uint32_t version) const {
  count_work(Effort::kAccessRules, commands_.size());
  for (auto rule = commands_.rbegin(); rule != commands_.rend(); ++rule) {
    if (concerns(*rule, spec, args, version)) return rule->allows;
  }
  return all_commands_;
}

// Some commands only need to know whether a key exists. For these, every right to the key is
// enough.
bool Selector::may_use_key(std::string_view key, Access access) const {
  return all_keys_ || std::ranges::any_of(keys_, [&](const KeyPattern& pattern) {
           return (pattern.access.reads || !access.reads) &&
                  (pattern.access.writes || !access.writes) && pattern.glob.matches(key);
         });
}

bool Selector::may_read_all_keys() const {
  return all_keys_ || std::ranges::any_of(keys_, [](const KeyPattern& pattern) {
           return pattern.access.reads && pattern.text == "*";
         });
}

// A pattern that ends with '*' and matches the prefix also matches all that begins with it.
bool Selector::may_use_prefix(std::string_view prefix, Access access) const {
  return all_keys_ || std::ranges::any_of(keys_, [&](const KeyPattern& pattern) {
           return (pattern.access.reads || !access.reads) &&
                  (pattern.access.writes || !access.writes) &&
                  (pattern.text == "*" ||
                   (pattern.glob.ends_with_star() && pattern.glob.matches(prefix)));
         });
}

bool Selector::may_use_channel(std::string_view channel, bool is_pattern) const {
  return all_channels_ || std::ranges::any_of(channels_, [&](const ChannelPattern& pattern) {
           return is_pattern ? pattern.text == channel : pattern.glob.matches(channel);
         });
}

std::optional<Denial> Selector::check(const Command& spec, Args args, std::uint32_t version) const {
  const bool is_for_all = spec.has(flag::kNoAuth);
  if (!is_for_all && !may_run(spec, args, version))
    return Denial{Denial::Reason::kCommand, 0, spec.name};
  std::optional<Denial> denial;
  const auto deny = [&](Denial::Reason reason, std::size_t position) {
    if (!denial) denial = {reason, position, args[position]};
  };
  if (!all_keys_) {
    for_each_key(spec.keys, args, [&](std::size_t at) {
      const UseTraits& use = traits_of(spec.keys.use_at(at, args));
      if (!may_use_key(args[at], {use.reads, use.writes})) deny(Denial::Reason::kKey, at);
    });
  }
  // The patterns after BY and GET make SORT read keys that depend on the sorted elements.
  if (spec.has(flag::kKeyPatterns) && !may_read_all_keys()) {
    for (std::size_t at = 3; at < args.size(); ++at) {
      const bool is_pattern = same_word(args[at - 1], "by") || same_word(args[at - 1], "get");
      if (is_pattern && args[at].contains('*')) deny(Denial::Reason::kKey, at);
    }
  }
  if (spec.has(flag::kReadsPrefix) && args.size() > 3 &&
      !may_use_prefix(args[3], {.reads = true})) {
    deny(Denial::Reason::kKey, 3);
  }
  if (!all_channels_ && spec.channels != Channels::kNone) {
    for (std::size_t at = 1; at < args.size(); ++at) {
      const bool is_pattern = spec.channels == Channels::kAllArePatterns;
      if (!may_use_channel(args[at], is_pattern)) deny(Denial::Reason::kChannel, at);
      if (spec.channels == Channels::kFirst) break;
    }
  }
  return denial;
}

bool Selector::allows_everything() const {
  return all_commands_ && commands_.empty() && all_keys_ && all_channels_;
}

std::vector<std::string> Selector::commands() const {
  std::vector<std::string> rules{all_commands_ ? "+@all" : "-@all"};
  for (const CommandRule& rule : commands_) rules.push_back((rule.allows ? "+" : "-") + rule.name);
  return rules;
}

std::vector<std::string> Selector::keys() const {
  if (all_keys_) return {"~*"};
  std::vector<std::string> rules;
  for (const auto& [pattern, access, glob] : keys_) {
    const char* sign = access.reads && access.writes ? "~" : access.reads ? "%R~" : "%W~";
    rules.push_back(sign + pattern);
  }
  return rules;
}

std::vector<std::string> Selector::channels() const {
  if (all_channels_) return {"&*"};
  std::vector<std::string> rules;
  for (const ChannelPattern& pattern : channels_) rules.push_back("&" + pattern.text);
  return rules;
}

}  // namespace holdfast::kv
