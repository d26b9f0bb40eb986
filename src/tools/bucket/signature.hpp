#pragma once

#include <cstdint>
#include <string>

#include "tools/bucket/http.hpp"

namespace holdfast::tools::bucket {

struct Credentials {
  std::string key_id = {};
  std::string secret = {};
  std::string token = {};  // only temporary credentials have one
};

// Signs the request with AWS Signature Version 4. The signature covers the body and all headers, so
// the server notices any change in transit. REQUIRES: the request has the header `host`.
void sign(Request& request, const Credentials& credentials, const std::string& region,
          std::uint64_t unix_ms);

}  // namespace holdfast::tools::bucket
