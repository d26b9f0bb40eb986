#include "tools/bucket/upload.hpp"

#include <absl/strings/str_replace.h>
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/integer.hpp"
#include "tools/common/terminal.hpp"

namespace holdfast::tools::bucket {
namespace {

// The timeout for completing an upload grows per part, because the server may copy all parts first.
constexpr auto kCompletionTimePerPart = std::chrono::milliseconds(250);

// The parts that were sent are too small for the object. Upload::fill() catches this.
struct Outgrown : Trouble {
  using Trouble::Trouble;
};

}  // namespace

PartLimits PartLimits::of(const Variables& variables) {
  const auto lower = [&](const char* name, std::uint64_t& limit) {
    const auto set = variables.find(name);
    if (set == variables.end()) return;
    const std::uint64_t wanted = parse_unsigned<std::uint64_t>(set->second).value_or(limit);
    limit = std::clamp<std::uint64_t>(wanted, 1, limit);
  };
  PartLimits limits;
  lower("HOLDFAST_TEST_PART_BYTES", limits.bytes_min);
  lower("HOLDFAST_TEST_PARTS_MAX", limits.count_max);
  return limits;
}

std::uint64_t PartLimits::part_bytes_for(std::uint64_t object_bytes) const {
  if (object_bytes == 0) return bytes_min;
  const std::uint64_t multiple = (object_bytes - 1) / (bytes_min * count_max) + 1;
  return std::min(multiple * bytes_min, kBytesMax);
}

Upload::Upload(Session& session, Path path, Headers condition)
    : session_(session),
      write_(session, std::move(path), std::move(condition)),
      limits_(PartLimits::of(session.environment().variables)),
      part_bytes_(limits_.bytes_min) {}

// NOLINTNEXTLINE(bugprone-exception-escape): drop_parts() catches every failure of its request.
Upload::~Upload() {
  drop_parts();
}

void Upload::drop_parts() {
  if (id_.empty()) return;
  try {
    session_.call({.action = "abort the upload of",
                   .path = write_.path(),
                   .request = {.method = "DELETE", .query = {{"uploadId", id_}}},
                   .is_cleanup = true});
  } catch (const Failure&) {  // NOLINT(bugprone-empty-catch): the parts are left as after a kill
  }
  id_.clear();
}

void Upload::expect(std::uint64_t bytes_min, std::uint64_t estimate) {
  if (const std::uint64_t most = PartLimits::kBytesMax * limits_.count_max; bytes_min > most) {
    throw Trouble(fmt::format(
        "can't write {}: it would have at least {}, and an upload takes at most {}. Write to a "
        "file instead",
        write_.path().url(), bytes_text(bytes_min), bytes_text(most)));
  }
  const bool has_sent = end_.parts > 0;
  if (has_sent && bytes_min <= capacity()) return;
  // Each new start at least doubles the capacity, so that there are few of them.
  const std::uint64_t wanted =
      limits_.part_bytes_for(std::max(estimate, has_sent ? 2 * bytes_min : bytes_min));
  if (wanted <= part_bytes_) return;
  part_bytes_ = wanted;
  drop_parts();  // go_back() may have left parts of the old size, too
  if (!has_sent) return;
  go_back({});
  throw Outgrown(write_.path().url() + " becomes larger than expected");
}

void Upload::fill(const std::function<void()>& write) {
  for (;;) {
    try {
      return write();
    } catch (const Outgrown& outgrown) {
      session_.environment().notice(fmt::format("{}; beginning again with parts of {}",
                                                outgrown.what(), bytes_text(part_bytes_)));
    }
  }
}

// A full part is sent only when another byte arrives, so the last part is never empty.
void Upload::append(std::string_view bytes) {
  expect(size() + bytes.size());
  end_.unsent.reserve(part_bytes_);  // a string that grows would briefly need twice the memory
  while (!bytes.empty()) {
    if (end_.unsent.size() == part_bytes_) {
      send_part();
      continue;
    }
    const std::string_view taken = bytes.substr(0, part_bytes_ - end_.unsent.size());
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
