#include "node/exchange/cache_options.hpp"

#include <string>
#include <string_view>
#include <vector>

#include "kv/core/cache_settings.hpp"
#include "kv/request/transaction.hpp"

namespace holdfast::node {

namespace {

constexpr std::uint64_t kCacheOptionsClient = UINT64_MAX - 1;  // no connection has this number
constexpr Duration kCacheOptionsPause = std::chrono::seconds(1);

}  // namespace

// A line that is removed from the file ends its declaration, because evicting is the greater harm.
void CacheOptions::options_changed(const Options& before) {
  const bool changes_caches = node_.options.caches != before.caches;
  const bool changes_policy = node_.options.maxmemory_policy != before.maxmemory_policy;
  if (!changes_caches && !changes_policy) return;
  has_caches_ |= changes_caches;
  has_policy_ |= changes_policy;
  is_under_way_ = false;
  next_attempt_ = {};
}

// The first attempt is made at once, so that it comes before the writes of this node's clients.
void CacheOptions::end_turn(Instant now) {
  if ((!has_caches_ && !has_policy_) || is_under_way_ || now < next_attempt_) return;
  const bool can_succeed =
      kv::has(node_.rules(), kv::feature::kCaches) && node_.replica.is_current();
  if (last_request_ > 0 && !can_succeed) return;
  const std::string caches = node_.options.caches.value_or("");
  const std::string policy =
      node_.options.maxmemory_policy.value_or(std::string(kv::kMemoryPolicies[0]));
  std::vector<std::string_view> words{kv::kConfigure};
  const auto add = [&](std::string_view name, std::string_view value) {
    words.insert(words.end(), {name, value});
    node_.log(LogLevel::kInfo, "setting {} to '{}' for the whole cluster", name, value);
  };
  if (has_caches_) add(kv::kCachesSetting, caches);
  if (has_policy_) add(kv::kPolicySetting, policy);
  node_.replica.submit_write(node_.submission_time(), {kCacheOptionsClient, ++last_request_},
                             kv::parse_logged_call(words));
  node_.has_work = is_under_way_ = true;
  if (can_succeed) next_attempt_ = now + kCacheOptionsPause;
}

void CacheOptions::completed(std::span<const replica::Completion> completions) {
  if (!is_under_way_) return;
  for (const replica::Completion& done : completions) {
    if (done.key != replica::RequestKey{kCacheOptionsClient, last_request_}) continue;
    is_under_way_ = false;
    if (const auto* error = std::get_if<kv::Reply::Error>(&done.reply.value)) {
      node_.log(LogLevel::kInfo, "the caches are not declared yet, and will be later: {}",
                error->text);
    } else {
      has_caches_ = has_policy_ = false;
    }
  }
}

}  // namespace holdfast::node
