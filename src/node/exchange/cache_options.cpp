#include "node/exchange/cache_options.hpp"

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "kv/core/cache_settings.hpp"
#include "kv/request/transaction.hpp"

namespace holdfast::node {

// The first attempt is made at once, so that it comes before the writes of this node's clients.
CacheOptions::CacheOptions(Context& node)
    : node_(node),
      topic_(node.own_writes.add({.needs = kv::feature::kCaches,
                                  .write_missing = [this] { write_missing(); },
                                  .begins_at_once = true})),
      has_caches_(node.options.caches.has_value()),
      has_policy_(node.options.maxmemory_policy.has_value()) {}

// A line that is removed from the file ends its declaration, because evicting is the greater harm.
void CacheOptions::options_changed(const Options& before) {
  has_caches_ |= node_.options.caches != before.caches;
  has_policy_ |= node_.options.maxmemory_policy != before.maxmemory_policy;
  write_missing();
}

void CacheOptions::write_missing() {
  const bool has_caches = std::exchange(has_caches_, false);
  const bool has_policy = std::exchange(has_policy_, false);
  if (!has_caches && !has_policy) return;
  std::vector<std::string> words{std::string(kv::kConfigure)};
  const auto add = [&](std::string_view name, const std::string& value) {
    words.insert(words.end(), {std::string(name), value});
    node_.log(LogLevel::kInfo, "setting {} to '{}' for the whole cluster", name, value);
  };
  if (has_caches) add(kv::kCachesSetting, node_.options.caches.value_or(""));
  if (has_policy)
    add(kv::kPolicySetting,
        node_.options.maxmemory_policy.value_or(std::string(kv::kMemoryPolicies[0])));
  node_.own_writes.submit(topic_, words, [this, has_caches, has_policy](const kv::Reply& reply) {
    const auto* error = std::get_if<kv::Reply::Error>(&reply.value);
    if (error == nullptr) return;
    node_.log(LogLevel::kInfo, "the caches are not declared yet, and will be later: {}",
              error->text);
    has_caches_ |= has_caches;
    has_policy_ |= has_policy;
  });
}

}  // namespace holdfast::node
