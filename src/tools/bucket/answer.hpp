#pragma once

#include <string>

#include "tools/bucket/encodings.hpp"
#include "tools/bucket/http.hpp"

namespace holdfast::tools::bucket {

namespace status {
inline constexpr unsigned kNoContent = 204;
inline constexpr unsigned kPartial = 206;
inline constexpr unsigned kForbidden = 403;
inline constexpr unsigned kNotFound = 404;
inline constexpr unsigned kPreconditionFailed = 412;
inline constexpr unsigned kTooLarge = 413;
inline constexpr unsigned kBadRange = 416;
inline constexpr unsigned kNotImplemented = 501;
inline constexpr unsigned kInsufficientStorage = 507;
}  // namespace status

// A response, interpreted by the rules of S3 and of AWS's token service (STS).
struct Answer : Response {
  Xml xml = {};
  std::string error = {};  // S3's code, such as NoSuchKey; empty after a success
  // The response does not look like S3's, and may be a proxy's, so it says nothing about any
  // object. Session::call() never returns such an answer.
  bool is_foreign = false;
  bool was_repeated = false;  // if true, an earlier attempt may have had an effect

  static Answer to(const Request& request, Response response);

  // Whether the status or the error code asks the client to try again.
  bool is_transient() const;
  // Whether waiting may help after this error or foreign answer. `has_worked` says whether the
  // endpoint has answered properly before.
  bool is_outage(bool has_worked) const;
  // Whether the server has no room, or a quota of storage is used up.
  bool is_full() const;
  // Describes an error or a foreign answer. The text may be long, and may quote secrets.
  std::string description() const;
  // Returns ". " and a sentence that says what to do, or "" if there is no advice.
  std::string advice(const Request& request, const std::string& own_region) const;
};

}  // namespace holdfast::tools::bucket
