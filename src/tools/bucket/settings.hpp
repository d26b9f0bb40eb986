#pragma once

#include <map>
#include <string>
#include <variant>
#include <vector>

#include "tools/bucket/signature.hpp"
#include "tools/common/environment.hpp"

namespace holdfast::tools::bucket {

// A token in a file, which AWS's Security Token Service (STS) exchanges for temporary credentials.
struct WebIdentity {
  std::string token_file;
  std::string role;
  std::string session_name;
  Endpoint sts;
};

// A program that prints credentials: the profile's `credential_process`.
struct CredentialProcess {
  std::vector<std::string> words;  // the program and its arguments
};

// The agent of ECS or EKS Pod Identity, which serves a container's credentials over HTTP.
struct ContainerAgent {
  Endpoint server;
  std::string target;  // the path and the query, as they are sent
  std::string token;
  std::string token_file;  // takes precedence over `token`
};

using CredentialSource = std::variant<Credentials, WebIdentity, CredentialProcess, ContainerAgent>;

// The S3 settings, read from the same environment variables and files that AWS's own tools use.
// docs/backup.md lists them.
class Settings {
 public:
  // Reads the files, but connects to nothing. Throws Failure if a setting is wrong or missing.
  explicit Settings(const Variables& variables);

  // Returns the endpoint for this bucket, with the bucket's name in either the host or the path.
  Endpoint endpoint_of(const std::string& bucket) const;

  std::string region;
  std::string authorities_file;  // CA certificates; empty: use the system's
  CredentialSource credentials;
  Headers encryption;    // for the requests that create an object
  Headers customer_key;  // SSE-C, for all requests that read or write an object's data

 private:
  enum class Addressing : std::uint8_t { kPath, kVirtual, kVirtualIfPossible };

  Endpoint s3_;
  Addressing addressing_ = Addressing::kPath;
};

}  // namespace holdfast::tools::bucket
