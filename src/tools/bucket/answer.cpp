#include "tools/bucket/answer.hpp"

#include <absl/strings/ascii.h>
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

#include "base/text_file.hpp"

namespace holdfast::tools::bucket {
namespace {

bool reads_object(const Request& request) {
  return request.method == "GET" && request.query.empty();
}

bool has_s3_header(const Response& response) {
  return std::ranges::any_of(response.headers,
                             [](const auto& header) { return header.first.starts_with("x-amz-"); });
}

bool is_web_page(const Response& response) {
  if (response.body.empty()) return false;
  if (response.header("content-type").contains("html")) return true;
  if (response.status == status::kPartial) return false;  // a range may begin with any bytes
  const std::string start =
      absl::AsciiStrToLower(std::string(without_edge_blanks(response.body).substr(0, 16)));
  return start.starts_with("<html") || start.starts_with("<!doctype html");
}

// Not all S3 servers send headers that begin with x-amz-, so the answer must fit the request. An
// ETag alone proves nothing, because a web server also sends one with its maintenance page.
bool is_s3_success(const Request& request, const Answer& answer) {
  if (reads_object(request)) {
    const bool is_range = answer.status == status::kPartial;
    if (has_s3_header(answer)) return is_range || !is_web_page(answer);
    return answer.headers.contains("etag") && !is_web_page(answer) &&
           (is_range || !answer.header("content-type").starts_with("text/"));
  }
  if (!answer.xml.name.empty() && request.method != "DELETE")
    return absl::AsciiStrToLower(answer.xml.name) != "html";
  if (has_s3_header(answer)) return !is_web_page(answer);
  if (request.method == "DELETE") return answer.status == status::kNoContent;
  return request.method == "PUT" && answer.body.empty() && answer.headers.contains("etag");
}

// Returns S3's error code, or "" for a foreign answer. Some servers omit the error body. The code
// then follows from the status, but only if a header shows that the S3 server has answered.
std::string error_code_of(const Answer& answer) {
  if (std::string code = answer.xml.text_of("Code"); !code.empty()) return code;
  if (answer.status == status::kBadRange && answer.header("content-range") == "bytes */0")
    return "InvalidRange";
  if (!has_s3_header(answer) || is_web_page(answer)) return {};
  if (answer.status == status::kNotFound) return "NoSuchKey";
  if (answer.status == status::kPreconditionFailed) return "PreconditionFailed";
  if (answer.status == status::kBadRange) return "InvalidRange";
  if (answer.status == status::kNotImplemented) return "NotImplemented";
  return "an error";
}

// Returns the first line of text outside of tags, which in a web page is usually the title.
std::string_view headline_of(std::string_view body) {
  body = without_edge_blanks(body);
  while (body.starts_with('<') && body.contains('>'))
    body = without_edge_blanks(body.substr(body.find('>') + 1));
  const std::string_view line = body.substr(0, body.find_first_of("<\r\n"));
  return std::ranges::any_of(line, absl::ascii_iscntrl) ? std::string_view() : line;
}

}  // namespace

Answer Answer::to(const Request& request, Response response) {
  Answer answer;
  static_cast<Response&>(answer) = std::move(response);
  // Even a 2xx response may have an XML error as its body. An object's contents are not parsed,
  // because they could be mistaken for such an error.
  if (!answer.is_success() || !reads_object(request)) answer.xml = Xml::parse(answer.body);
  if (answer.is_success() && answer.xml.name != "Error") {
    answer.is_foreign = !is_s3_success(request, answer);
  } else {
    answer.error = error_code_of(answer);
    answer.is_foreign = answer.error.empty();
  }
  return answer;
}

bool Answer::is_transient() const {
  constexpr auto kCodes = std::to_array<std::string_view>(
      {"BadDigest", "ConditionalRequestConflict", "IDPCommunicationError", "IncompleteBody",
       "InternalError", "OperationAborted", "RequestTimeout", "ServiceUnavailable", "SlowDown",
       "Throttling", "XAmzContentSHA256Mismatch"});
  constexpr auto kStatuses = std::to_array<unsigned>({408, 429, 500, 502, 503, 504, 507});
  return std::ranges::count(kCodes, error) + std::ranges::count(kStatuses, status) > 0;
}

// A redirect at the start means a wrong endpoint. Later, it may lead to a maintenance page.
bool Answer::is_outage(bool has_worked) const {
  if (status == status::kTooLarge || (is_redirect() && !has_worked)) return false;
  return is_foreign || is_transient();
}

// S3 has no code for this. Ceph sends QuotaExceeded, and MinIO XMinioAdminBucketQuotaExceeded.
bool Answer::is_full() const {
  return status == status::kInsufficientStorage || error.ends_with("StorageFull") ||
         error == "InsufficientStorage" || error == "StorageLimitExceeded" ||
         (error.contains("Quota") && !is_transient());
}

std::string Answer::description() const {
  std::string message = is_foreign ? std::string(headline_of(body)) : xml.text_of("Message");
  while (message.ends_with('.')) message.pop_back();
  return fmt::format("{} (status {}){}{}", is_foreign ? "like a proxy, not like S3" : error, status,
                     message.empty() ? "" : ": ", message);
}

std::string Answer::advice(const Request& request, const std::string& own_region) const {
  if (status == status::kTooLarge) {
    return fmt::format(
        ". The request had {} bytes. Raise the proxy's limit on request bodies, such as nginx's "
        "client_max_body_size",
        request.body.size());
  }
  std::string region = header("x-amz-bucket-region");
  if (region.empty()) region = xml.text_of("Region");
  if (!region.empty() && region != own_region) return ". Set AWS_REGION to " + region;
  if (is_redirect()) return ". Redirects are not followed; check region and endpoint";
  if (error == "RequestTimeTooSkewed") return ". Check this machine's clock";
  if (error == "NoSuchBucket") return ". Create the bucket first";
  if (error == "SignatureDoesNotMatch") return ". Check the secret key";
  if (error == "InvalidObjectState") return ". Restore it from its storage class first";
  return {};
}

}  // namespace holdfast::tools::bucket
