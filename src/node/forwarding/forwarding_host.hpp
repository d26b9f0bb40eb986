#pragma once

#include "node/clients/clients.hpp"
#include "node/forwarding/hosted_requests.hpp"
#include "node/forwarding/hosted_waits.hpp"
#include "node/forwarding/shard_results.hpp"

namespace holdfast::node {

// Executes the requests that nodes of other shards forward to this node. Each of those nodes gets a
// stream of results. This class opens and closes the streams, and limits their unsent bytes.
class ForwardingHost final : public FarClients {
 public:
  ForwardingHost(Context& node, Channels& channels, Clients& clients, frontend::SharedState& shared,
                 ShardResults& results);

  bool has_client(std::uint64_t id) const override {
    return streams_.contains(Downstream::id_of(id));
  }
  void complete(replica::Completion&& completion) override;
  void wake(std::uint64_t id) override { waits_.wake(id); }
  void resume_writes(std::uint64_t id) override { requests_.resume(id); }
  void end_wait(std::uint64_t id) override { waits_.send_back(id); }
  void note(const replica::Notice& notice) override;
  void add_interest(kv::ApplyEvents::Interest& interest) const override;
  bool is_idle() const override;
  bool may_publish() override { return results_.may_publish(state().own, state().slots); }

  // Only a client's own node knows whether the client still wants a write. So after a delay, this
  // node refuses the forwarded writes, and those nodes send again what is still wanted.
  void begin_outage();
  void end_outage() { has_outage_ = false; }
  void note_silence(NodeId peer);  // the peer is heard again, and its messages may be old

  // Call begin_results() before the replica's results are delivered, and end_results() afterwards.
  void begin_results();
  void end_results(Instant now);
  void flush(Instant now);
  // Whether the replica must pause because too many results are waiting to be sent to other nodes.
  bool is_congested() const;
  Instant next_deadline() const { return waits_.next_deadline(); }

 private:
  const kv::ShardState& state() const { return node_.replica.machine().shards(); }
  template <class M>
  void on(auto handler);
  void attach(NodeId peer, const forwarded::Attach& attach);
  void receive(std::uint64_t stream, const forwarded::Request& request);
  void interrupt(Downstream& stream);
  void count(const replica::Completion& completion);
  void drop(std::uint64_t stream);
  void forget(NodeId peer);
  bool is_hopeless(Instant now, std::uint64_t id, const Downstream& stream) const;
  std::size_t unsent_bytes() const;

  Context& node_;
  Channels& channels_;
  Clients& clients_;
  ShardResults& results_;
  Downstreams streams_;
  std::map<NodeId, std::uint64_t> ids_;  // the id of each peer's stream
  std::uint64_t attached_ = 0;           // counts Attach messages, to give each stream a new id
  HostedListeners listeners_;
  HostedRequests requests_{node_, streams_, listeners_, clients_.settings(), clients_.services()};
  HostedWaits waits_{node_, streams_, listeners_, clients_.services()};
  frontend::ConnectionContext counted_{
      clients_.settings(), clients_.services(), {}};  // a stand-in connection for count()
  // A new slot map is announced to the peers twice (forwarded::NewSlots). `begun_` is the last map
  // that begin_results() has announced, and `passed_` the last that end_results() has announced.
  kv::SlotMap begun_, passed_;
  Instant progress_due_;
  bool has_outage_ = false;
  std::vector<std::string_view> words_;  // a scratch buffer
};

}  // namespace holdfast::node
