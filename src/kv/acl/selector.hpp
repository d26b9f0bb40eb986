#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "kv/core/command.hpp"
#include "kv/core/glob.hpp"

namespace holdfast::kv {

// Why ACL SETUSER refuses a rule.
enum class RuleError : std::uint8_t {
  kSyntax,
  kUnknownCommand,
  kArgumentOfSubcommand,
  kKeysAfterAll,
  kChannelsAfterAll,
  kPatternTooLong,
  kMalformedHash,
  kNoSuchPassword,
};
// Returns the text that Redis has for the error.
std::string_view to_string(RuleError error);

// Checks the name in a rule such as "+get", "-config|set" or "+select|0". `name` is in lower case
// and has no sign. Returns nullopt if a command has this name.
using CommandNameCheck = std::optional<RuleError> (*)(bool allows, std::string_view name);

// What a user is not allowed to do. If no selector allows a command, the greatest denial is
// reported, as in Redis: that of the selector that allows most of the command.
struct Denial {
  enum class Reason : std::uint8_t { kCommand, kKey, kChannel };
  Reason reason = Reason::kCommand;
  std::size_t position = 0;  // of the key or channel among the arguments
  // The name of the command, or the key or channel. It is valid as long as the arguments.
  std::string_view object;

  auto operator<=>(const Denial&) const = default;
};

// Some rights of a user: which commands may be used with which keys and channels. A command is
// allowed if a single selector of the user allows all of it.
class Selector {
 public:
  // Applies a rule of ACL SETUSER, for example "+@read", "~cache:*" or "resetkeys". If the rule is
  // refused, nothing changes. `check_name` is null if the rule was accepted before: then every
  // replica accepts it, even one whose version of Holdfast does not have the command.
  [[nodiscard]] std::optional<RuleError> apply(std::string_view rule, CommandNameCheck check_name);

  // `version` is that of the rules for log entries.
  std::optional<Denial> check(const Command& spec, Args args, std::uint32_t version = kRules) const;
  // `is_pattern`: the channel is a pattern of PSUBSCRIBE, which a pattern of the selector must
  // equal.
  bool may_use_channel(std::string_view channel, bool is_pattern) const;
  bool allows_everything() const;

  // The rules in the form of ACL GETUSER. Applied to a new selector, all of them together make an
  // equal one.
  std::vector<std::string> commands() const;
  std::vector<std::string> keys() const;
  std::vector<std::string> channels() const;

  struct Access {
    bool reads = false;
    bool writes = false;
  };
  bool may_use_key(std::string_view key, Access access) const;
  // Whether this access is allowed to every key that begins with the prefix.
  bool may_use_prefix(std::string_view prefix, Access access) const;

 private:
  struct KeyPattern {
    std::string text;
    Access access;
    Glob glob;
  };
  struct ChannelPattern {
    std::string text;
    Glob glob;
  };
  struct CommandRule {
    bool allows = false;
    std::string name;         // "get", "config|set", "select|0" or "@read"
    Categories category = 0;  // zero: the rule names a command
  };

  static bool concerns(const CommandRule& rule, const Command& spec, Args args,
                       std::uint32_t version);
  std::optional<RuleError> add_keys(std::string_view rule);
  std::optional<RuleError> add_channels(std::string_view pattern);
  std::optional<RuleError> add_command(bool allows, std::string_view name,
                                       CommandNameCheck check_name);
  void set_all_commands(bool allows);
  bool may_run(const Command& spec, Args args, std::uint32_t version) const;
  bool may_read_all_keys() const;

  bool all_commands_ = false;
  std::vector<CommandRule> commands_;  // exceptions from all_commands_; the last that fits counts
  bool all_keys_ = false;
  std::vector<KeyPattern> keys_;
  bool all_channels_ = false;
  std::vector<ChannelPattern> channels_;
};

}  // namespace holdfast::kv
