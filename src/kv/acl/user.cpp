#include "kv/acl/user.hpp"

#include <algorithm>
#include <iterator>

#include "base/check.hpp"
#include "kv/core/key_positions.hpp"
#include "kv/core/text.hpp"

namespace holdfast::kv {
namespace {

constexpr std::size_t kSha256Digits = 64;

bool is_hash(std::string_view text) {
  return text.size() == kSha256Digits &&
         text.find_first_not_of("0123456789abcdef") == std::string_view::npos;
}

// Compares all digits, so that the time does not tell how many are equal.
bool same_hash(std::string_view a, std::string_view b) {
  unsigned difference = a.size() == b.size() ? 0 : 1;
  for (std::size_t i = 0; i < std::min(a.size(), b.size()); ++i) {
    difference |= static_cast<unsigned char>(a[i] ^ b[i]);
  }
  return difference == 0;
}

// Returns the rules as ACL LIST shows them. It leaves out "resetchannels" if all are allowed.
std::vector<std::string> rules_of(const Selector& selector) {
  std::vector<std::string> rules = selector.keys();
  const auto append = [&](const std::vector<std::string>& more) {
    rules.insert(rules.end(), more.begin(), more.end());
  };
  const auto channels = selector.channels();
  if (channels != std::vector<std::string>{"&*"}) rules.emplace_back("resetchannels");
  append(channels);
  append(selector.commands());
  return rules;
}

}  // namespace

User User::first_default() {
  User user;
  for (const char* rule : {"on", "~*", "&*", "+@all"}) CHECK(!user.apply(rule));
  return user;
}

std::optional<RuleError> User::apply(std::string_view rule, CommandNameCheck check_name) {
  if (same_word(rule, "on") || same_word(rule, "off")) {
    is_on_ = same_word(rule, "on");
  } else if (same_word(rule, "nopass") || same_word(rule, "resetpass")) {
    needs_no_password_ = same_word(rule, "nopass");
    password_hashes_.clear();
  } else if (rule.starts_with('#') || rule.starts_with('!')) {
    return change_password(rule);
  } else if (same_word(rule, "sanitize-payload") || same_word(rule, "skip-sanitize-payload")) {
    payload_flag_ =
        same_word(rule, "sanitize-payload") ? "sanitize-payload" : "skip-sanitize-payload";
  } else if (same_word(rule, "clearselectors")) {
    selectors_.resize(1);
  } else if (same_word(rule, "reset")) {
    const Index created = created_at;
    *this = {};
    created_at = created;
    payload_flag_ = "sanitize-payload";
  } else if (rule.size() > 1 && rule.starts_with('(') && rule.ends_with(')')) {
    return add_selector(rule.substr(1, rule.size() - 2), check_name);
  } else {
    return selectors_.front().apply(rule, check_name);
  }
  return std::nullopt;
}

std::optional<RuleError> User::change_password(std::string_view rule) {
  const std::string_view hash = rule.substr(1);
  if (!is_hash(hash)) return RuleError::kMalformedHash;
  const auto known = std::ranges::find(password_hashes_, hash);
  if (rule.starts_with('!')) {
    if (known == password_hashes_.end()) return RuleError::kNoSuchPassword;
    password_hashes_.erase(known);
    return std::nullopt;
  }
  if (known == password_hashes_.end()) password_hashes_.emplace_back(hash);
  needs_no_password_ = false;
  return std::nullopt;
}

std::optional<RuleError> User::add_selector(std::string_view rules, CommandNameCheck check_name) {
  constexpr std::string_view kSpaces = " \t\n\v\f\r";
  Selector selector;
  while (!rules.empty()) {
    const std::string_view rule = rules.substr(0, rules.find_first_of(kSpaces));
    rules.remove_prefix(std::min(rule.size() + 1, rules.size()));
    if (rule.empty()) continue;
    if (const auto error = selector.apply(rule, check_name)) return error;
  }
  selectors_.push_back(std::move(selector));
  return std::nullopt;
}

bool User::accepts(std::string_view password_hash) const {
  bool is_known = needs_no_password_;
  for (const std::string& known : password_hashes_) is_known |= same_hash(known, password_hash);
  return is_on_ && is_known;
}

std::optional<Denial> User::check(const Call& call, std::uint32_t version) const {
  if (call.once && call.is_valid()) {
    if (const auto denial = check(*call.row, call.args, version)) return denial;
  }
  return call.outer() == nullptr ? std::nullopt : check(*call.outer(), call.words, version);
}

std::optional<Denial> User::check(const Command& spec, Args args, std::uint32_t version) const {
  if (spec.is_internal()) {
    return spec.checked_as == nullptr ? std::nullopt
                                      : check(*spec.checked_as, args.first(1), version);
  }
  std::optional<Denial> greatest;
  for (const Selector& selector : selectors_) {
    const auto denial = selector.check(spec, args, version);
    if (!denial) return std::nullopt;
    greatest = std::max(greatest, denial);
  }
  return greatest;
}

bool User::may_use_prefixes(const Command& spec, Args args, std::span<const std::string> prefixes,
                            Selector::Access access, std::uint32_t version) const {
  return std::ranges::any_of(selectors_, [&](const Selector& selector) {
    return !selector.check(spec, args, version) &&
           std::ranges::all_of(prefixes, [&](const auto& prefix) {
             return selector.may_use_prefix(prefix, access);
           });
  });
}

bool User::may_use_channel(std::string_view channel, bool is_pattern) const {
  return std::ranges::any_of(selectors_, [&](const Selector& selector) {
    return selector.may_use_channel(channel, is_pattern);
  });
}

bool User::has_all_rights() const {
  return std::ranges::any_of(selectors_, &Selector::allows_everything);
}

bool User::is_administrator(Logins logins) const {
  const bool has_proof =
      needs_no_password_ || !password_hashes_.empty() || logins == Logins::kAlsoCertificates;
  return is_on_ && has_proof && !check(kSetUserRight, {});
}

bool User::has_login_beyond(const User& other) const {
  return is_on_ && std::ranges::any_of(password_hashes_, [&](const std::string& hash) {
           return !other.is_on_ || std::ranges::count(other.password_hashes_, hash) == 0;
         });
}

void User::add_logins_of(const User& other) {
  if (!other.is_on_) return;
  for (const std::string& hash : other.password_hashes_) CHECK(!change_password("#" + hash));
  for (const Selector& selector : other.selectors_) {
    const auto is_same = [&](const Selector& own) { return rules_of(own) == rules_of(selector); };
    if (!has_all_rights() && std::ranges::none_of(selectors_, is_same))
      selectors_.push_back(selector);
  }
}

std::vector<std::string> User::flags() const {
  std::vector<std::string> flags{is_on_ ? "on" : "off"};
  if (needs_no_password_) flags.emplace_back("nopass");
  if (!payload_flag_.empty()) flags.push_back(payload_flag_);
  return flags;
}

std::vector<std::string> User::rules() const {
  std::vector<std::string> rules = flags();
  for (const std::string& hash : password_hashes_) rules.push_back("#" + hash);
  std::ranges::move(rules_of(selectors_.front()), std::back_inserter(rules));
  for (const Selector& selector : selectors().subspan(1)) {
    std::string text;
    for (const std::string& rule : rules_of(selector)) text += (text.empty() ? "(" : " ") + rule;
    rules.push_back(text + ")");
  }
  return rules;
}

}  // namespace holdfast::kv
