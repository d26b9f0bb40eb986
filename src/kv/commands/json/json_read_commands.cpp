// The JSON commands that change nothing. A JSONPath gives an array with an item for each match, and
// a legacy path gives the item for its first match. The errors for missing keys and paths differ
// from command to command, as they do in Redis.

#include <algorithm>
#include <set>

#include "json/format.hpp"
#include "kv/commands/json/json_call.hpp"
#include "kv/store/typed.hpp"

namespace holdfast::kv {
namespace json_reads {
namespace {

using json::Document;
using json::Path;
using Spelling = JsonCall::Spelling;

// A JsonCall for a read command whose arguments are a key and then a path.
struct PathRead : JsonCall {
  PathRead(const Keyspace& keyspace, std::uint32_t rules, Args args, std::size_t words_max = 3,
           std::size_t key_at = 1)
      : JsonCall(keyspace, rules, args), document(find(args[key_at])), wanted(path_at(key_at + 1)) {
    allow_words(words_max);
  }

  // Builds the command's reply by calling `reply_for` on the path's matches. If a legacy path has
  // no match, the reply is the error missing_path(*if_missing), or null if `if_missing` is nullopt.
  Reply answer(std::optional<Spelling> if_missing,
               absl::FunctionRef<Reply(const json::Value&)> reply_for) {
    if (wanted.is_legacy()) {
      if (const auto first = first_match(*document, wanted)) return finish(reply_for(*first));
      return finish(if_missing ? missing_path(*if_missing) : Reply::null());
    }
    Reply::Array items;
    for_each_match(*document, wanted,
                   [&](const json::Value& match) { items.push_back(reply_for(match)); });
    return finish(Reply::array(std::move(items)));
  }

  Reply without_key(Reply error = no_json_key()) {
    return finish(wanted.is_legacy() ? Reply::null() : std::move(error));
  }
  // expected() and unfit() make the reply for a match of the wrong JSON type.
  Reply expected(std::string_view kind, const json::Value& match) const {
    return wanted.is_legacy() ? wrong_json_type(kind, match) : Reply::null();
  }
  Reply unfit(Spelling spelling, std::string_view cause) const {
    return wanted.is_legacy() ? missing_path(spelling, cause) : Reply::null();
  }

  const Document* document;
  Path wanted;
};

// Appends the path's matches to `out` as a JSON array. With `only_first`, appends just the first
// match, and returns false if there is none.
bool append_matches(JsonCall& call, const Document& document, const Path& path, bool only_first,
                    std::string& out) {
  if (only_first) {
    const auto first = call.first_match(document, path);
    if (first) call.append_text(*first, out);
    return first.has_value();
  }
  out += '[';
  call.for_each_match(document, path, [&](const json::Value& match) {
    if (out.back() != '[') out += ',';
    call.append_text(match, out);
  });
  out += ']';
  return true;
}

struct GetOptions {
  std::vector<std::string_view> paths;
  json::Format format;
};

std::expected<GetOptions, Reply> read_get_options(Args args) {
  GetOptions options;
  OptionReader in(args.subspan(2));
  while (in.has_more()) {
    if (in.take("indent", 1)) {
      options.format.indent = in.word();
    } else if (in.take("newline", 1)) {
      options.format.newline = in.word();
    } else if (in.take("space", 1)) {
      options.format.space = in.word();
    } else if (in.take("format", 1)) {
      in.fail("ERR the option FORMAT of JSON.GET is not supported");
    } else if (!in.take("noescape")) {
      options.paths.push_back(in.word());
    }
  }
  if (options.paths.empty()) options.paths.emplace_back(".");
  return in.result(std::move(options));
}

// Returns the text for a JSON.GET with several paths: an object with a member for each path. If all
// are legacy paths, each member is its path's first match. Otherwise each is an array of matches.
std::string text_of_paths(JsonCall& call, const Document& document, Args paths) {
  const bool only_first = std::ranges::all_of(
      paths, [&](std::string_view text) { return call.path(text).is_legacy(); });
  std::set<std::string_view> seen;
  std::string out;
  for (const std::string_view text : paths) {
    if (!call.is_ok() || !seen.insert(text).second) continue;
    out += out.empty() ? '{' : ',';
    json::append_string(out, text);
    out += ':';
    if (!append_matches(call, document, call.path(text), only_first, out))
      call.fail(call.missing_path(Spelling::kGiven));
  }
  out += '}';
  return out;
}

Reply get(const Keyspace& keyspace, std::uint32_t rules, Args args) {
  const auto options = read_get_options(args);
  if (!options) return options.error();
  JsonCall call(keyspace, rules, args);
  const Document* document = call.find(args[1]);
  if (document == nullptr) return call.finish();
  std::string text;
  if (options->paths.size() > 1) {
    text = text_of_paths(call, *document, options->paths);
  } else if (const Path path = call.path(options->paths.front());
             !append_matches(call, *document, path, path.is_legacy(), text)) {
    call.fail(call.missing_path(Spelling::kDollar));
  }
  if (!call.is_ok()) return call.finish();
  if (options->format.is_compact()) return Reply::bulk(std::move(text));
  auto lines = json::formatted(text, options->format, ReplyLimit::bytes());
  return lines ? Reply::bulk(std::move(*lines)) : reply_too_long();
}

Reply mget(const Keyspace& keyspace, std::uint32_t rules, Args args) {
  JsonCall call(keyspace, rules, args);
  const Path path = call.path(args.back());
  Reply::Array items(args.size() - 2);
  for (std::size_t i = 0; i < items.size() && call.is_ok(); ++i) {
    const Document* document = find_typed<Document>(keyspace, args[i + 1]).value_or(nullptr);
    if (document == nullptr) continue;
    call.allow_work_on(*document);
    if (std::string text; append_matches(call, *document, path, path.is_legacy(), text))
      items[i] = Reply::bulk(std::move(text));
  }
  return call.finish(Reply::array(std::move(items)));
}

Reply type(const Keyspace& keyspace, std::uint32_t rules, Args args) {
  PathRead read(keyspace, rules, args);
  const auto name_for = [&](const json::Value& match) {
    read.hold(kJsonItemBytes);  // count extra memory: the reply has a RESP2 and a RESP3 copy
    return Reply::bulk_of(json_type_name(match.kind()));
  };
  Reply reply = read.document == nullptr ? read.finish() : read.answer(std::nullopt, name_for);
  if (reply.is_error()) return reply;
  Reply wrapped = Reply::array(Reply::Array(1, reply));
  return Reply::by_protocol(std::move(reply), std::move(wrapped));
}

Reply string_length(const Keyspace& keyspace, std::uint32_t rules, Args args) {
  PathRead read(keyspace, rules, args);
  if (read.document == nullptr) return read.without_key();
  return read.answer(Spelling::kDollar, [&](const json::Value& match) {
    return match.is_string() ? size_reply(match.size()) : read.expected("string", match);
  });
}

Reply array_length(const Keyspace& keyspace, std::uint32_t rules, Args args) {
  PathRead read(keyspace, rules, args);
  if (read.document == nullptr) return read.without_key();
  return read.answer(Spelling::kGiven, [&](const json::Value& match) {
    return match.is_array() ? size_reply(match.size())
                            : read.unfit(Spelling::kGiven, "not an array");
  });
}

Reply object_length(const Keyspace& keyspace, std::uint32_t rules, Args args) {
  PathRead read(keyspace, rules, args);
  if (read.document == nullptr)
    return read.without_key(read.missing_path(Spelling::kDollar, "not an object"));
  return read.answer(std::nullopt, [&](const json::Value& match) {
    return match.is_object() ? size_reply(match.size()) : read.expected("object", match);
  });
}

bool add_name(JsonCall& call, const json::Value& member, Reply::Array& items) {
  items.push_back(Reply::bulk(member.name()));
  return call.hold(kJsonItemBytes + member.begin() - member.item_begin());
}

Reply object_names(const Keyspace& keyspace, std::uint32_t rules, Args args) {
  PathRead read(keyspace, rules, args);
  if (read.document == nullptr) return read.without_key();
  return read.answer(std::nullopt, [&](const json::Value& match) {
    if (!match.is_object()) return read.unfit(Spelling::kDollar, "not an object");
    Reply::Array names;
    match.for_each([&](const json::Value& member) { return add_name(read, member, names); });
    return Reply::array(std::move(names));
  });
}

Reply array_index(const Keyspace& keyspace, std::uint32_t rules, Args args) {
  PathRead read(keyspace, rules, args, 6);
  const Document sought = Document::of(read.value(args[3]).text);
  const std::int64_t start = read.integer_at(4), stop = read.integer_at(5);
  if (read.document == nullptr) return read.finish(read.missing_path(Spelling::kGiven));
  return read.answer(Spelling::kDollar, [&](const json::Value& match) {
    if (!match.is_array()) return read.expected("array", match);
    const std::int64_t size = match.size(), end = stop <= 0 ? size + stop : stop;
    std::uint32_t at = nearest_element(start, size);
    for (auto one = match.child(at); one && at < end && read.is_ok(); one = one->next(), ++at) {
      if (json::are_equal(*one, sought.root(), read.limit(), read.rules())) return size_reply(at);
    }
    return Reply::integer(-1);
  });
}

// The maximum nesting depth of a value in JSON.RESP. It leaves two levels for the arrays that may
// enclose the value: the list of matches, and the reply of EXEC.
constexpr int kRespLevelsMax = kReplyDepthMax - 2;

Reply to_resp(JsonCall& call, const json::Value& value, int level) {
  if (value.is_number()) return json_number_reply(value.number());
  if (value.is_string())
    return call.hold(value.end() - value.begin()) ? Reply::bulk(value.string()) : Reply::null();
  if (!value.is_container())
    return value.kind() == json::Kind::kNull ? Reply::null() : Reply::status(value.text());
  if (level == kRespLevelsMax) {
    call.fail(Reply::error("ERR JSON.RESP supports at most " + std::to_string(kRespLevelsMax) +
                           " levels; use JSON.GET"));
  }
  Reply::Array items(1, Reply::status(value.is_array() ? "[" : "{"));
  value.for_each([&](const json::Value& child) {
    if (value.is_object()) add_name(call, child, items);
    items.push_back(to_resp(call, child, level + 1));
    return call.hold(kJsonItemBytes);
  });
  return Reply::array(std::move(items));
}

Reply as_resp(const Keyspace& keyspace, std::uint32_t rules, Args args) {
  PathRead read(keyspace, rules, args);
  if (read.document == nullptr) return read.finish();
  return read.answer(Spelling::kDollar,
                     [&](const json::Value& match) { return to_resp(read, match, 0); });
}

Reply debug_memory(const Keyspace& keyspace, std::uint32_t rules, Args args) {
  PathRead read(keyspace, rules, args, 4, 2);
  if (read.document == nullptr)
    return read.finish(read.wanted.is_legacy() ? Reply::integer(0) : Reply::array({}));
  return read.answer(Spelling::kDollar, [](const json::Value& match) {
    return size_reply(match.end() - match.begin());
  });
}

// The estimates below decide whether a read is slow enough to run on another thread. They need not
// be exact, because JsonCall limits the actual work.

constexpr std::uint64_t kVisitedByteWork = 8;

// Estimates the work of reading the path `text`. A definite path, which has at most one match,
// costs `matched_byte_work` per byte of that match. Any other path may visit the whole document.
std::uint64_t work_of_path(const EstimatedCall& call, std::string_view text,
                           std::uint64_t matched_byte_work) {
  const std::string_view key = call.args[static_cast<std::size_t>(call.row.keys.first)];
  const Document* document = find_typed<Document>(call.keyspace, key).value_or(nullptr);
  if (document == nullptr || kVisitedByteWork * document->size() < kShortReadWorkMax) return 0;
  const auto path = Path::parse_argument(text, json_rules(call.rules));
  if (!path) return 0;
  if (!path->is_definite()) return kVisitedByteWork * document->size();
  const auto matches = matched_byte_work == 0 ? std::nullopt : path->select(document->root());
  if (!matches || matches->empty()) return 0;
  return matched_byte_work * (matches->front().end() - matches->front().begin());
}

template <std::uint64_t kMatchedByteWork>
std::uint64_t work_of_read(const EstimatedCall& call) {
  return work_of_path(call, call.args.size() > 2 ? call.args[2] : ".", kMatchedByteWork);
}

// The same for a command whose last argument is the path, and that reads no bytes of its matches.
template <std::size_t kPathAt>
std::uint64_t work_of_matching(const EstimatedCall& call) {
  if (!has(call.rules, feature::kJsonEstimates) || call.args.size() <= kPathAt) return 0;
  return work_of_path(call, call.args[kPathAt], 0);
}

// Estimates the work of a command with several paths or keys as the total size of its documents.
// This is rough, but cheaper than evaluating the paths.
std::uint64_t work_of_documents(const EstimatedCall& call) {
  std::uint64_t bytes = 0;
  for_each_key(call.row.keys, call.args, [&](std::size_t at) {
    if (const auto* document = find_typed<Document>(call.keyspace, call.args[at]).value_or(nullptr))
      bytes += document->size();
  });
  return std::min(bytes, kWorkMax);
}

std::uint64_t work_of_get(const EstimatedCall& call) {
  if (call.args.size() <= 3) return work_of_read<1>(call);
  std::uint64_t work = work_of_documents(call);
  if (!has(call.rules, feature::kJsonEstimates)) return work;
  for (const std::string_view word : call.args.subspan(2)) work += work_of_path(call, word, 0);
  return std::min(work, kWorkMax);
}

// Returns a Work that uses the estimate `on_data` only for a standalone command. In a transaction
// or script the estimate is zero, so the read is charged only for what it actually visits.
constexpr Work estimated(std::uint64_t (*on_data)(const EstimatedCall&)) {
  return {.on_data = on_data,
          .as_part = [](const EstimatedCall&, std::uint64_t) { return std::uint64_t{0}; }};
}

// clang-format off
constexpr Command kCommands[] = {
    {.name = "json.arrindex", .arity = -4, .keys = one_key(Use::kRead),
     .run = array_index, .work = estimated(work_of_read<kVisitedByteWork>),
     .since = "8.0.0", .syntax = "key path value [start [stop]]",
     .summary = "Finds a value in arrays of a document."},
    {.name = "json.arrlen", .arity = -2, .keys = one_key(Use::kRead),
     .run = array_length, .work = estimated(work_of_read<0>),
     .since = "8.0.0", .syntax = "key [path]",
     .summary = "Counts the elements of arrays in a document."},
    {.name = "json.debug|memory", .arity = -3, .keys = second_key(Use::kRead), .run = debug_memory,
     .work = estimated(work_of_matching<3>),
     .since = "8.0.0", .syntax = "key [path]",
     .summary = "Counts the bytes of values in a document, as compact text."},
    {.name = "json.get", .arity = -2, .flags = flag::kCountsHits, .keys = one_key(Use::kRead),
     .run = get, .work = estimated(work_of_get), .since = "8.0.0",
     .syntax = "key [INDENT indent] [NEWLINE newline] [SPACE space] [NOESCAPE] [path ...]",
     .summary = "Returns a document, or values in it, as JSON."},
    {.name = "json.mget", .arity = -3, .flags = flag::kCountsHits | flag::kSplits,
     .keys = {1, -2, 1, Use::kRead}, .run = mget, .work = estimated(work_of_documents),
     .since = "8.0.0", .syntax = "key [key ...] path",
     .summary = "Returns the values at one path in several documents."},
    {.name = "json.objkeys", .arity = -2, .keys = one_key(Use::kRead),
     .run = object_names, .work = estimated(work_of_read<kVisitedByteWork>),
     .since = "8.0.0", .syntax = "key [path]",
     .summary = "Lists the names in objects of a document."},
    {.name = "json.objlen", .arity = -2, .keys = one_key(Use::kRead),
     .run = object_length, .work = estimated(work_of_read<0>),
     .since = "8.0.0", .syntax = "key [path]",
     .summary = "Counts the members of objects in a document."},
    {.name = "json.resp", .arity = -2, .keys = one_key(Use::kRead),
     .run = as_resp, .work = estimated(work_of_read<kVisitedByteWork>),
     .since = "8.0.0", .syntax = "key [path]",
     .summary = "Returns values in a document as nested replies."},
    {.name = "json.strlen", .arity = -2, .keys = one_key(Use::kRead),
     .run = string_length, .work = estimated(work_of_read<0>),
     .since = "8.0.0", .syntax = "key [path]",
     .summary = "Counts the bytes of strings in a document."},
    {.name = "json.type", .arity = -2, .keys = one_key(Use::kRead), .run = type,
     .work = estimated(work_of_matching<2>),
     .since = "8.0.0", .syntax = "key [path]",
     .summary = "Names the types of values in a document."},
};
// clang-format on

}  // namespace
}  // namespace json_reads

extern constexpr Rows kJsonReadRows{group::kJson, feature::kDocuments, json_reads::kCommands};

}  // namespace holdfast::kv
