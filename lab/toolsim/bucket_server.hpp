#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "sim/world.hpp"
#include "tools/bucket/http.hpp"

namespace holdfast::sim {

// Simulates one S3 bucket, with the part of the API that the tools use. During the fault phase, the
// server has outages and is full at times, and its proxy answers in its place or refuses large
// bodies. It may also refuse a request, execute it late, or lose all or part of a reply.
//
// Like Cloudflare R2, it demands parts of one size, and quotes in the If-Match of a read.
class BucketServer final : private Streams::NodeSide {
 public:
  static constexpr const char* kUrl = "s3://saved";

  // How the server treats the conditions of writes.
  enum class Conditions : std::uint8_t {
    kWithQuotes,
    kWithoutQuotes,  // as Ceph
    kIgnored,        // as Google's server
    kRejected,       // as Backblaze B2
  };

  // Creates a server that the tools of this world can reach.
  static std::shared_ptr<BucketServer> add_to(World& world);
  explicit BucketServer(World& world);

  // Wraps `command` so that its environment variables point to this server, with the key id `user`.
  Tools::Command reaching(Tools::Command command, const std::string& user = "id") const;
  // Returns null if the object does not exist.
  const std::string* find(const std::string& key) const;
  bool has_any_below(const std::string& prefix) const;
  // An operator's access, which meets no fault and runs no callback.
  std::map<std::string, std::string> contents() const;
  void put(const std::string& key, std::string bytes);
  void erase(const std::string& key) { objects_.erase(key); }

  Conditions conditions = Conditions::kWithQuotes;
  // This callback runs after each successful write of an object.
  std::function<void(const std::string& key, const std::string& user)> when_stored =
      [](const auto&, const auto&) {};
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
  // The ends of the faults that last for a while.
  struct Spells {
    Instant down;
    Instant proxy_answers;
    Instant limits_bodies;
    Instant full;
  };

  bool stream_accepted(NodeId node, StreamId id) override;
  void stream_received(NodeId node, StreamId id, std::string_view bytes) override;
  void stream_closed(NodeId node, StreamId id) override;

  static std::optional<Request> take_request(std::string& bytes);
  bool has_fault(double probability, const std::string& name);
  bool is_in_spell(Instant& until, double probability, const std::string& name);
  std::optional<Response> refusal_of(const Request& request, double rate);
  std::optional<Response> check_condition(Request& request);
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
  Spells until_;
  std::uint64_t body_bytes_max_;
  std::map<StreamId, std::string> arrived_;
  std::map<std::string, Object> objects_;
  std::map<std::string, Upload> uploads_;
};

}  // namespace holdfast::sim
