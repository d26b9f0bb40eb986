#include "replica/snapshots/snapshot_receiver.hpp"

namespace holdfast::replica {

void SnapshotReceiver::on(NodeId from, const wire::SnapshotChunk& chunk) {
  const storage::SnapshotId id{chunk.last, chunk.number, chunk.total};
  const bool is_offer = chunk.bytes.size() == 0;
  if (!incoming_ || incoming_->id != id) {
    incoming_ = Incoming{.id = id, .from = from};
    output_.snapshot_jobs.emplace_back(job::BeginReceive{id});
    return;
  }
  incoming_->from = from;
  if (!incoming_->is_open || incoming_->is_complete) return;
  if (is_offer) {
    // The leader offers the file again because chunks were lost. The empty job::ReceiveChunk makes
    // the worker report how much is on disk, and the leader continues from there.
    incoming_->next = incoming_->on_disk;
    output_.snapshot_jobs.emplace_back(job::ReceiveChunk{incoming_->on_disk, Payload()});
  } else if (chunk.offset == incoming_->next) {
    incoming_->next += chunk.bytes.size();
    output_.snapshot_jobs.emplace_back(job::ReceiveChunk{chunk.offset, chunk.bytes});
  }
}

void SnapshotReceiver::on(const result::ReceiveProgress& received) {
  if (!incoming_ || incoming_->id != received.id || incoming_->is_complete) return;
  if (!incoming_->is_open) incoming_->next = received.bytes;
  incoming_->is_open = true;
  incoming_->on_disk = received.bytes;
  if (incoming_->on_disk >= incoming_->id.bytes) {
    incoming_->is_complete = true;
    output_.snapshot_jobs.emplace_back(job::CheckReceived{});
  }
  acknowledge(incoming_->on_disk);
}

void SnapshotReceiver::on(const result::ReceiveFailed& failed) {
  if (incoming_ && incoming_->id == failed.id) {
    acknowledge(wire::SnapshotAck::kRejected);
    incoming_.reset();
  }
  std::string trouble = "a snapshot could not be received: " + failed.reason;
  output_.trace.push_back(trouble);
  if (trouble_ == trouble) return;
  trouble_ = std::move(trouble);
  output_.warnings.push_back(trouble_);
}

void SnapshotReceiver::end() {
  incoming_.reset();
  trouble_.clear();
}

void SnapshotReceiver::acknowledge(std::uint64_t received) {
  output_.messages.push_back({incoming_->from, wire::SnapshotAck{.term = core_.term(),
                                                                 .number = incoming_->id.number,
                                                                 .received = received}});
}

}  // namespace holdfast::replica
