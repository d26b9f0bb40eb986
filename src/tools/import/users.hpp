#pragma once

#include <map>
#include <string>
#include <string_view>

#include "tools/import/redis_text.hpp"

// Imports ACL users into a cluster. Existing users are never changed, so an import locks nobody out
// and may be repeated.
namespace holdfast::tools::importing {

using UserRules = std::map<std::string, Words>;  // by name, as ACL LIST shows them

UserRules users_in(const resp::Value& acl_list);
// Returns the users of an ACL file or a redis.conf. If the file has invalid lines, prints a notice
// for each, and throws Failure.
UserRules users_in_file(Environment& environment, std::string_view bytes, TextKind kind);
// Returns the quoted names of the users that are in both maps with different passwords or rights.
Words differing_users(const UserRules& wanted, const UserRules& present);

// Creates each of `users` that the target lacks. Returns all users that the target had before the
// call. Throws Failure if the target refuses to create a user.
UserRules create_users(Environment& environment, const UserRules& users, Cluster& cluster);
// Calls create_users() with the users of a file, and prints the outcome. Throws Failure if an
// existing user has different rules, unless `only_missing` is set.
void import_users(Environment& environment, const UserRules& users, Cluster& cluster,
                  bool only_missing);

// Redacts possible passwords from an error reply that quotes the command's arguments.
std::string without_secrets(const std::string& error);
// Quotes the name of an unknown command, or redacts it if it does not look like a command name: the
// input line may be a password, or a setting that contains one.
std::string name_unknown_command(std::string_view name);

}  // namespace holdfast::tools::importing
