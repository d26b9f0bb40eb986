#pragma once

#include <string>
#include <string_view>

#include "client/failure.hpp"

// Objects in S3 or an S3-compatible server; see docs/internals/buckets.md.
namespace holdfast::tools::bucket {

// Thrown if the bucket can't be reached, or refuses a request. Callers must not conclude from it
// that the cluster has failed or that the data is damaged.
struct Trouble : client::Failure {
  using Failure::Failure;
};
// The server has no room, or a quota is used up; see Patience::waits_for_room.
struct Full : Trouble {
  using Trouble::Trouble;
};
// An object was removed or replaced while it was needed.
struct Removed : Trouble {
  explicit Removed(const std::string& path)
      : Trouble(path + " was removed or replaced while it was being read; repeat the command") {}
};

bool is_url(std::string_view path);

// s3://BUCKET/KEY
struct Path {
  std::string bucket;
  std::string key;  // without leading or trailing slash; may be empty

  // Parses `url`, or throws BadValue. Repeated slashes count as one. REQUIRES: is_url(url).
  static Path of(std::string_view url);
  std::string url() const { return "s3://" + bucket + (key.empty() ? "" : "/" + key); }
};

}  // namespace holdfast::tools::bucket
