#include "kv/commands/json/json_call.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "kv/store/typed.hpp"
#include "resp/errors.hpp"

namespace holdfast::kv {

JsonCall::JsonCall(const Keyspace& keyspace, std::uint32_t rules, Args args, std::uint64_t work_max)
    : keyspace_(keyspace), rules_(rules), args_(args), work_max_(work_max) {
  for (const std::string_view word : args) input_bytes_ += word.size();
  allow_work_on({});
}

void JsonCall::allow_work_on(const json::Document& document) {
  if (!is_ok()) return;
  input_bytes_ += document.size();
  limit_.set(std::min(work_max_, json::work_allowed_for(input_bytes_)));
}

const json::Document* JsonCall::find(std::string_view key) {
  const auto found = find_typed<json::Document>(keyspace_, key);
  if (!found) fail(Reply::error("Existing key has wrong Redis type"));
  const json::Document* document = found.value_or(nullptr);
  if (document != nullptr) allow_work_on(*document);
  return document;
}

json::Path JsonCall::path(std::string_view text) {
  if (!is_ok()) return {};
  last_path_ = text;
  auto parsed = json::Path::parse_argument(text, rules());
  is_last_path_definite_ = parsed && parsed->is_definite();
  if (!parsed) fail(Reply::error("ERR " + parsed.error()));
  return std::move(parsed).value_or(json::Path());
}

json::Compact JsonCall::value(std::string_view text) {
  if (!is_ok()) return {};
  auto parsed = json::to_compact(text, rules());
  if (!parsed) fail(Reply::error("ERR " + parsed.error()));
  return std::move(parsed).value_or(json::Compact());
}

std::int64_t JsonCall::integer_at(std::size_t at, std::int64_t otherwise) {
  if (at >= args_.size()) return otherwise;
  const auto number = parse_integer(args_[at]);
  if (!number) fail(not_an_integer());
  return number.value_or(otherwise);
}

void JsonCall::allow_words(std::size_t most) {
  if (args_.size() > most) fail(syntax_error());
}

void JsonCall::for_each_match(const json::Document& document, const json::Path& path, Visit visit) {
  if (!is_ok()) return;
  path.select(document.root(), limit_, [&](const json::Value& match) {
    visit(match);
    return hold(kJsonItemBytes);
  });
}

// The number of matches is limited even though they are not in the reply, because each match takes
// memory until the changed document has been built.
void JsonCall::for_each_target(const json::Document& document, const json::Path& path,
                               Visit visit) {
  constexpr std::uint64_t kLeastMax = 2'000'000, kBytesForMatch = 16;
  if (!has(rules_, feature::kManyMatches)) return for_each_match(document, path, visit);
  if (!is_ok()) return;
  const std::uint64_t most = std::max(kLeastMax, ReplyLimit::bytes() / kBytesForMatch);
  std::uint64_t count = 0;
  path.select(document.root(), limit_, [&](const json::Value& match) {
    visit(match);
    if (++count > most)
      fail(
          too_costly(" has more than " + std::to_string(most) + " matches", "Use a narrower path"));
    return is_ok();
  });
}

std::optional<json::Value> JsonCall::first_match(const json::Document& document,
                                                 const json::Path& path) {
  std::optional<json::Value> first;
  if (!is_ok()) return first;
  path.select(document.root(), limit_, [&](const json::Value& match) {
    first = match;
    return false;
  });
  return first;
}

bool JsonCall::hold(std::uint64_t bytes) {
  held_bytes_ += bytes;
  if (held_bytes_ > ReplyLimit::bytes()) fail(reply_too_long());
  return is_ok();
}

void JsonCall::append_text(const json::Value& value, std::string& out) {
  if (hold(value.end() - value.begin())) value.append_text(out);
}

bool JsonCall::is_ok() {
  if (error_ || !limit_.is_reached()) return !error_;
  const bool is_due_to_values =
      work_max_ != UINT64_MAX && is_last_path_definite_ && has(rules_, feature::kJsonCauses);
  std::string advice =
      is_due_to_values ? "Split the change into smaller commands" : "Use a narrower path";
  if (limit_.work() > work_max_) advice.append(", or raise ").append(kWorkSetting);
  error_ = too_costly(is_due_to_values ? " with values of this size" : "", advice);
  return false;
}

Reply JsonCall::too_costly(std::string_view excess, std::string_view advice) const {
  constexpr std::size_t kShownBytesMax = 128;
  std::string detail(1, '\'');
  detail.append(last_path_.substr(0, kShownBytesMax)).append("'").append(excess);
  detail.append(". Nothing was changed. ").append(advice);
  return Reply::error(resp::ErrorCode::kPathTooCostly, {detail});
}

// Records `error`, unless the call has already failed or reached its work limit. So if the limit
// cuts a path search short, the client is not told that the path is missing.
void JsonCall::fail(Reply error) {
  if (is_ok()) error_ = std::move(error);
}

Reply JsonCall::missing_path(Spelling spelling, std::string_view other_cause) const {
  std::string text = "ERR Path '";
  text +=
      spelling == Spelling::kGiven ? std::string(last_path_) : json::Path::with_dollar(last_path_);
  text += "' does not exist";
  if (!other_cause.empty()) text.append(" or ").append(other_cause);
  return Reply::error(std::move(text));
}

std::optional<JsonWrite::Version> JsonWrite::apply(json::Edits& changes,
                                                   const json::Document& document) {
  if (!is_ok() || changes.empty()) return std::nullopt;
  auto version = changes.apply_to(document);
  if (version) return std::move(*version);
  fail(version.error() == json::Edits::Error::kTooLong
           ? too_long(execution_)
           : Reply::error("ERR the document would have more than " +
                          std::to_string(json::kDepthMax) + " levels"));
  return std::nullopt;
}

std::optional<JsonWrite::Version> JsonWrite::whole(const json::Compact& text,
                                                   const json::Document* old) {
  if (text.text.size() > execution_.value_bytes_max) fail(too_long(execution_));
  if (!is_ok()) return std::nullopt;
  return Version{json::Document::of(text.text), 1, old == nullptr ? 0 : old->size()};
}

// A small change is stored as an edit of the key. A large change is stored as a replacement of the
// whole value, so that the old document is freed incrementally, and counts toward the memory held
// for an undo.
void JsonWrite::store(std::string_view key, Version version, std::string_view event) {
  constexpr std::uint64_t kLargeChangeBytes = 16 << 10;
  Keyspace& keyspace = execution_.keyspace();
  const Entry* replaced = version.unshared_bytes < kLargeChangeBytes ? nullptr : keyspace.find(key);
  if (replaced != nullptr) {
    set_typed(keyspace, key, std::move(version.document), replaced->expires_ms());
  } else {
    edit_typed<json::Document>(keyspace, key, [&](json::Document& document) {
      document = std::move(version.document);
      return true;
    });
  }
  keyspace.report(EventClass::kModule, event, key);
}

Reply JsonWrite::commit(std::string_view key, std::optional<Version> version,
                        std::string_view event, Reply reply) {
  if (!is_ok()) return finish();
  if (version) store(key, std::move(*version), event);
  return reply;
}

std::uint32_t nearest_element(std::int64_t index, std::int64_t size) {
  return static_cast<std::uint32_t>(
      std::max<std::int64_t>(index < 0 ? size + index : std::min(index, size - 1), 0));
}

std::string_view json_type_name(json::Kind kind) {
  constexpr auto kNames = std::to_array<std::string_view>(
      {"null", "boolean", "integer", "number", "string", "array", "object"});
  return kNames[std::to_underlying(kind)];
}

Reply no_json_key() {
  return Reply::error("ERR could not perform this operation on a key that doesn't exist");
}

Reply wrong_json_type(std::string_view expected, const json::Value& found) {
  std::string text = "WRONGTYPE wrong type of path value - expected ";
  text.append(expected).append(" but found ").append(json_type_name(found.kind()));
  return Reply::error(std::move(text));
}

Reply json_number_reply(const json::Number& number) {
  if (const auto* integer = std::get_if<std::int64_t>(&number)) return Reply::integer(*integer);
  if (const auto* large = std::get_if<std::uint64_t>(&number))
    return {Reply::BigNumber{std::to_string(*large)}};
  return Reply::number(std::get<double>(number));
}

}  // namespace holdfast::kv
