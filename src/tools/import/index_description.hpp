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
  bool has_flags = false;  // FT.INFO omits CASESENSITIVE and UNF (RediSearch before 2.6)
};

// Builds an FT.CREATE from `description`, a RESP2 reply to FT.INFO of RediSearch or valkey-search.
// Unsupported options stay in the command, so that the error from Holdfast's parser can name them.
client::Words creation_of_index(const std::string& name, const resp::Value& description,
                                const UnshownOptions& unshown);

}  // namespace holdfast::tools::importing
