#pragma once

#include "client/replies.hpp"

namespace holdfast::tools::importing {

// Returns the FT.CREATE for the index that Redis describes with this reply to FT.INFO in RESP2.
// The command also has the options that Holdfast lacks, so that its parser refuses them by name.
client::Words creation_of_index(const std::string& name, const resp::Value& description);

}  // namespace holdfast::tools::importing
