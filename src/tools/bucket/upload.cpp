#include "tools/bucket/upload.hpp"

#include <absl/strings/str_replace.h>
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/integer.hpp"

namespace holdfast::tools::bucket {
namespace {

// The timeout for completing an upload grows per part, because the server may copy all parts first.
constexpr auto kCompletionTimePerPart = std::chrono::milliseconds(250);

}  // namespace

// The first 4,000 parts of a multipart upload hold 31 GiB together. Later parts are larger, so that
// S3's maximum of 10,000 parts holds about a terabyte.
std::size_t part_bytes(const Variables& variables, std::size_t index) {
  constexpr std::size_t kFirstBytes = 8 << 20;
  constexpr std::size_t kSmallParts = 4000;
  constexpr std::size_t kPartsPerDoubling = 1000;
  // Tests override the size, to get several parts from little data.
  if (const auto set = variables.find("HOLDFAST_TEST_PART_BYTES"); set != variables.end())
    return std::max<std::size_t>(1, parse_unsigned<std::size_t>(set->second).value_or(kFirstBytes));
  if (index < kSmallParts) return kFirstBytes;
  return kFirstBytes << (1 + (index - kSmallParts) / kPartsPerDoubling);
}

Upload::Upload(Session& session, Path path, Headers condition)
    : session_(session), write_(session, std::move(path), std::move(condition)) {}

Upload::~Upload() {
  if (id_.empty()) return;
  try {
    session_.call({.action = "abort the upload of",
                   .path = write_.path(),
                   .request = {.method = "DELETE", .query = {{"uploadId", id_}}},
                   .is_cleanup = true});
  } catch (const Failure&) {  // NOLINT(bugprone-empty-catch): the parts are left as after a kill
  }
}

// A full part is sent only when another byte arrives, so the last part is never empty.
void Upload::append(std::string_view bytes) {
  while (!bytes.empty()) {
    const std::size_t full = part_bytes(session_.environment().variables, end_.parts);
    if (end_.unsent.size() == full) {
      send_part();
      continue;
    }
    const std::string_view taken = bytes.substr(0, full - end_.unsent.size());
    end_.unsent += taken;
    bytes.remove_prefix(taken.size());
  }
}

// Rewinds the upload to `mark`. The parts sent since then need not be deleted: a new part
// overwrites the old one with the same number, and S3 drops the parts that finish() does not list.
void Upload::go_back(const Mark& mark) {
  end_ = mark;
  etags_.resize(mark.parts);
}

void Upload::send_part() {
  if (id_.empty()) {
    const Call begin{
        .action = "write",
        .path = write_.path(),
        .request = {.method = "POST",
                    .query = {{"uploads", ""}},
                    .headers = write_.object_headers()},
        .is_whole = [](const Answer& answer) { return !answer.xml.text_of("UploadId").empty(); }};
    id_ = session_.call(begin).xml.text_of("UploadId");
  }
  const Call part{
      .action = "write",
      .path = write_.path(),
      .request = {.method = "PUT",
                  .query = {{"partNumber", std::to_string(end_.parts + 1)}, {"uploadId", id_}},
                  .headers = session_.settings().customer_key,
                  .body = end_.unsent},
      .is_whole = [](const Answer& answer) { return !answer.header("etag").empty(); }};
  etags_.push_back(session_.call(part).header("etag"));
  ++end_.parts;
  end_.sent_bytes += end_.unsent.size();
  end_.unsent.clear();
}

bool Upload::finish() {
  if (id_.empty()) return write_.put(end_.unsent).has_value();
  send_part();
  std::string parts =
      R"(<CompleteMultipartUpload xmlns="http://s3.amazonaws.com/doc/2006-03-01/">)";
  for (std::size_t at = 0; at < etags_.size(); ++at) {
    parts += fmt::format("<Part><PartNumber>{}</PartNumber><ETag>{}</ETag></Part>", at + 1,
                         absl::StrReplaceAll(etags_[at], {{"&", "&amp;"}, {"<", "&lt;"}}));
  }
  parts += "</CompleteMultipartUpload>";
  Call complete{.action = "complete",
                .path = write_.path(),
                .request = {.method = "POST",
                            .query = {{"uploadId", id_}},
                            .headers = session_.settings().customer_key,
                            .body = parts}};
  complete.silence_max += kCompletionTimePerPart * std::ssize(etags_);
  complete.request.headers["content-type"] = "application/xml";
  if (!write_.commit(std::move(complete))) return false;
  id_.clear();
  return true;
}

}  // namespace holdfast::tools::bucket
