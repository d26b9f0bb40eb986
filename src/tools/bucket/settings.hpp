#pragma once

#include <map>
#include <optional>
#include <string>

#include "tools/bucket/signature.hpp"
#include "tools/common/environment.hpp"

namespace holdfast::tools::bucket {

// A token in a file, for which STS gives temporary credentials.
struct WebIdentity {
  std::string token_file;
  std::string role;
  std::string session_name;
  Endpoint sts;
};

// The settings in the variables and files of AWS's own tools; docs/backup.md lists them.
class Settings {
 public:
  // Reads the files, but connects to nothing. Throws Failure if a setting is wrong or missing.
  explicit Settings(const Variables& variables);

  // Returns the endpoint for this bucket. Its path ends with the bucket, unless its host has that.
  Endpoint endpoint_of(const std::string& bucket) const;

  std::string region;
  std::string authorities_file;  // empty: those that the system trusts
  Credentials keys;              // empty if there is a web identity
  std::optional<WebIdentity> web_identity;
  Headers encryption;    // for the requests that create an object
  Headers customer_key;  // for all requests about the bytes of an object

 private:
  enum class Addressing : std::uint8_t { kPath, kVirtual, kVirtualIfPossible };

  Endpoint s3_;
  Addressing addressing_ = Addressing::kPath;
};

}  // namespace holdfast::tools::bucket
