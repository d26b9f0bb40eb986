#pragma once

#include <string>
#include <vector>

namespace holdfast::cli {

// The result of translate_redis_conf(). It never contains a password.
struct RedisTranslation {
  std::string toml;  // the configuration file of one node
  // Explanations of the lines that have no exact equivalent. Notes that need no action come last.
  std::vector<std::string> notes;
  std::vector<std::string> mistakes;  // values that Holdfast refuses
};

// Translates a redis.conf, with the files that it includes. Throws BadValue if a file can't be read
// or is malformed.
RedisTranslation translate_redis_conf(const std::string& path);

}  // namespace holdfast::cli
