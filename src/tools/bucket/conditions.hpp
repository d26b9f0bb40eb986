#pragma once

#include <string>

#include "tools/bucket/objects.hpp"

namespace holdfast::tools::bucket {

// The form in which a server takes the condition of a write. Ceph sends an ETag in quotes, but
// compares it without them. Reads always have the quotes, because Cloudflare R2 demands them.
struct ConditionForm {
  bool has_quotes = true;

  Headers if_version(std::string etag) const;
};

// Tries writes whose conditions hold, and others whose conditions don't, on the object `scratch`.
// Returns the form that works, and leaves the object behind with random contents. If no form works,
// removes the object and throws Failure.
ConditionForm try_conditions(Session& session, const Path& scratch);

}  // namespace holdfast::tools::bucket
