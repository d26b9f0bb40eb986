#pragma once

#include <concepts>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "base/checksum.hpp"
#include "base/codec.hpp"
#include "wire/messages.hpp"

// For each type of message, a function fields() lists the fields in their order on the wire. With a
// FieldWriter it writes them, and with a FieldReader it reads them.

namespace holdfast::wire {

template <class M, class T>
concept Is = std::same_as<std::remove_const_t<M>, T>;

// The structs that are nested in a wire::Report.
void fields(auto& io, Is<StateDigest> auto& m) {
  io.field(m.index);
  io.field(m.digest);
}
void fields(auto& io, Is<TermCount> auto& m) {
  io.field(m.term);
  io.field(m.count);
}
void fields(auto& io, Is<ServingState> auto& m) {
  io.field(m.applied);
  io.field(m.unapplied);
  io.field(m.is_current);
  io.field(m.has_listeners);
  io.field(m.hears_receiver);
}
void fields(auto& io, Is<Waiters> auto& m) {
  io.field(m.is_complete);
  io.field(m.places);
}
void fields(auto& io, Is<Count> auto& m) {
  io.field(m.directory);
  io.field(m.count);
}
template <class M>
concept ReportPart =
    Is<M, Count> || Is<M, StateDigest> || Is<M, TermCount> || Is<M, ServingState> || Is<M, Waiters>;

class FieldWriter {
 public:
  FieldWriter(Writer& out, std::vector<Payload>& payloads) : out_(out), payloads_(payloads) {}

  template <class Tag>
  void field(const Strong<Tag>& id) {
    out_.put(id);
  }
  void field(const std::uint64_t& n) { out_.put(n); }
  void field(const Duration& time) { out_.put(static_cast<std::uint64_t>(time.count())); }
  void field(const bool& flag) { out_.put(static_cast<std::uint8_t>(flag)); }
  void field(const raft::TermRun& run) {
    field(run.term);
    field(run.first);
  }
  void field(const Payload& payload) {
    out_.put(static_cast<std::uint32_t>(payload.size()));
    out_.put(checksum(payload.view()));
    payloads_.push_back(payload);
  }
  void field(const raft::Entry& entry) {
    field(entry.term);
    out_.put(static_cast<std::uint8_t>(entry.kind));
    field(entry.payload);
  }
  template <class T>
  void field(const std::vector<T>& items) {
    out_.put(static_cast<std::uint32_t>(items.size()));
    for (const T& item : items) field(item);
  }
  void field(const ReportPart auto& part) { fields(*this, part); }
  template <class T>
  void field(const std::optional<T>& value) {
    field(value.value_or(T()));
  }
  // Writes an optional field, unless the value is empty. Before the value come `tag` and two
  // lengths: how many bytes the value adds to payloads_, and how many to out_. With these lengths,
  // a reader can skip a field whose tag it does not know.
  template <class T>
  void tagged(std::uint16_t tag, const T& value) {
    if (value == T()) return;
    out_.put(tag);
    const std::size_t lengths_at = out_.size();
    const std::size_t first_payload = payloads_.size();
    out_.put(std::uint64_t{0});
    field(value);
    std::size_t payload_bytes = 0;
    for (std::size_t i = first_payload; i < payloads_.size(); ++i)
      payload_bytes += payloads_[i].size();
    out_.patch(lengths_at, static_cast<std::uint32_t>(payload_bytes));
    out_.patch(lengths_at + 4, static_cast<std::uint32_t>(out_.size() - lengths_at - 8));
  }

 private:
  Writer& out_;
  std::vector<Payload>& payloads_;
};

class FieldReader {
 public:
  FieldReader(Reader& in, std::string payloads)
      : in_(in), all_(std::move(payloads)), payloads_(all_.view()) {}

  template <class Tag>
  void field(Strong<Tag>& id) {
    id = in_.id<Strong<Tag>>();
  }
  void field(std::uint64_t& n) { n = in_.u64(); }
  void field(Duration& time) {
    const std::uint64_t count = in_.u64();
    if (count > INT64_MAX) return in_.fail();
    time = Duration(static_cast<Duration::rep>(count));
  }
  void field(bool& flag) {
    const std::uint8_t value = in_.u8();
    if (value > 1) in_.fail();
    flag = value == 1;
  }
  void field(raft::TermRun& run) {
    field(run.term);
    field(run.first);
  }
  void field(Payload& payload) {
    const std::uint32_t size = in_.u32();
    const std::uint64_t sum = in_.u64();
    if (!in_.ok() || size > payloads_.size()) return in_.fail();
    const auto bytes = payloads_.substr(0, size);
    payloads_.remove_prefix(size);
    if (checksum(bytes) != sum) {
      damaged_ = true;
      return;
    }
    // Sharing the frame's buffer avoids a copy, but keeps the whole buffer in memory. So a payload
    // that is smaller than 1/64 of the buffer is copied.
    constexpr std::size_t kSharedPartsMax = 64;
    payload =
        size * kSharedPartsMax >= all_.size() ? all_.part(bytes) : Payload(std::string(bytes));
  }
  void field(raft::Entry& entry) {
    field(entry.term);
    const auto kind = raft::entry_kind(in_.u8());
    if (!kind) return in_.fail();
    entry.kind = *kind;
    field(entry.payload);
  }
  template <class T>
  void field(std::vector<T>& items) {
    const std::uint32_t count = in_.u32();
    // `count` is untrusted, so no memory is reserved for it. Every item consumes bytes, so the loop
    // stops at the end of the input at the latest.
    for (std::uint32_t i = 0; i < count && in_.ok() && !damaged_; ++i) field(items.emplace_back());
  }
  void field(ReportPart auto& part) { fields(*this, part); }
  template <class T>
  void field(std::optional<T>& value) {
    field(value.emplace());
  }
  // Reads one field that FieldWriter::tagged() has written, by calling read(tag, reader). Bytes
  // that the callback leaves unread are skipped, so the callback can simply ignore an unknown tag.
  void tagged(const auto& read) {
    const std::uint16_t tag = in_.u16();
    const std::uint32_t payload_bytes = in_.u32();
    Reader bytes(in_.bytes());
    if (!in_.ok() || payload_bytes > payloads_.size()) return in_.fail();
    FieldReader value(bytes, std::string(payloads_.substr(0, payload_bytes)));
    payloads_.remove_prefix(payload_bytes);
    read(tag, value);
    damaged_ |= value.damaged_;
    if (!bytes.ok()) in_.fail();
  }

  bool damaged() const { return damaged_; }
  bool at_end() const { return in_.at_end(); }
  bool finished() const { return in_.finished() && payloads_.empty(); }

 private:
  Reader& in_;
  Payload all_;
  std::string_view payloads_;  // the part of all_ that was not read yet
  bool damaged_ = false;
};

}  // namespace holdfast::wire
