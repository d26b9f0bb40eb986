#include "tools/bucket/path.hpp"

#include <absl/strings/ascii.h>

#include <algorithm>
#include <ranges>

#include "tools/common/values.hpp"

namespace holdfast::tools::bucket {

bool is_url(std::string_view path) {
  return path.starts_with("s3://") || path.starts_with("S3://");
}

// Error messages don't quote the bucket name, in case the user wrote s3://KEY:SECRET@BUCKET.
Path Path::of(std::string_view url) {
  url.remove_prefix(std::string_view("s3://").size());
  Path path{std::string(url.substr(0, url.find('/'))), {}};
  const auto fits_name = [](char c) {
    return absl::ascii_isalnum(c) || c == '-' || c == '.' || c == '_';
  };
  if (path.bucket.empty() || !absl::ascii_isalnum(path.bucket.front()) ||
      !std::ranges::all_of(path.bucket, fits_name)) {
    throw BadValue(
        "write s3://BUCKET/PATH, with only the name of the bucket before the path. Keys belong "
        "into AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, and a server into --s3-endpoint");
  }
  for (const auto part : std::views::split(url.substr(path.bucket.size()), '/')) {
    const std::string_view name(part);
    if (name == "." || name == "..") throw BadValue("a path in a bucket can't contain . or ..");
    if (name.empty()) continue;
    if (!path.key.empty()) path.key += '/';
    path.key += name;
  }
  return path;
}

}  // namespace holdfast::tools::bucket
