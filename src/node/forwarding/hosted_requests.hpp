#pragma once

#include <list>

#include "frontend/core/log_work.hpp"
#include "frontend/core/node_services.hpp"
#include "frontend/core/settings.hpp"
#include "node/forwarding/hosted_listeners.hpp"

namespace holdfast::node {

forwarded::Answer answer_of(replica::Completion&& completion);

// Submits requests forwarded from other shards to this node's replica, in order. It also limits the
// slow requests that one client has in the log (see frontend::LogWork), and holds writes while the
// search indexes or the cold files are behind (see frontend::IndexPace and ColdPace). The client's
// node can do neither, because the cost depends on the data.
//
// A pipeline that reads many large values could exhaust the memory of the client's node, which
// needs a copy of each value. So once the replies have kSharedPortionBytes of large values, further
// reads of large values are refused. The client's node retries those reads when the client has
// consumed the earlier replies.
class HostedRequests {
 public:
  HostedRequests(const Context& node, Downstreams& streams, HostedListeners& listeners,
                 const frontend::Settings& settings, frontend::NodeServices& services)
      : node_(node),
        streams_(streams),
        listeners_(listeners),
        settings_(settings),
        services_(services) {}

  // REQUIRES: `call` is the parsed how.command, and kv::is_executable(call).
  void receive(replica::RequestKey key, const frontend::FarRequest& how, const kv::Call& call);
  void complete(replica::Completion&& completion);
  // Submits as many of the client's held requests as may go on now.
  void resume(std::uint64_t id);
  void resume_all();
  // Answers all held requests with this refusal.
  void refuse_held(const kv::Reply& refusal);
  bool has_requests(std::uint64_t stream) const { return !clients_of(stream, clients_).empty(); }
  // Forgets the stream's clients, and returns those that had pending requests.
  std::vector<std::uint64_t> detach(std::uint64_t stream);

 private:
  struct Held {
    std::uint64_t id = 0;
    frontend::FarRequest how;
    std::string command;  // the encoded command, including its kv::Routing
  };
  struct Client {
    std::size_t under_way = 0;
    frontend::LogWork log_work;
    bool has_long_read = false;    // a slow read is in flight, and bypasses the log
    bool only_reads = true;        // all requests so far are reads that bypass the log
    std::size_t shared_bytes = 0;  // the total size of the large values in the replies
    std::list<Held> held;
    // The requests that have `slots` or `is_cached` set, by id. complete() needs these fields.
    std::map<std::uint64_t, frontend::FarRequest> special;
  };

  bool try_charge(std::uint64_t id, const kv::Call& call);
  bool try_submit(Client& client, replica::RequestKey key, const frontend::FarRequest& how,
                  kv::Call call);

  const Context& node_;
  Downstreams& streams_;
  HostedListeners& listeners_;
  const frontend::Settings& settings_;
  frontend::NodeServices& services_;
  std::map<std::uint64_t, Client> clients_;  // only clients with pending requests
};

}  // namespace holdfast::node
