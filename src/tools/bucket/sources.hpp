#pragma once

#include <initializer_list>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "tools/common/environment.hpp"

namespace holdfast::tools::bucket {

// Returns a value from a file without its surrounding blanks and quotes, and without a comment
// behind it. No-break and zero-width spaces count as blanks.
std::string_view bare_value(std::string_view text);

// The environment variables, and the chosen profile in AWS's `config` and `credentials` files.
// Upper-case names are environment variables, and the other names are settings of the profile.
// Errors are thrown as Failure.
class Sources {
 public:
  explicit Sources(const Variables& variables);

  // Returns the first non-empty value. A setting of the profile goes through bare_value().
  std::string first_of(std::initializer_list<std::string> names) const;
  bool is_on(std::initializer_list<std::string> names) const;
  // Returns a value with any quotes and comment, as AWS's command line reads it.
  std::string literal(const std::string& name) const;
  // Works like first_of(), but keeps an apparent comment if the whole text names an existing file.
  std::string file_name(const std::string& variable, const std::string& setting) const;
  // Splits a setting into words, with the quotes and backslashes of a shell. Nothing is expanded.
  std::vector<std::string> command(const std::string& setting) const;

 private:
  std::string read_file(const std::string& variable, const std::string& usual_name) const;

  const Variables& variables_;
  std::map<std::string, std::string> profile_;
};

}  // namespace holdfast::tools::bucket
