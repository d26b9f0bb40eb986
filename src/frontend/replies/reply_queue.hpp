#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "base/page_buffer.hpp"
#include "base/spliced_text.hpp"
#include "frontend/core/transaction.hpp"
#include "resp/reply_writer.hpp"

namespace holdfast::frontend {

// Keeps the replies of one connection in the order of its requests. A reply that comes early waits
// for the replies to earlier requests.
class ReplyQueue {
 public:
  // Whether a pending request is a read, or goes through the log.
  enum class Path : std::uint8_t { kRead, kLog };
  // How a reply is written. The client may change this between two requests.
  struct Form {
    resp::Protocol protocol = resp::Protocol::kResp2;
    bool silent = false;
  };

  // Requests whose reply is more than bytes for the client.
  struct LoginRead {  // tells that the node knows the newest users
    bool confirms = false;
  };
  struct IndexStep {};  // see IndexSteps
  struct WatchRead {
    std::vector<Transaction::WatchedKey> keys;
  };
  struct Subscribe {
    const LocalCommand* command = nullptr;
    Transaction::Words words;
  };
  struct Submitted {  // a local command such as ACL SETUSER, which has submitted an internal one
    Transaction::Words words;
  };
  struct Exec {  // has work left for the connection, if it is executed
    std::uint32_t database = 0;
    // SUBSCRIBE and its relatives, and the PINGs after them, by their positions in the transaction.
    std::map<std::size_t, Transaction::Queued> deferred = {};
    Form form = {};  // of the reply to EXEC
    // The local commands that follow a write, and must see its result; by their positions.
    std::map<std::size_t, Transaction::Queued> reports = {};
  };
  struct Purpose {
    std::variant<std::monostate, LoginRead, IndexStep, WatchRead, Subscribe, Submitted, Exec> kind;
    std::optional<kv::KeyNames> cached_keys;  // for the client's own cache; see CLIENT TRACKING
  };

  // Reserves the place of a pending reply, and returns the request's number. `request_bytes` is the
  // memory that the request takes elsewhere until it is answered.
  std::uint64_t expect(Path path, Form form, std::size_t request_bytes, const kv::Command& row);
  // Most requests have no Purpose, so purpose_of() makes it, and take_purpose() may return null.
  Purpose& purpose_of(std::uint64_t request) {
    auto& purpose = places_[request - first_].purpose;
    return *(purpose ? purpose : purpose = std::make_unique<Purpose>());
  }
  // Returns null unless the client keeps the reply in its own cache.
  const kv::KeyNames* cached_keys_of(std::uint64_t request) const {
    const auto& purpose = places_[request - first_].purpose;
    return purpose && purpose->cached_keys ? &*purpose->cached_keys : nullptr;
  }
  resp::Protocol protocol_of(std::uint64_t request) const {
    return places_[request - first_].form.protocol;
  }
  bool is_silent(std::uint64_t request) const { return places_[request - first_].form.silent; }
  std::unique_ptr<Purpose> take_purpose(std::uint64_t request) {
    return std::move(places_[request - first_].purpose);
  }
  // Appends a reply that is already known.
  void put(kv::Reply reply, Form form);
  // The number that the next request will get.
  std::uint64_t next_number() const { return first_ + places_.size(); }
  // The replies to all requests before this one have been written or discarded.
  std::uint64_t first_unwritten() const { return first_; }
  // Returns null if the last request is pending. REQUIRES: the queue is not empty.
  const kv::Reply* last_reply() const {
    const std::optional<kv::Reply>& reply = places_.back().reply;
    return reply ? &*reply : nullptr;
  }
  const kv::Command& row_of(std::uint64_t request) const { return *places_[request - first_].row; }
  Path path_of(std::uint64_t request) const { return places_[request - first_].path; }
  // Sets the reply to a pending request.
  // REQUIRES: expect() returned this number, and the request has no reply yet.
  void complete(std::uint64_t request, kv::Reply&& reply);
  void complete(std::uint64_t request, std::shared_ptr<PageBuffer> encoded);

  // Removes the last request, which gets no reply. REQUIRES: it is pending.
  void drop_last();

  // Adds a message that no request has asked for. It follows all replies that are complete by now:
  // appends it to `out` unless such a reply still waits here.
  //
  // A local reply or an error that is complete before an earlier request does not count. It has no
  // data, and the message must come before the reply to that earlier request.
  void put_message(std::string_view message, std::string& out);
  // Makes the reply of the last put() count all the same.
  void let_messages_follow_last() { last_complete_ = next_number() - 1; }
  bool holds_messages_back() const { return last_complete_ >= first_; }

  // Appends the replies that are due to `out`, until it has `out_bytes_max` bytes or more. An
  // encoded reply may be appended only in part.
  void write_to(SplicedText& out, std::size_t out_bytes_max);

  // Frees the replies that are due, instead of write_to().
  void discard_due();

  bool empty() const { return places_.empty(); }
  std::size_t size() const { return places_.size(); }
  std::size_t waiting(Path path) const { return waiting_[static_cast<std::size_t>(path)]; }
  std::size_t unanswered() const { return waiting_[0] + waiting_[1]; }
  std::set<std::uint64_t> unanswered_requests() const;
  // The memory of replies that are not written yet, in bytes.
  std::size_t reply_bytes() const { return reply_bytes_; }
  // The memory of pending requests and of replies, in bytes. Pending replies are estimated to be as
  // large as recent ones.
  std::size_t bytes() const;

 private:
  struct Place {
    std::optional<kv::Reply> reply;
    Path path = Path::kRead;
    Form form;
    std::size_t bytes = 0;  // of the request while it is pending, then of the reply
    const kv::Command* row = nullptr;
    std::unique_ptr<Purpose> purpose = {};
    std::shared_ptr<PageBuffer> encoded = {};  // instead of `reply`
    std::string messages = {};                 // see put_message()
  };

  std::deque<Place> places_;
  std::uint64_t first_ = 1;          // the number of places_.front()
  std::uint64_t last_complete_ = 0;  // the reply that the next message follows
  std::array<std::size_t, 2> waiting_{};
  std::size_t request_bytes_ = 0;
  std::size_t reply_bytes_ = 0;
  std::size_t recent_reply_bytes_ = 0;  // a maximum that decays with each reply
};

}  // namespace holdfast::frontend
