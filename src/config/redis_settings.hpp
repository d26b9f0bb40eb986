#pragma once

#include <string_view>

namespace holdfast::config {

// Returns advice on what to use instead of a redis.conf directive that Holdfast does not support,
// or an empty string if there is no advice.
std::string_view advice_for_redis_setting(std::string_view name);

}  // namespace holdfast::config
