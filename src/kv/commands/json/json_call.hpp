#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "json/edits.hpp"
#include "json/parser.hpp"
#include "json/path.hpp"
#include "kv/commands/rows.hpp"

namespace holdfast::kv {

constexpr json::Rules json_rules(std::uint32_t rules) {
  return {.names_causes = has(rules, feature::kJsonCauses),
          .has_patterns = has(rules, feature::kPathPatterns),
          .has_name_filters = has(rules, feature::kNameFilters),
          .counts_active_parts = has(rules, feature::kPatternWidth)};
}

// The arguments and the limits of one JSON command. Like OptionReader, it keeps the first error.
// From then on its functions find no matches and change nothing, and finish() returns the error.
class JsonCall {
 public:
  using Visit = absl::FunctionRef<void(const json::Value&)>;

  // Only write commands pass a `work_max`.
  JsonCall(const Keyspace& keyspace, std::uint32_t rules, Args args,
           std::uint64_t work_max = UINT64_MAX);

  // Returns null for a missing key. A key of another type is an error.
  const json::Document* find(std::string_view key);
  void allow_work_on(const json::Document& document);
  json::Path path(std::string_view text);
  json::Compact value(std::string_view text);
  // These two functions read the optional argument at index `at`, and use a default if it is
  // absent.
  json::Path path_at(std::size_t at) { return path(at < args_.size() ? args_[at] : "."); }
  std::int64_t integer_at(std::size_t at, std::int64_t otherwise = 0);
  void allow_words(std::size_t most);

  void for_each_match(const json::Document& document, const json::Path& path, Visit visit);
  // Like for_each_match(), for writes whose reply does not list the matches. Each match then needs
  // less memory, so more matches are allowed.
  void for_each_target(const json::Document& document, const json::Path& path, Visit visit);
  std::optional<json::Value> first_match(const json::Document& document, const json::Path& path);
  // Adds `bytes` to the command's temporary memory, and records an error if the total exceeds the
  // ReplyLimit. Returns is_ok().
  bool hold(std::uint64_t bytes);
  // Appends the JSON text of `value` to `out`. Records an error if the text exceeds the memory
  // limit of hold().
  void append_text(const json::Value& value, std::string& out);

  json::Rules rules() const { return json_rules(rules_); }
  const WorkLimit& limit() const { return limit_; }
  bool is_ok();
  void fail(Reply error);
  Reply finish(Reply reply = {}) { return is_ok() ? std::move(reply) : std::move(*error_); }

  // How an error message quotes a path: as the client gave it (".a"), or converted to a JSONPath
  // ("$.a"). In Redis, this differs from command to command.
  enum class Spelling : bool { kGiven, kDollar };
  Reply missing_path(Spelling spelling, std::string_view other_cause = {}) const;

 private:
  Reply too_costly(std::string_view excess, std::string_view advice) const;

  const Keyspace& keyspace_;
  std::uint32_t rules_;
  Args args_;
  std::string_view last_path_;
  bool is_last_path_definite_ = false;
  WorkLimit limit_;
  std::uint64_t work_max_;
  std::uint64_t input_bytes_ = 0;
  std::uint64_t held_bytes_ = 0;
  std::optional<Reply> error_;
};

// A JsonCall for a write command. It builds new versions of documents, and stores them only at the
// end of the command.
class JsonWrite : public JsonCall {
 public:
  using Version = json::Edits::Result;

  JsonWrite(Execution& execution, Args args)
      : JsonCall(execution.keyspace(), execution.rules, args, execution.request_limits.work()),
        execution_(execution) {}
  ~JsonWrite() { execution_.note_work(limit().work()); }
  JsonWrite(const JsonWrite&) = delete;
  JsonWrite& operator=(const JsonWrite&) = delete;

  json::Edits edits() const { return json::Edits(execution_.value_bytes_max, rules()); }
  // Both functions build a document's new version: apply() from edits, and whole() from a complete
  // text. They return nullopt after an error, or if nothing has changed.
  std::optional<Version> apply(json::Edits& changes, const json::Document& document);
  std::optional<Version> whole(const json::Compact& text, const json::Document* old);
  // Stores `version` under the key, which keeps its expiry. A later error of the command does not
  // revert this, so the caller must check for errors first.
  void store(std::string_view key, Version version, std::string_view event);
  // Ends a single-key command: stores `version` and returns `reply`, or returns the first error.
  Reply commit(std::string_view key, std::optional<Version> version, std::string_view event,
               Reply reply);

 private:
  Execution& execution_;
};

// The memory for one match, or for one item of a reply.
inline constexpr std::uint64_t kJsonItemBytes = 64;

// Clamps `index` to an array of `size` elements. A negative index counts from the end.
std::uint32_t nearest_element(std::int64_t index, std::int64_t size);

std::string_view json_type_name(json::Kind kind);
Reply no_json_key();
Reply wrong_json_type(std::string_view expected, const json::Value& found);
Reply json_number_reply(const json::Number& number);

}  // namespace holdfast::kv
