#include "kv/core/cache_settings.hpp"

#include <algorithm>
#include <charconv>
#include <utility>

#include "base/escape.hpp"
#include "base/integer.hpp"
#include "kv/core/call.hpp"
#include "kv/core/memory_amount.hpp"
#include "kv/core/text.hpp"

namespace holdfast::kv {
namespace {

// The number of caches is limited because each write compares its key with their prefixes.
constexpr std::size_t kCachesMax = 256;
constexpr std::uint64_t kCacheBudgetMin = 1 << 10;
constexpr std::uint64_t kCacheBudgetMax = std::uint64_t{1} << 50;
// In the order of EvictionPolicy.
constexpr std::array<std::string_view, 4> kEvictionPolicies{"lru", "lfu", "ttl", "random"};
// Characters that must be written as \xHH in a prefix. Among them are *, ?, [ and the quotes, which
// would be mistaken for a glob pattern or for quoting.
constexpr std::string_view kEscapedInPrefix = " ,\\*?[\"'";

std::optional<EvictionPolicy> find_eviction_policy(std::string_view name) {
  for (std::size_t at = 0; at < kEvictionPolicies.size(); ++at) {
    if (same_word(name, kEvictionPolicies[at])) return static_cast<EvictionPolicy>(at);
  }
  return std::nullopt;
}

std::vector<std::string_view> split_at_any(std::string_view text, std::string_view separators) {
  std::vector<std::string_view> parts;
  while (!text.empty()) {
    const std::size_t end = std::min(text.find_first_of(separators), text.size());
    if (end > 0) parts.push_back(text.substr(0, end));
    text.remove_prefix(std::min(end + 1, text.size()));
  }
  return parts;
}

// Parses a cache's key prefix, or returns nullopt if it is invalid. A trailing '*' is ignored,
// because people are used to writing prefixes as glob patterns.
std::optional<std::string> parse_cache_prefix(std::string_view text) {
  // Reject an empty text, which may come from an unset shell variable. As a prefix it would match
  // all keys, and so make the whole database evictable.
  if (text.empty()) return std::nullopt;
  if (text.ends_with('*')) text.remove_suffix(1);
  std::string prefix;
  while (!text.empty()) {
    if (!kEscapedInPrefix.contains(text[0])) {
      prefix += text[0];
      text.remove_prefix(1);
      continue;
    }
    if (!text.starts_with("\\x") || text.size() < 4) return std::nullopt;
    std::uint8_t byte = 0;
    const std::string_view digits = text.substr(2, 2);
    if (std::from_chars(digits.begin(), digits.end(), byte, 16).ptr != digits.end()) {
      return std::nullopt;
    }
    prefix += static_cast<char>(byte);
    text.remove_prefix(4);
  }
  return prefix;
}

// Sets the field `name` of `rule`. Returns an error message, or null on success.
const char* set_cache_field(std::string_view name, std::string_view value, CacheRule& rule) {
  if (name == "db") {
    rule.scope.database = parse_unsigned<std::uint32_t>(value);
    const bool is_valid = value == "*" || rule.scope.database.value_or(UINT32_MAX) < kDatabasesMax;
    return is_valid ? nullptr : "db must be the number of a database, or *";
  }
  if (name == "prefix") {
    const auto prefix = parse_cache_prefix(value);
    rule.scope.prefix = prefix.value_or("");
    return prefix ? nullptr
                  : "a prefix is not empty, and no pattern. Write spaces, commas, quotes and the "
                    "characters *?[\\ as \\xHH";
  }
  if (name == "budget") {
    // Log entries contain this text, so a budget must not gain forms: it is a whole number without
    // leading zeros, and has one of Redis's own units.
    const bool is_plain = !value.starts_with('0') &&
                          value.find_first_not_of("0123456789kmgbKMGB") == std::string_view::npos;
    rule.budget_bytes = is_plain ? parse_memory(value).value_or(0) : 0;
    const bool is_valid =
        rule.budget_bytes >= kCacheBudgetMin && rule.budget_bytes <= kCacheBudgetMax;
    return is_valid ? nullptr
                    : "a budget is a whole number with a unit, such as 256mb, from 1kb on";
  }
  if (name == "policy") {
    const auto policy = find_eviction_policy(value);
    rule.policy = policy.value_or(rule.policy);
    return policy ? nullptr : "the policies are lru, lfu, ttl and random";
  }
  return "a cache has the form 'db=0 prefix=page: budget=256mb policy=lru'";
}

std::expected<CacheRule, std::string> parse_cache(const std::vector<std::string_view>& words) {
  constexpr std::size_t kShownMax = 100;
  CacheRule rule;
  std::vector<std::string> names;
  const auto has = [&](std::string_view name) { return std::ranges::count(names, name) > 0; };
  for (const std::string_view word : words) {
    const std::size_t equals = word.find('=');
    std::string name = equals == std::string_view::npos ? "" : lower_case(word.substr(0, equals));
    const char* reason = has(name) ? "it is given twice. Put a comma between two caches"
                                   : set_cache_field(name, word.substr(equals + 1), rule);
    if (reason != nullptr) {
      return std::unexpected("'" + printable(word, kShownMax) + "': " + reason);
    }
    names.push_back(std::move(name));
  }
  if (!has("db") && !has("prefix")) return std::unexpected("each cache needs db= or prefix=");
  if (!has("budget")) return std::unexpected("each cache needs budget=");
  return rule;
}

}  // namespace

std::string CacheRule::scope_text() const {
  std::string database = "db=" + (scope.database ? std::to_string(*scope.database) : "*");
  if (scope.prefix.empty()) return database;
  return database + " prefix=" + with_escapes(scope.prefix, {}, kEscapedInPrefix);
}

std::string CacheRule::text(char separator) const {
  std::string words = scope_text() + " budget=" + std::to_string(budget_bytes) +
                      " policy=" + std::string(kEvictionPolicies[std::to_underlying(policy)]);
  std::ranges::replace(words, ' ', separator);
  return words;
}

std::expected<void, std::string> CacheSettings::set_caches(std::string_view text) {
  std::vector<CacheRule> named;
  for (const std::string_view item : split_at_any(text, ",")) {
    const auto words = split_at_any(item, " \t\r\n");
    if (words.empty()) continue;
    auto rule = parse_cache(words);
    if (!rule) return std::unexpected(std::move(rule.error()));
    if (std::ranges::count(named, rule->scope, &CacheRule::scope) > 0) {
      return std::unexpected("two caches have the same keys: " + rule->scope_text());
    }
    if (named.size() == kCachesMax) {
      return std::unexpected("there can be at most " + std::to_string(kCachesMax) + " caches");
    }
    named.push_back(std::move(*rule));
  }
  named_ = std::move(named);
  return {};
}

std::expected<void, std::string> CacheSettings::set_policy(std::string_view name) {
  std::string all;
  for (const std::string_view policy : kMemoryPolicies) {
    if (same_word(name, policy)) {
      policy_ = policy;
      return {};
    }
    all += (all.empty() ? "" : ", ") + std::string(policy);
  }
  return std::unexpected("argument(s) must be one of the following: " + all);
}

std::string CacheSettings::caches() const {
  std::string text;
  for (const CacheRule& rule : named_) text += (text.empty() ? "" : ", ") + rule.text();
  return text;
}

std::string_view CacheSettings::policy_of(std::uint32_t database) const {
  constexpr std::array<std::string_view, 4> kAsInRedis{"allkeys-lru", "allkeys-lfu", "volatile-ttl",
                                                       "allkeys-random"};
  if (has_policy()) return policy_;
  std::string_view policy = policy_;
  for (const CacheRule& rule : named_) {
    if (!rule.scope.prefix.empty() || rule.scope.database.value_or(database) != database) continue;
    policy = kAsInRedis[std::to_underlying(rule.policy)];
    if (rule.scope.database) break;
  }
  return policy;
}

std::vector<CacheRule> CacheSettings::rules() const {
  std::vector<CacheRule> all = named_;
  if (const auto policy = find_eviction_policy(policy_.substr(policy_.find('-') + 1))) {
    all.push_back({.scope = {.database = std::nullopt, .needs_expiry = policy_[0] == 'v'},
                   .policy = *policy});
  }
  return all;
}

}  // namespace holdfast::kv
