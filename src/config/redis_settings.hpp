#pragma once

#include <string_view>

namespace holdfast::config {

// Says what takes the place of a directive of redis.conf that is no setting of Holdfast. Returns an
// empty text if there is nothing to say.
std::string_view advice_for_redis_setting(std::string_view name);

}  // namespace holdfast::config
