#include "tools/bucket/objects.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

#include "base/integer.hpp"

namespace holdfast::tools::bucket {
namespace {

constexpr const char* kWriterHeader = "x-amz-meta-holdfast-write";
// Servers without conditional writes answer them with these codes, and status 501 or 400.
constexpr auto kUnknownHeaderCodes = std::to_array<std::string_view>(
    {"BadRequest", "InvalidArgument", "InvalidRequest", "NotImplemented", "NotSupported"});

// Returns the size of the whole object, given the response to a range request. The size is in
// Content-Range, unless the server has ignored the range and sent the whole object.
std::optional<std::uint64_t> size_of_object(const Answer& answer) {
  if (answer.status != status::kPartial) return answer.body.size();
  const std::string range = answer.header("content-range");
  return parse_unsigned<std::uint64_t>(std::string_view(range).substr(range.find('/') + 1));
}

Call call_to_read(Session& session, const Path& path, std::uint64_t offset, std::uint64_t size) {
  Call call{.action = "read",
            .path = path,
            .request = {.method = "GET", .headers = session.settings().customer_key},
            .expected = {"NoSuchKey", "PreconditionFailed", "InvalidRange"}};
  call.request.headers["range"] = fmt::format("bytes={}-{}", offset, offset + size - 1);
  // Check for truncation: a response without a length looks complete even if its connection broke.
  call.is_whole = [offset, size](const Answer& answer) {
    if (answer.status != status::kPartial)
      return answer.headers.contains("content-length") ||
             answer.headers.contains("transfer-encoding");
    const auto total = size_of_object(answer);
    return total && answer.header("content-range").starts_with(fmt::format("bytes {}-", offset)) &&
           answer.body.size() == std::min(size, *total - offset);
  };
  return call;
}

std::string etag_in(const Answer& answer) {
  return answer.xml.name.empty() ? answer.header("etag") : answer.xml.text_of("ETag");
}

}  // namespace

std::optional<Piece> get(Session& session, const Path& path, std::uint64_t offset,
                         std::uint64_t size, const std::string& etag) {
  Call call = call_to_read(session, path, offset, size);
  if (!etag.empty()) call.request.headers.merge(if_version(etag));
  Answer answer = session.call(call);
  if (answer.error == "InvalidRange" && offset == 0) return Piece();  // the object is empty
  if (!answer.error.empty() || (!etag.empty() && answer.header("etag") != etag))
    return std::nullopt;
  const std::uint64_t total = size_of_object(answer).value();
  if (answer.status != status::kPartial)
    answer.body = answer.body.substr(std::min(offset, total), size);
  return Piece{std::move(answer.body), total, answer.header("etag"), answer.header(kWriterHeader)};
}

std::optional<Piece> peek(Session& session, const Path& path, std::uint64_t size) {
  Call call = call_to_read(session, path, 0, size);
  call.expected.emplace_back("AccessDenied");
  const Answer answer = session.call(call);
  // Some servers answer a GET for a folder as if it were an object. That does not count.
  if (answer.header("content-type").contains("directory")) return std::nullopt;
  if (answer.error == "InvalidRange") return Piece();
  if (!answer.error.empty()) return std::nullopt;
  return Piece{answer.body.substr(0, size), size_of_object(answer).value(), answer.header("etag")};
}

bool is_known_to_exist(Session& session, const Path& path) {
  return !path.key.empty() && peek(session, path, 1).has_value();
}

Write::Write(Session& session, Path path, Headers condition, std::string_view id_prefix)
    : session_(session),
      path_(std::move(path)),
      condition_(std::move(condition)),
      id_(fmt::format("{}{:016x}", id_prefix, session.environment().random())) {}

Headers Write::object_headers() const {
  Headers headers = session_.settings().encryption;
  headers.merge(Headers(session_.settings().customer_key));
  headers["content-type"] = "application/octet-stream";
  headers[kWriterHeader] = id_;
  return headers;
}

// If an attempt succeeds but its response is lost, the retry fails: the precondition no longer
// holds, or the multipart upload is gone. So after a failed retry, the write still counts as
// successful if the object's metadata has this write's id.
std::optional<std::string> Write::commit(Call call) {
  call.expected = {"PreconditionFailed", "NoSuchKey", "NoSuchUpload"};
  call.is_whole = [](const Answer& answer) { return !etag_in(answer).empty(); };
  Call conditional = call;
  conditional.request.headers.merge(Headers(condition_));
  // If the server does not support the condition if_absent(), retry without it, so that backups
  // still work. The condition if_version() is never dropped, because archives need it to be safe.
  if (!condition_.empty())
    std::ranges::copy(kUnknownHeaderCodes, std::back_inserter(conditional.expected));
  Answer answer = session_.call(conditional);
  if (std::ranges::count(kUnknownHeaderCodes, answer.error) > 0) {
    if (condition_ != if_absent()) {
      throw ConditionRejected(
          fmt::format("the server answers {} (status {}) to a write of {} with the header if-match",
                      answer.error, answer.status, path_.url()));
    }
    answer = session_.call(call);
  }
  if (answer.error.empty()) return etag_in(answer);
  if (answer.was_repeated) {
    if (auto now = get(session_, path_, 0, 1); now && now->writer == id_) return now->etag;
  }
  if (answer.error == "PreconditionFailed" && !condition_.empty()) return std::nullopt;
  if (answer.error == "NoSuchKey" && condition_.contains("if-match")) return std::nullopt;
  throw Trouble(fmt::format("can't write {}: the bucket answers {}", path_.url(), answer.error));
}

std::optional<std::string> Write::put(std::string_view bytes) {
  return commit({.action = "write",
                 .path = path_,
                 .request = {.method = "PUT", .headers = object_headers(), .body = bytes}});
}

// Fetches pages until IsTruncated is false, because a short or empty page need not be the last.
std::map<std::string, std::uint64_t> list(Session& session, const Path& folder,
                                          const NameRange& range) {
  const std::string prefix = folder.key.empty() ? "" : folder.key + "/";
  Call call{.action = "list",
            .path = folder,
            .request = {.method = "GET",
                        .query = {{"delimiter", "/"},
                                  {"encoding-type", "url"},
                                  {"list-type", "2"},
                                  {"prefix", prefix}}}};
  // S3 begins after the given key, and a name's prefix sorts before that name.
  if (!range.first.empty())
    call.request.query["start-after"] = prefix + range.first.substr(0, range.first.size() - 1);
  call.is_whole = [](const Answer& answer) {
    return answer.xml.name == "ListBucketResult" &&
           (answer.xml.text_of("IsTruncated") != "true" ||
            !answer.xml.text_of("NextContinuationToken").empty());
  };
  std::map<std::string, std::uint64_t> sizes;
  for (;;) {
    const Xml page = session.call(call).xml;
    const bool is_encoded = page.text_of("EncodingType") == "url";
    for (const Xml& item : page.children) {
      if (item.name != "Contents" && item.name != "CommonPrefixes") continue;
      std::string key = item.text_of(item.name == "Contents" ? "Key" : "Prefix");
      if (is_encoded) key = uri_decoded(key);
      if (key.ends_with('/')) key.pop_back();
      if (key.size() <= prefix.size()) continue;  // a folder marker, as web consoles create
      sizes[key.substr(prefix.size())] +=
          parse_unsigned<std::uint64_t>(item.text_of("Size")).value_or(0);
    }
    if (page.text_of("IsTruncated") != "true") return sizes;
    if (!range.last.empty() && sizes.lower_bound(range.last) != sizes.end()) return sizes;
    call.request.query["continuation-token"] = page.text_of("NextContinuationToken");
  }
}

bool remove(Session& session, const Path& path) {
  try {
    const Answer answer = session.call({.action = "remove",
                                        .path = path,
                                        .request = {.method = "DELETE"},
                                        .expected = {"NoSuchKey", "AccessDenied"}});
    return answer.error != "AccessDenied";
  } catch (const Full&) {
    return false;  // with versioning, a removal needs room for a marker
  }
}

}  // namespace holdfast::tools::bucket
