#include "toolsim/bucket_server.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>
#include <set>
#include <utility>

#include "base/checksum.hpp"
#include "tools/bucket/encodings.hpp"

namespace holdfast::sim {
namespace {

using namespace std::chrono_literals;
using tools::bucket::uri_decoded;

constexpr std::uint64_t kLateRequest = std::uint64_t{44} << 56;  // event tag for Events::at()
constexpr const char* kWriterMetadata = "x-amz-meta-holdfast-write";

std::vector<std::string> split_at(std::string_view text, std::string_view separator) {
  std::vector<std::string> parts;
  for (const auto part : std::views::split(text, separator))
    parts.emplace_back(part.begin(), part.end());
  return parts;
}

std::string xml_element(const std::string& name, const std::string& text) {
  return fmt::format("<{0}>{1}</{0}>", name, text);
}

tools::bucket::Response s3_error(unsigned status, const std::string& code) {
  return {status, {}, xml_element("Error", xml_element("Code", code))};
}

std::string etag_of_bytes(std::string_view bytes) {
  return fmt::format("\"{:x}\"", checksum(bytes));
}

std::string bytes_of_response(const tools::bucket::Response& response) {
  std::string bytes =
      fmt::format("HTTP/1.1 {} X\r\nContent-Length: {}\r\n", response.status, response.body.size());
  for (const auto& [name, value] : response.headers)
    bytes += fmt::format("{}: {}\r\n", name, value);
  return bytes + "\r\n" + response.body;
}

}  // namespace

std::shared_ptr<BucketServer> BucketServer::add_to(World& world) {
  auto server = std::make_shared<BucketServer>(world);
  world.tools().add_server({"bucket", 9000}, {server, &server->streams_});
  return server;
}

BucketServer::BucketServer(World& world)
    : world_(world),
      rng_(world.rng().fork()),
      streams_(world.events(), rng_.fork(), *this),
      fault_rate_(rng_.pick(std::vector{0.002, 0.01, 0.04})),
      part_bytes_(rng_.between(200, 3000)),
      has_etags_by_content_(rng_.chance(0.5)),
      body_bytes_max_(rng_.between(200, 1500)) {
  if (rng_.chance(0.3)) conditions = Conditions::kWithoutQuotes;
  if (rng_.chance(0.2)) until_.limits_bodies = world.calm_at();
  streams_.set_conditions({.delay_max = rng_.between(1ms, 10ms)});
}

Tools::Command BucketServer::reaching(Tools::Command command, const std::string& user) const {
  return [command = std::move(command), user, part_bytes = part_bytes_](
             tools::Environment& environment, const client::Endpoints& endpoints) {
    environment.variables = {{"AWS_ENDPOINT_URL", "http://bucket:9000"},
                             {"AWS_ACCESS_KEY_ID", user},
                             {"AWS_SECRET_ACCESS_KEY", "secret"},
                             {"HOLDFAST_TEST_PARTS_MAX", std::to_string(2 + part_bytes % 20)},
                             {"HOLDFAST_TEST_PART_BYTES", std::to_string(part_bytes)}};
    return command(environment, endpoints);
  };
}

const std::string* BucketServer::find(const std::string& key) const {
  const auto found = objects_.find(key);
  return found == objects_.end() ? nullptr : &found->second.bytes;
}

bool BucketServer::has_any_below(const std::string& prefix) const {
  const auto next = objects_.lower_bound(prefix);
  return next != objects_.end() && next->first.starts_with(prefix);
}

std::map<std::string, std::string> BucketServer::contents() const {
  std::map<std::string, std::string> all;
  for (const auto& [key, object] : objects_) all[key] = object.bytes;
  return all;
}

void BucketServer::put(const std::string& key, std::string bytes) {
  std::string etag = etag_of_bytes(bytes);
  objects_[key] = {std::move(bytes), std::move(etag), {}};
}

bool BucketServer::stream_accepted(NodeId /*node*/, StreamId /*id*/) {
  return world_.now() >= until_.down;
}

void BucketServer::stream_received(NodeId /*node*/, StreamId id, std::string_view bytes) {
  if (auto request = take_request(arrived_[id] += bytes)) serve(id, std::move(*request));
}

void BucketServer::stream_closed(NodeId /*node*/, StreamId id) {
  arrived_.erase(id);
}

std::optional<BucketServer::Request> BucketServer::take_request(std::string& bytes) {
  const std::size_t head_end = bytes.find("\r\n\r\n");
  if (head_end == std::string::npos) return std::nullopt;
  const auto lines = split_at(bytes.substr(0, head_end), "\r\n");
  Request request;
  for (const std::string& line : lines | std::views::drop(1))
    request.headers[line.substr(0, line.find(':'))] = line.substr(line.find(':') + 2);
  const std::size_t size = std::stoull("0" + request.headers["content-length"]);
  if (bytes.size() < head_end + 4 + size) return std::nullopt;
  request.body = std::exchange(bytes, {}).substr(head_end + 4);
  const auto words = split_at(lines[0], " ");
  const auto target = split_at(words[1], "?");
  request.method = words[0];
  request.key = uri_decoded(target[0].substr(std::min(target[0].size(), sizeof("/saved"))));
  for (const std::string& pair : split_at(target.size() > 1 ? target[1] : "", "&"))
    request.query[pair.substr(0, pair.find('='))] = uri_decoded(pair.substr(pair.find('=') + 1));
  return request;
}

bool BucketServer::has_fault(double probability, const std::string& name) {
  if (!world_.has_faults() || !rng_.chance(probability)) return false;
  world_.counters().add("bucket: " + name);
  return true;
}

// Returns whether a lasting fault is in effect, after starting it with the given probability.
bool BucketServer::is_in_spell(Instant& until, double probability, const std::string& name) {
  if (world_.now() >= until && has_fault(probability, name))
    until = std::min(world_.now() + rng_.mostly_low(500ms, 8s), world_.calm_at());
  return world_.now() < until;
}

std::optional<BucketServer::Response> BucketServer::refusal_of(const Request& request,
                                                               double rate) {
  if (is_in_spell(until_.proxy_answers, rate / 5, "times in which a proxy answers")) {
    return rng_.pick(std::vector<Response>{{404, {}, "404 page not found\n"},
                                           {403, {}, "<html>Forbidden</html>"},
                                           {502, {}, "Bad Gateway"},
                                           {200, {}, "<html>Maintenance</html>"}});
  }
  if (request.method != "PUT") return std::nullopt;
  if (is_in_spell(until_.limits_bodies, rate / 5, "limits on bodies") &&
      request.body.size() > body_bytes_max_)
    return Response{413, {}, "<html>Request Entity Too Large</html>"};
  if (is_in_spell(until_.full, 0.02, "times without room"))
    return rng_.chance(0.5) ? s3_error(507, "XMinioStorageFull") : s3_error(403, "QuotaExceeded");
  if (request.headers.contains("if-match") && has_fault(rate / 4, "conditions that fail wrongly"))
    return s3_error(412, "PreconditionFailed");
  return std::nullopt;
}

// Answers a request, or injects a fault. Writes are rarer than GETs, so they get a higher fault
// rate.
void BucketServer::serve(StreamId id, Request request) {
  const double rate = request.method == "GET" ? fault_rate_ / 2 : 2 * fault_rate_;
  const bool completes = request.method == "POST" && request.query.contains("uploadId");
  const auto answer = [&](const Response& response) {
    streams_.send_to_client(id, bytes_of_response(response));
  };
  if (has_fault(rate / 5, "outages")) {
    until_.down = std::min(world_.now() + rng_.mostly_low(100ms, 8s), world_.calm_at());
    return streams_.node_died(NodeId(1), true);
  }
  if (const auto refusal = refusal_of(request, rate)) return answer(*refusal);
  if (has_fault(rate / 20, "requests without an answer")) return;
  if (has_fault(rate, "requests that are refused")) return answer(s3_error(503, "SlowDown"));
  if (request.headers.contains("if-match") && request.method == "PUT" &&
      has_fault(rate, "conflicts"))
    return answer(s3_error(409, "ConditionalRequestConflict"));
  if (completes && has_fault(0.3, "errors with status 200"))
    return answer(rng_.chance(0.5) ? s3_error(200, "InternalError") : Response{200, {}, " "});
  if (has_fault(rate, "requests that are executed late")) {
    world_.events().after(rng_.mostly_low(1ms, 3s), kLateRequest,
                          [this, late = std::move(request)]() mutable { execute(late); });
    return streams_.close_by_node(id);
  }
  const Response response = execute(request);
  if (has_fault(rate, "errors after the effect")) return answer(s3_error(500, "InternalError"));
  if (!has_fault(completes ? 0.3 : rate, "answers that are cut off")) return answer(response);
  const std::string bytes = bytes_of_response(response);
  streams_.send_to_client(id, bytes.substr(0, rng_.between(1, bytes.size() - 1)));
  streams_.close_by_node(id);
}

BucketServer::Response BucketServer::execute(Request& request) {
  if (request.query.contains("uploadId")) return go_on_with_upload(request);
  if (request.query.contains("list-type")) return list(request);
  if (request.method == "GET") return get(request);
  if (request.method == "PUT")
    return store(request, request.body, request.headers[kWriterMetadata]);
  if (request.method == "DELETE") {
    world_.counters().add("bucket: objects removed");
    objects_.erase(request.key);
    return {204};
  }
  const std::string id = fmt::format("{:x}/+", rng_.seed());
  uploads_[id].writer = request.headers[kWriterMetadata];
  return {200, {}, xml_element("InitiateMultipartUploadResult", xml_element("UploadId", id))};
}

BucketServer::Response BucketServer::get(Request& request) {
  const auto found = objects_.find(request.key);
  if (found == objects_.end()) return s3_error(404, "NoSuchKey");
  const Object& object = found->second;
  if (request.headers.contains("if-match") && request.headers["if-match"] != object.etag)
    return s3_error(412, "PreconditionFailed");
  const auto range = split_at(request.headers["range"].substr(sizeof("bytes")), "-");
  const std::size_t first = std::stoull(range[0]);
  if (first >= object.bytes.size()) return s3_error(416, "InvalidRange");
  const std::size_t last = std::min<std::size_t>(std::stoull(range[1]), object.bytes.size() - 1);
  return {206,
          {{"ETag", object.etag},
           {kWriterMetadata, object.writer},
           {"Content-Range", fmt::format("bytes {}-{}/{}", first, last, object.bytes.size())}},
          object.bytes.substr(first, last + 1 - first)};
}

// Returns one page of a listing. The page has a random size, and may be empty.
BucketServer::Response BucketServer::list(Request& request) {
  const std::string& prefix = request.query["prefix"];
  std::string token = request.query["continuation-token"];
  std::set<std::string> names;
  for (const std::string& key : objects_ | std::views::keys) {
    if (!key.starts_with(prefix)) continue;
    const std::size_t slash = key.find('/', prefix.size());
    std::string name = slash == std::string::npos ? key : key.substr(0, slash + 1);
    if ("=" + name > token && key > request.query["start-after"]) names.insert(std::move(name));
  }
  const std::size_t count = rng_.chance(0.5) ? rng_.below(4) : 1000;
  std::string page;
  for (const std::string& name : names | std::views::take(count)) {
    const std::string size = name.ends_with('/') ? "" : std::to_string(find(name)->size());
    page += name.ends_with('/')
                ? xml_element("CommonPrefixes", xml_element("Prefix", name))
                : xml_element("Contents", xml_element("Key", name) + xml_element("Size", size));
    token = "=" + name;
  }
  if (names.size() > count) {
    page += xml_element("IsTruncated", "true") +
            xml_element("NextContinuationToken", token.empty() ? "=" : token);
  }
  return {200, {}, xml_element("ListBucketResult", page)};
}

BucketServer::Response BucketServer::go_on_with_upload(Request& request) {
  const auto found = uploads_.find(request.query["uploadId"]);
  if (found == uploads_.end()) return s3_error(404, "NoSuchUpload");
  Upload& upload = found->second;
  if (request.method == "PUT") {
    upload.parts[request.query["partNumber"]] = request.body;
    return {200, {{"ETag", etag_of_bytes(request.body)}}};
  }
  Response response{204};
  if (request.method == "POST") {
    const std::size_t part_bytes = upload.parts["1"].size();
    std::string bytes;
    for (const auto& named : tools::bucket::Xml::parse(request.body).children) {
      const std::string& part = upload.parts[named.text_of("PartNumber")];
      if (etag_of_bytes(part) != named.text_of("ETag")) return s3_error(400, "InvalidPart");
      if (bytes.size() % part_bytes != 0 || part.size() > part_bytes)
        throw World::Violation("the parts of an upload have different sizes");
      bytes += part;
    }
    response = store(request, std::move(bytes), upload.writer);
    if (response.status != 200) return response;
    world_.counters().add("bucket: uploads in parts");
    const std::string etag = xml_element("ETag", response.headers["ETag"]);
    response = {200, {}, "  " + xml_element("CompleteMultipartUploadResult", etag)};
  }
  uploads_.erase(found);
  return response;
}

// Returns the error if the write's condition keeps it from being executed.
std::optional<BucketServer::Response> BucketServer::check_condition(Request& request) {
  const bool wants_version = request.headers.contains("if-match");
  if (!wants_version && !request.headers.contains("if-none-match")) return std::nullopt;
  if (conditions == Conditions::kIgnored) return std::nullopt;
  if (conditions == Conditions::kRejected)
    return rng_.chance(0.5) ? s3_error(501, "NotImplemented") : s3_error(400, "InvalidArgument");
  const auto old = objects_.find(request.key);
  if (old == objects_.end())
    return wants_version ? std::optional(s3_error(404, "NoSuchKey")) : std::nullopt;
  std::string etag = old->second.etag;
  if (conditions == Conditions::kWithoutQuotes) std::erase(etag, '"');
  if (wants_version && request.headers["if-match"] == etag) return std::nullopt;
  return s3_error(412, "PreconditionFailed");
}

BucketServer::Response BucketServer::store(Request& request, std::string bytes,
                                           std::string writer) {
  if (auto refusal = check_condition(request)) return std::move(*refusal);
  if (const std::string* old = find(request.key)) check_replacement(request.key, *old, bytes);
  const std::string scope = split_at(request.headers["authorization"], "Credential=").at(1);
  when_stored(request.key, scope.substr(0, scope.find('/')));
  const std::string etag =
      etag_of_bytes(has_etags_by_content_ ? bytes : std::to_string(rng_.seed()));
  objects_[request.key] = {std::move(bytes), etag, std::move(writer)};
  return {200, {{"ETag", etag}}};
}

}  // namespace holdfast::sim
