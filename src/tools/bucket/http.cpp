#include "tools/bucket/http.hpp"

#include <absl/strings/ascii.h>
#include <fmt/format.h>

#include <algorithm>
#include <boost/beast/http/parser.hpp>
#include <boost/beast/http/string_body.hpp>
#include <boost/url/rfc/unreserved_chars.hpp>
#include <tuple>
#include <utility>

#include "base/patience.hpp"
#include "tools/bucket/encodings.hpp"
#include "tools/common/values.hpp"

namespace holdfast::tools::bucket {
namespace {

namespace http = boost::beast::http;

constexpr std::uint16_t kHttpPort = 80;
constexpr std::uint16_t kHttpsPort = 443;
constexpr auto kHttpConnectTime = std::chrono::seconds(5);
constexpr auto kHttpLookInterval = std::chrono::milliseconds(200);
constexpr std::size_t kQueuedAtOnce = 256 << 10;
constexpr std::uint32_t kResponseHeadBytesMax = 64 << 10;
constexpr std::uint64_t kResponseBodyBytesMax = std::uint64_t{4} << 30;

std::string head_of(const Request& request) {
  const std::string query = request.query_text();
  std::string head = fmt::format("{} {}{}{} HTTP/1.1\r\n", request.method, request.path,
                                 query.empty() ? "" : "?", query);
  for (const auto& [name, value] : request.headers) head += fmt::format("{}: {}\r\n", name, value);
  if (request.method == "PUT" || request.method == "POST")
    head += fmt::format("content-length: {}\r\n", request.body.size());
  return head + "\r\n";
}

// Some proxies close the connection without an answer if a request is too large.
std::string remark_on_size(const Request& request) {
  constexpr std::size_t kUsualLimitBytes = 1'000'000;
  if (request.body.size() <= kUsualLimitBytes) return {};
  return fmt::format(
      ", while {} bytes were being sent. If only large requests fail, look for a proxy's limit on "
      "request bodies",
      request.body.size());
}

class ResponseReader {
 public:
  ResponseReader() {
    parser_.header_limit(kResponseHeadBytesMax);
    parser_.body_limit(kResponseBodyBytesMax);
    parser_.eager(true);
  }

  // Parses `bytes`, and removes the consumed prefix.
  void take(std::string& bytes) {
    boost::beast::error_code error;
    while (!bytes.empty() && !error && !is_done())
      bytes.erase(0, parser_.put(boost::asio::const_buffer(bytes.data(), bytes.size()), error));
    if (error && error != http::error::need_more)
      throw Unanswered("the answer is not HTTP (" + error.message() + ")");
  }
  // Call this when the connection closes. A response that declares no length ends that way, and is
  // then complete. So is a 413 with a truncated body. Any other incomplete response makes this
  // throw Unanswered.
  void take_end(const std::string& cause) {
    if (is_done()) return;
    if (parser_.is_header_done() && parser_.get().result() == http::status::payload_too_large)
      return;
    if (!parser_.is_header_done() || !parser_.need_eof()) throw Unanswered(cause);
    boost::beast::error_code error;
    parser_.put_eof(error);
    if (error) throw Unanswered(cause);
  }
  bool is_done() const { return parser_.is_done(); }
  bool keeps_connection() const { return parser_.keep_alive(); }

  Response release() {
    Response response{parser_.get().result_int(), {}, std::move(parser_.get().body())};
    for (const auto& field : parser_.get()) {
      response.headers[absl::AsciiStrToLower(std::string(field.name_string()))] =
          std::string(field.value());
    }
    return response;
  }

 private:
  http::response_parser<http::string_body> parser_;
};

}  // namespace

// Error messages don't quote the URL, because it may contain a password. The parser of
// Boost.URL 1.81 would misread a host such as 10.0.0.1.nip.io.
Endpoint Endpoint::of(std::string_view url) {
  Endpoint endpoint;
  const std::size_t scheme_end = url.find("://");
  const std::string scheme = scheme_end == std::string_view::npos
                                 ? "https"
                                 : absl::AsciiStrToLower(std::string(url.substr(0, scheme_end)));
  if (scheme_end != std::string_view::npos) url.remove_prefix(scheme_end + 3);
  while (url.ends_with('/')) url.remove_suffix(1);
  endpoint.has_tls = scheme == "https";
  const std::string server(url.substr(0, url.find('/')));
  const bool has_port = server.contains(':') && !server.ends_with(']');
  const auto parsed = Address::parse(
      has_port ? server : fmt::format("{}:{}", server, endpoint.has_tls ? kHttpsPort : kHttpPort));
  const bool has_other_characters =
      !std::ranges::all_of(url, boost::urls::unreserved_chars + ":/[]");
  if (!parsed || parsed->host.empty() || parsed->port == 0 ||
      (!endpoint.has_tls && scheme != "http") || has_other_characters) {
    throw BadValue("write the endpoint as https://HOST:PORT or http://HOST:PORT, without a login");
  }
  endpoint.address = *parsed;
  endpoint.path = url.substr(server.size());
  return endpoint;
}

std::string Endpoint::host_header() const {
  const std::string text = address.to_string();
  return address.port == (has_tls ? kHttpsPort : kHttpPort) ? text.substr(0, text.rfind(':'))
                                                            : text;
}

std::string Request::query_text() const {
  std::string text;
  for (const auto& [name, value] : query)
    text += fmt::format("{}{}={}", text.empty() ? "" : "&", name, uri_encoded(value));
  return text;
}

std::string Response::header(const std::string& name) const {
  const auto found = headers.find(name);
  return found == headers.end() ? "" : found->second;
}

// Reads while it sends, because a server may reject a request before receiving all of it.
Response HttpClient::exchange(const Endpoint& endpoint, const tls::Context* tls,
                              const Request& request, Duration silence_max) {
  std::unique_ptr<client::Stream> stream = std::move(idle_);
  if (!stream || connected_to_ != endpoint) {
    const Duration time = std::min(stretched(kHttpConnectTime), silence_max);
    auto connected = environment_.connect(endpoint.address, tls, environment_.now() + time);
    if (!connected) throw Unanswered(connected.error());
    stream = std::move(*connected);
    connected_to_ = endpoint;
  }
  stream->queue(head_of(request));
  ResponseReader reader;
  std::string_view unqueued = request.body;
  std::string arrived;
  for (Instant moved_at = environment_.now(); !reader.is_done();) {
    while_waiting_();
    if (!stream->has_unsent() && !unqueued.empty()) {
      stream->queue(unqueued.substr(0, kQueuedAtOnce));
      unqueued.remove_prefix(std::min(unqueued.size(), kQueuedAtOnce));
    }
    const auto moved = stream->transfer(arrived, environment_.now() + kHttpLookInterval);
    if (!moved) {
      // A send fails if the server has answered early and closed. Its answer can still be read.
      const bool was_sending = stream->has_unsent();
      if (was_sending) std::ignore = stream->transfer(arrived, environment_.now());
      reader.take(arrived);
      reader.take_end(moved.error() + (was_sending ? remark_on_size(request) : ""));
      return reader.release();
    }
    if (*moved) {
      moved_at = environment_.now();
      has_moved_ = true;
      reader.take(arrived);
    } else if (environment_.now() - moved_at > silence_max) {
      throw Unanswered("no answer for " + time_as_text(silence_max));
    }
  }
  if (reader.keeps_connection() && unqueued.empty() && !stream->has_unsent() && arrived.empty())
    idle_ = std::move(stream);
  return reader.release();
}

}  // namespace holdfast::tools::bucket
