#pragma once

#include <array>
#include <string>

#include "kv/core/batch.hpp"
#include "resp/reply_writer.hpp"

namespace holdfast::frontend {

// A message that no request has asked for, such as {"message", channel, text}. It is a push in
// RESP3 and an array in RESP2, and is encoded once for all clients of a protocol.
class Push {
 public:
  explicit Push(kv::Args parts) : parts_(parts) {}  // the parts must outlive this object

  const std::string& encoded(resp::Protocol protocol) {
    std::string& bytes = encoded_[protocol == resp::Protocol::kResp3 ? 1 : 0];
    if (!bytes.empty()) return bytes;
    resp::ReplyWriter writer(bytes, protocol);
    writer.push(parts_.size());
    for (const std::string_view part : parts_) writer.bulk(part);
    return bytes;
  }

 private:
  kv::Args parts_;
  std::array<std::string, 2> encoded_;
};

}  // namespace holdfast::frontend
