#pragma once

#include <optional>
#include <string>

#include "kv/store/index_definitions.hpp"
#include "tools/import/filters.hpp"
#include "tools/import/index_description.hpp"
#include "tools/import/input.hpp"

// Copies the definitions of search indexes from a running source to the target. The definitions
// are queried with commands, because their format in RDB snapshots keeps changing.
namespace holdfast::tools::importing {

struct ServerIndexes {
  kv::IndexDefinitions defined = {};
  Words unsupported = {};    // describes each index that Holdfast can't have
  std::string refusal = {};  // the error, if the server refuses to list its indexes
  bool has_all_aliases = true;

  bool is_empty() const { return defined.empty() && unsupported.empty(); }
};

// Queries the indexes of one database, or of all. Redis can't list aliases, so each name in
// `possible_aliases` is probed. Leaves the connection in database 0.
ServerIndexes ask_for_indexes(Link& server, std::optional<std::uint32_t> database,
                              const Words& possible_aliases = {}, UnshownOptions unshown = {});

// Returns the indexes that an import must create, or nullopt if the source does not list them. The
// source's `snapshot`, unless null, supplies alias names and options that the source does not show.
// Throws Failure for an unsupported index, unless `leave_out` skips that index.
std::optional<kv::IndexDefinitions> indexes_to_import(Environment& environment, Link& source,
                                                      const File* snapshot,
                                                      const DatabaseChoice& databases,
                                                      const LeaveOut& leave_out);
// Sends the commands that create `indexes`. Expects `next` in database 0, and leaves it there.
void create_indexes(const std::optional<kv::IndexDefinitions>& indexes, Destination& next);

// Sends the commands that change the target's indexes from `present` to `wanted`, ignoring
// aliases. The SELECT commands use the target's database numbers, not the source's.
void replace_indexes(const kv::IndexDefinitions& present, const kv::IndexDefinitions& wanted,
                     const DatabaseChoice& databases, Destination& next);

// Whether the target has exactly the index or alias that this valid FT.CREATE or FT.ALIASADD
// makes.
bool has_same_index(Cluster& cluster, std::uint32_t database, Args creation);

// Describes each difference between the indexes and aliases of a source and those of the target.
Words compare_indexes(Environment& environment, Link& source, Link& node,
                      const DatabaseChoice& databases);

}  // namespace holdfast::tools::importing
