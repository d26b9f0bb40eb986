#pragma once

#include <optional>
#include <stop_token>
#include <utility>

#include "kv/request/detached_read.hpp"
#include "replica/core/types.hpp"

namespace holdfast::replica {

// A read that takes too long for a turn. It is executed on another thread, which also encodes and
// frees the reply, because that takes as long again.
struct LongRead {
  kv::DetachedRead read;
  ReplyEncoder encode;        // may be null for a search
  Completion completion;      // without the reply
  std::stop_token abandoned;  // the client is gone
  // A search is not begun after its deadline. Other reads have none.
  std::optional<Instant> deadline = {};

  std::size_t lane() const { return kv::lane_of(read.work); }
};

// Only the client's connection knows which of the shapes it wants, so both are encoded.
inline void encode_each(kv::Reply::Shapes& shapes, ReplyEncoder encode) {
  for (kv::Reply& shape : shapes.items) {
    PageBuffer pages;
    encode(shape, pages);
    kv::Reply::Encoded encoded;
    pages.take(pages.size(), encoded.bytes);
    shape = {std::move(encoded)};
  }
}

// Returns the argument for Replica::job_done(). May be called on any thread.
inline Completion execute(LongRead job) {
  if (job.abandoned.stop_requested()) return std::move(job.completion);
  // This is allocated first. Behind the reply's items, it would keep the heap from shrinking.
  auto encoded = std::make_shared<PageBuffer>();
  kv::Reply reply = job.read.execute();
  if (reply.is_null()) job.completion.unfinished = std::move(job.read.longer);
  if (reply.is_error() || reply.is_null() || job.encode == nullptr) {
    job.completion.reply = std::move(reply);
  } else if (auto* shapes = std::get_if<kv::Reply::Shapes>(&reply.value)) {
    encode_each(*shapes, job.encode);
    job.completion.reply = std::move(reply);
  } else if (!job.abandoned.stop_requested()) {
    job.completion.reply = kv::Reply::ok();
    job.encode(reply, *encoded);
    job.completion.encoded = std::move(encoded);
  }
  return std::move(job.completion);
}

}  // namespace holdfast::replica
