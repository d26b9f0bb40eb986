#pragma once

#include <array>
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "kv/core/batch.hpp"
#include "resp/reply_writer.hpp"

namespace holdfast::frontend {

// A message that no request has asked for, such as {"message", channel, text}. It is a push in
// RESP3 and an array in RESP2, and is encoded once for all clients of a protocol.
class Push {
 public:
  using Bytes = std::shared_ptr<const std::string>;
  // Puts an encoded message into a buffer that all receivers share. Returns null if each receiver
  // should copy the message instead.
  using Share = std::function<Bytes(const std::string&)>;

  // REQUIRES: the parts outlive this object.
  explicit Push(kv::Args parts, Share share = nullptr) : parts_(parts), share_(std::move(share)) {}

  const std::string& encoded(resp::Protocol protocol) {
    std::string& bytes = encoded_[index_of(protocol)];
    if (!bytes.empty()) return bytes;
    constexpr std::size_t kFrameBytesMax = 96;
    bytes.reserve(kFrameBytesMax + (parts_.empty() ? 0 : parts_.back().size()));
    resp::ReplyWriter writer(bytes, protocol);
    writer.push(parts_.size());
    for (const std::string_view part : parts_) writer.bulk(part);
    return bytes;
  }
  const Bytes& shared(resp::Protocol protocol) {
    Bytes& bytes = shared_[index_of(protocol)];
    if (!bytes && share_) bytes = share_(encoded(protocol));
    return bytes;
  }

 private:
  static std::size_t index_of(resp::Protocol protocol) {
    return protocol == resp::Protocol::kResp3 ? 1 : 0;
  }

  kv::Args parts_;
  Share share_;
  std::array<std::string, 2> encoded_;
  std::array<Bytes, 2> shared_;
};

}  // namespace holdfast::frontend
