#pragma once

#include <expected>
#include <string>
#include <string_view>
#include <vector>

#include "base/codec.hpp"
#include "wire/frame.hpp"

// Releases up to 0.3.0 send six separate messages instead of wire::Report. These functions convert
// between the two forms, so that no other code needs to know the old messages. The old form is
// frozen: new fields of Report are not sent to those releases.

namespace holdfast::wire {

// Says which of the old messages a peer understands. Every peer understands kStateDigest and
// kDiskFull, so they need no flag.
struct OlderPeer {
  bool knows_clock = false;
  bool knows_serving_state = false;  // covers both ServingState and Waiters
};

// Splits a report into old messages, and omits those that the peer does not understand.
std::vector<OlderReport> split_for(OlderPeer peer, const Report& report);
// Builds an old peer's first report from the Hello that opens its connection. If the peer's release
// never sends a ServingState, the report says that its data is up to date.
Report report_in(const Hello& hello, OlderPeer peer);

// put_fields() and get_message() call these functions to encode and decode the old messages.
void put_older_report(const OlderReport& older, Writer& out, std::vector<Payload>& payloads);
std::expected<PeerMessage, FrameError> get_older_report(std::string_view bytes,
                                                        std::string payloads);

}  // namespace holdfast::wire
