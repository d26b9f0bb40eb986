#pragma once

#include <initializer_list>
#include <map>
#include <string>
#include <vector>

#include "tools/common/environment.hpp"

namespace holdfast::tools::bucket {

// The environment variables, and the chosen profile in AWS's `config` and `credentials` files.
// Upper-case names are environment variables, and the other names are settings of the profile.
// Errors are thrown as Failure.
class Sources {
 public:
  explicit Sources(const Variables& variables);

  // Returns the first non-empty value. A setting of the profile loses the quotes around it, and a
  // comment behind it.
  std::string first_of(std::initializer_list<std::string> names) const;
  bool is_on(std::initializer_list<std::string> names) const;
  // Works like first_of(), but refuses a comment behind a value without quotes as ambiguous.
  std::string secret(const std::string& name) const;
  // Splits a setting into words, with the quotes and backslashes of a shell. Nothing is expanded.
  std::vector<std::string> command(const std::string& setting) const;

 private:
  // Returns a value with any quotes and comment.
  std::string literal(const std::string& name) const;
  std::string read_file(const std::string& variable, const std::string& usual_name) const;

  const Variables& variables_;
  std::map<std::string, std::string> profile_;
};

}  // namespace holdfast::tools::bucket
