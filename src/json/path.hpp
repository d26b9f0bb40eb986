#pragma once

#include <absl/functional/function_ref.h>

#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/stepped_task.hpp"
#include "json/path_steps.hpp"
#include "json/value.hpp"

namespace holdfast::json {

// Returns the work limit, in nanoseconds, for evaluating paths on documents of this total size. It
// allows several visits per value, but not the blow-up of `$..*..*..*` in a deep document.
std::uint64_t work_allowed_for(std::uint64_t bytes);

// A JSONPath such as `$.lines[?(@.price<5)].name`, or a legacy path such as `.lines[0]`.
class Path {
 public:
  using Visit = absl::FunctionRef<bool(const Value&)>;
  static constexpr std::size_t kBytesMax = 64 << 10;

  // parse() is for paths in search indexes, and parse_argument() for those in JSON commands. As in
  // Redis, they differ for a path like `$a`: parse() selects the member "a", and parse_argument()
  // the member "$a". An error message says what is wrong and where.
  static std::expected<Path, std::string> parse(std::string_view text);
  static std::expected<Path, std::string> parse_argument(std::string_view text, Rules rules = {});
  // Converts a legacy path to JSONPath syntax. A JSONPath is returned unchanged.
  static std::string with_dollar(std::string_view text);

  bool is_legacy() const { return is_legacy_; }
  bool is_root() const { return steps_.empty(); }
  // Whether each step is a single name or index, so that the path matches at most one value.
  bool is_definite() const;
  // If the last step is a single name, returns it as `"name":`, the form for Value::member().
  std::optional<std::string_view> last_label() const;

  // Calls visit(match) until it returns false or the limit is reached.
  void select(const Value& root, const PausingLimit& limit, Visit visit) const;
  // Like select(), but ignores the last step of the path. REQUIRES: !is_root().
  void select_parents(const Value& root, const WorkLimit& limit, Visit visit) const;
  // Returns all matches, or nullopt if they are too many or too costly for the document's size.
  std::optional<std::vector<Value>> select(const Value& root) const;

 private:
  static std::expected<Path, std::string> parse(std::string_view text, bool is_legacy, Rules rules);

  Steps steps_;
  Rules rules_;
  bool is_legacy_ = false;
};

}  // namespace holdfast::json
