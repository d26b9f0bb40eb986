#pragma once

#include <cstddef>
#include <string>

#include "base/spliced_text.hpp"
#include "kv/core/reply.hpp"
#include "replica/core/types.hpp"
#include "resp/reply_writer.hpp"

namespace holdfast::frontend {

// Appends the reply to `out`, in the protocol version that the client chose.
void write_reply(const kv::Reply& reply, resp::Protocol protocol, std::string& out);
// The same, but a reply that is one large value is not copied.
void splice_reply(const kv::Reply& reply, resp::Protocol protocol, SplicedText& out);
// Returns a function that makes the same bytes for a long read.
replica::ReplyEncoder encoder_for(resp::Protocol protocol);

// Replaces each kv::Reply::Shapes, also in the reply to a transaction, by its shape for RESP2.
void choose_resp2_shapes(kv::Reply& reply);

// Returns roughly how much memory the reply takes, in bytes.
std::size_t reply_bytes(const kv::Reply& reply);

}  // namespace holdfast::frontend
