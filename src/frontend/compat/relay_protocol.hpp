#pragma once

#include <optional>
#include <string>

#include "replica/types.hpp"

// The bytes in a tunnel. They are RESP3, so that a guest is read, limited and written to like any
// client. A request is an array with one string. A reply is a string, too, unless it is the OK or
// the error of a local command. Messages and invalidations are ordinary pushes.
namespace holdfast::frontend {

struct RelayedRequest {
  std::string_view command;  // kv::LoggedWords, or those of a local command, by kv::put_command()
  Duration max_stale = {};
  Duration waited = {};  // counts for the timeout of a command such as BLPOP
  // Unless it is zero, the shard must have exactly these slots; see kv::SlotMap::digest_of().
  std::uint64_t slots = 0;
  bool is_no_touch = false;
  bool is_cached = false;  // the client keeps what it reads; see CLIENT TRACKING

  std::string encoded() const;
  static std::optional<RelayedRequest> decode(std::string_view bytes);
};

struct RelayedReply {
  kv::Reply reply;
  // The shard has not executed the request, because it does not have the slot.
  bool is_refusal = false;
  std::string command = {};  // to be sent instead, if the request has waited

  std::string encoded() const;
  static std::optional<RelayedReply> decode(std::string_view bytes);
  static void encode_long(const kv::Reply& reply, PageBuffer& out);  // a replica::ReplyEncoder
};

}  // namespace holdfast::frontend
