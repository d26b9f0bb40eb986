#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "client/environment.hpp"
#include "tools/bucket/path.hpp"

namespace holdfast::tools::bucket {

using Headers = std::map<std::string, std::string>;  // the names are in lower case

struct Endpoint {
  Address address;
  bool has_tls = true;
  std::string path = {};  // the prefix of each request's path

  bool operator==(const Endpoint&) const = default;
  // Parses https://HOST:PORT/PATH, in which everything but HOST is optional. Throws BadValue.
  static Endpoint of(std::string_view url);
  std::string host_header() const;
  std::string url() const { return (has_tls ? "https://" : "http://") + host_header() + path; }
};

struct Request {
  std::string method;
  std::string path = "/";                         // percent-encoded
  std::map<std::string, std::string> query = {};  // not percent-encoded
  Headers headers = {};
  std::string_view body = {};

  std::string query_text() const;
};

struct Response {
  unsigned status = 0;
  Headers headers = {};
  std::string body = {};

  std::string header(const std::string& name) const;  // empty if it is missing
  bool is_success() const { return status / 100 == 2; }
  bool is_redirect() const { return status / 100 == 3; }
};

// No whole response has arrived. The server may have executed the request, or may do so later.
struct Unanswered : Trouble {
  using Trouble::Trouble;
};

// Speaks HTTP/1.1, and keeps its connection for the next request to the same endpoint. It follows
// no redirect, and uses no proxy.
class HttpClient {
 public:
  // `while_waiting` is called several times a second during each wait, and may throw.
  HttpClient(client::Environment& environment, std::function<void()> while_waiting)
      : environment_(environment), while_waiting_(std::move(while_waiting)) {}

  // Sends the request, and returns the response. Throws Unanswered if the connection fails, or if
  // no byte is sent or received for `silence_max`.
  Response exchange(const Endpoint& endpoint, const tls::Context* tls, const Request& request,
                    Duration silence_max);
  // Whether any bytes were sent or received since the last call.
  bool take_moved() { return std::exchange(has_moved_, false); }

 private:
  client::Environment& environment_;
  std::function<void()> while_waiting_;
  Endpoint connected_to_;
  bool has_moved_ = false;
  std::unique_ptr<client::Stream> idle_;
};

}  // namespace holdfast::tools::bucket
