#pragma once

#include <array>
#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace holdfast::kv {

inline constexpr std::string_view kCachesSetting = "caches";
inline constexpr std::string_view kPolicySetting = "maxmemory-policy";

// The values of maxmemory-policy. The first one is the default.
inline constexpr std::array<std::string_view, 8> kMemoryPolicies{
    "noeviction",   "allkeys-lru",  "allkeys-lfu",     "allkeys-random",
    "volatile-lru", "volatile-lfu", "volatile-random", "volatile-ttl"};

enum class EvictionPolicy : std::uint8_t { kLru, kLfu, kTtl, kRandom };

// Selects the keys of a cache. If several scopes match a key, the longest prefix wins.
struct CacheScope {
  std::optional<std::uint32_t> database = 0;  // nullopt: all databases
  std::string prefix = {};
  bool needs_expiry = false;

  bool operator==(const CacheScope&) const = default;
};

struct CacheRule {
  CacheScope scope = {};
  EvictionPolicy policy = EvictionPolicy::kLru;
  // Zero for the implicit cache that maxmemory-policy defines, which has no budget of its own.
  std::uint64_t budget_bytes = 0;

  bool is_whole_store() const { return budget_bytes == 0; }
  std::uint64_t evicts_above() const { return budget_bytes - budget_bytes / 10; }
  // Formats the rule in the syntax of the setting `caches`, using only printable ASCII.
  std::string text(char separator = ' ') const;
  std::string scope_text() const;
  bool operator==(const CacheRule&) const = default;
};

// The settings `caches` and `maxmemory-policy`, which say which keys may be evicted. They are part
// of the replicated state from feature::kCaches on.
class CacheSettings {
 public:
  // If the value is invalid, these two setters change nothing and return the reason.
  std::expected<void, std::string> set_caches(std::string_view text);
  std::expected<void, std::string> set_policy(std::string_view name);

  std::string caches() const;  // in a form that set_caches() accepts
  std::string_view policy() const { return policy_; }
  // Returns the maxmemory-policy to report to the clients of a database. Client libraries use that
  // setting to learn whether their own keys can be evicted. To avoid false alarms, caches that are
  // limited to a key prefix are ignored.
  std::string_view policy_of(std::uint32_t database) const;

  bool has_policy() const { return policy_ != kMemoryPolicies[0]; }
  bool is_default() const { return named_.empty() && !has_policy(); }
  // Returns all caches. The implicit cache of maxmemory-policy, if any, comes last.
  std::vector<CacheRule> rules() const;

 private:
  std::vector<CacheRule> named_;
  std::string_view policy_ = kMemoryPolicies[0];
};

}  // namespace holdfast::kv
