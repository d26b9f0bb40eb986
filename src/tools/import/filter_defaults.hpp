#pragma once

#include <string_view>
#include <vector>

#include "tools/import/servers.hpp"

namespace holdfast::tools::importing {

// The source's defaults for new Bloom filters, where they differ from Holdfast's fixed values.
// Redis 8 shows them as the settings `bf-*`, and Redis Stack 7 as the arguments of its module.
class FilterDefaults {
 public:
  FilterDefaults() = default;
  explicit FilterDefaults(Link& server);

  // Returns a message for the user about each default that differs.
  const Words& descriptions() const { return descriptions_; }
  // Rewrites a BF.* command with explicit options, so that Holdfast creates the same filter as the
  // source. The result points into `args` and this object.
  std::vector<std::string_view> spelled_out(Args args) const;

 private:
  Words descriptions_;
  Words options_;  // the source's defaults, as options of BF.INSERT
};

}  // namespace holdfast::tools::importing
