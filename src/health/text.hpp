#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.hpp"

namespace holdfast::health {

// Escapes control characters and invalid UTF-8 as \xNN, so that bytes from users can't break a log
// line, a metric label, a JSON text or a terminal.
std::string as_text(std::string_view bytes);
std::string size_text(std::uint64_t bytes);  // for example "1.5 GiB"
std::string time_text(std::uint64_t ms);     // for example "3 hours"
// Returns "node 1", "nodes 1 and 2" or "nodes 1, 2 and 3".
std::string nodes_text(const std::vector<NodeId>& nodes);
// Returns "shard 1", "shards 1 and 2" or "shards 1 to 9 and 12". REQUIRES: the numbers ascend.
std::string shards_text(const std::vector<std::uint64_t>& shards);
// Gives a clause a capital letter and a full stop. REQUIRES: it begins with an ASCII character.
std::string as_sentence(std::string clause);
// Shell-quotes `word` if necessary, for use in a command that is suggested to the operator.
std::string for_the_shell(const std::string& word);

}  // namespace holdfast::health
