#pragma once

#include <cstdint>

namespace holdfast::node {

// Each struct that travels through Channels has one of these as its kType. A number must never get
// another meaning.
enum class MessageType : std::uint8_t {
  kQuestion = 1,
  kAnswer = 2,
  kShardReport = 3,

  // The structs for the following types are in node/forwarding/messages.hpp.
  kAttach = 16,
  kDetach = 17,
  kDropped = 18,
  kForwardedRequest = 19,
  kCancelRequest = 20,
  kSubscriptionChange = 21,
  kPrefixes = 22,
  kSync = 23,
  kResults = 24,
  kResultsTaken = 25,
  kInterrupted = 26,

  // The structs for the following types are in node/pops/messages.hpp.
  kPopNote = 32,
  kPopInquiry = 33,
  kPopInquiryAnswer = 34,
  kPopReminder = 35,
};

}  // namespace holdfast::node
