#pragma once

#include <optional>

#include "base/bytes.hpp"
#include "storage/snapshot/compression.hpp"

namespace holdfast::node {

// Compresses the encoded health::Facts for wire::Report, so that a report usually fits into one
// packet. If the network drops large packets, as with a wrong MTU, a larger report would stall the
// connection that also carries heartbeats and votes. No node could then lead.
//
// The format is the u32 size of the facts, and a zstd frame.
class CompressedFacts {
 public:
  // Returns the cached result if `facts` equal those of the last call.
  const Payload& compress(const Payload& facts);
  // Returns nullopt if the bytes are malformed.
  static std::optional<Payload> decompress(const Payload& compressed);

 private:
  storage::Compressor compressor_;
  Payload facts_;
  Payload compressed_;
};

}  // namespace holdfast::node
