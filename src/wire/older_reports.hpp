#pragma once

#include <expected>
#include <string>
#include <string_view>
#include <vector>

#include "base/codec.hpp"
#include "wire/frame.hpp"

// Releases up to 0.3.0 have six messages in the place of wire::Report. These functions translate
// between the two forms, so that no other code needs to know those messages. Nothing is added here:
// a new field of a report does not reach such a release.

namespace holdfast::wire {

// What a peer understands, besides digests and full disks.
struct OlderPeer {
  bool knows_clock = false;
  bool knows_serving_state = false;  // and waiters
};

// The messages that tell as much of the report as the peer understands.
std::vector<OlderReport> split_for(OlderPeer peer, const Report& report);
// The first report of a connection. A peer that never tells its serving state counts as current.
Report report_in(const Hello& hello, OlderPeer peer);

// These two are a part of put_fields() and get_message().
void put_older_report(const OlderReport& older, Writer& out, std::vector<Payload>& payloads);
std::expected<PeerMessage, FrameError> get_older_report(std::string_view bytes,
                                                        std::string payloads);

}  // namespace holdfast::wire
