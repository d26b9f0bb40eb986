#pragma once

#include <functional>
#include <optional>
#include <string>

#include "client/replies.hpp"
#include "search/definition.hpp"

namespace holdfast::tools::importing {

// Old versions of RediSearch omit options from FT.INFO: all options of vector fields before 2.8.10,
// and CASESENSITIVE and UNF before 2.6.
struct UnshownOptions {
  // Looks a field up elsewhere, such as in the snapshot, to get its omitted options.
  std::function<std::optional<search::Field>(const std::string& index, const std::string& field)>
      find = {};
  bool has_flags = false;  // CASESENSITIVE and UNF are omitted too (before 2.6)
};

// Builds an FT.CREATE from `description`, a RESP2 reply to FT.INFO of RediSearch or valkey-search.
// Options that Holdfast lacks are kept, so that its parser can name them in its error.
client::Words creation_of_index(const std::string& name, const resp::Value& description,
                                const UnshownOptions& unshown);

}  // namespace holdfast::tools::importing
