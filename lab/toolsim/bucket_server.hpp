#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>

#include "sim/world.hpp"
#include "tools/bucket/http.hpp"

namespace holdfast::sim {

// Simulates one S3 bucket, with the part of the API that the tools use. During the fault phase, the
// server has outages. It may also refuse a request, execute it late, or lose all or part of a
// reply.
class BucketServer final : private Streams::NodeSide {
 public:
  static constexpr const char* kUrl = "s3://saved";

  // Creates a server that the tools of this world can reach.
  static std::shared_ptr<BucketServer> add_to(World& world);
  explicit BucketServer(World& world);

  // Wraps `command` so that its environment variables point to this server.
  Tools::Command reaching(Tools::Command command) const;
  // Returns null if the object does not exist.
  const std::string* find(const std::string& key) const;

  // This callback runs before an object is overwritten, and may throw World::Violation.
  std::function<void(const std::string& key, const std::string& old, const std::string& next)>
      check_replacement = [](const auto&, const auto&, const auto&) {};

 private:
  using Response = tools::bucket::Response;
  struct Request {
    std::string method;
    std::string key;
    std::map<std::string, std::string> query;
    tools::bucket::Headers headers;
    std::string body;
  };
  struct Object {
    std::string bytes;
    std::string etag;
    std::string writer;  // the header x-amz-meta-holdfast-write
  };
  struct Upload {
    std::string writer;
    std::map<std::string, std::string> parts;  // by number
  };

  bool stream_accepted(NodeId node, StreamId id) override;
  void stream_received(NodeId node, StreamId id, std::string_view bytes) override;
  void stream_closed(NodeId node, StreamId id) override;

  static std::optional<Request> take_request(std::string& bytes);
  bool has_fault(double probability, const std::string& name);
  void serve(StreamId id, Request request);
  Response execute(Request& request);
  Response get(Request& request);
  Response list(Request& request);
  Response go_on_with_upload(Request& request);
  Response store(Request& request, std::string bytes, std::string writer);

  World& world_;
  Rng rng_;
  Streams streams_;
  double fault_rate_;
  std::uint64_t part_bytes_;
  // Whether an ETag is a hash of the object's contents. False simulates S3 with KMS encryption.
  bool has_etags_by_content_;
  Instant down_until_;
  std::map<StreamId, std::string> arrived_;
  std::map<std::string, Object> objects_;
  std::map<std::string, Upload> uploads_;
};

}  // namespace holdfast::sim
