#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "base/time_shift.hpp"
#include "collection/stream_id.hpp"
#include "collection/tree.hpp"

namespace holdfast::collection {

// A consumer group of a stream: its consumers, and the entries that were delivered to them and not
// acknowledged yet. Every function takes O(log n), besides its output, but erase_consumer() takes
// longer if the entries of several consumers alternate.
class ConsumerGroup {
 public:
  // Names are valid until the group changes.
  struct Consumer {
    std::string_view name;
    std::uint64_t seen_ms = 0;    // last attempt to read or claim entries
    std::uint64_t active_ms = 0;  // last time that it got entries; zero: never

    void encode(Writer& out) const;
    static Consumer decode(Reader& in) { return {in.bytes(), in.u64(), in.u64()}; }
    Consumer shifted(TimeShift shift) const { return {name, shift(seen_ms), shift(active_ms)}; }
  };
  struct Pending {
    StreamId id;
    std::string_view consumer;
    std::uint64_t delivered_ms = 0;
    std::uint64_t deliveries = 0;

    void encode(Writer& out) const;
    static Pending decode(Reader& in) {
      return {StreamId::decode(in), in.bytes(), in.u64(), in.u64()};
    }
    Pending shifted(TimeShift shift) const {
      return {id, consumer, shift(delivered_ms), deliveries};
    }
  };

  StreamId last_delivered;
  std::optional<std::uint64_t> entries_read;  // nullopt: unknown, as Redis defines it

  std::uint64_t weight() const {
    return consumers_.weight() + 2 * pending_.weight();
  }                             // see Tree::weight()
  std::uint64_t bytes() const;  // of memory
  // The bytes of the head, and of the parts that the consumers and the pending entries have in a
  // piece of the stream.
  std::uint64_t piece_bytes() const;
  std::uint64_t digest() const;
  ConsumerGroup clone() const;
  void discard(Garbage& garbage);
  // The head has the two public members.
  void put_head(Writer& out) const;
  void set_head(Reader& in);
  const Node* consumers_root() const { return consumers_.root(); }  // see Tree::root()
  const Node* pending_root() const { return pending_.root(); }

  std::uint64_t consumers() const { return consumers_.count(); }
  std::optional<Consumer> find_consumer(std::string_view name) const;
  // Adds a consumer, or replaces its times. Returns true if it is new.
  bool set_consumer(const Consumer& consumer);
  // Also erases the entries that are pending for the consumer. Returns their number, or nullopt if
  // there is no such consumer.
  std::optional<std::uint64_t> erase_consumer(std::string_view name, Garbage& garbage);
  // Calls visit(consumer) for `count` consumers. They are sorted by the length of their names
  // first.
  template <class Visit>
  void visit_consumers(std::uint64_t index, std::uint64_t count, const Visit& visit) const {
    consumers_.visit(index, count, Direction::kForward,
                     [&](const Cell& cell) { return continues(visit, consumer_of(cell)); });
  }

  std::uint64_t pending() const { return pending_.count(); }
  std::optional<Pending> find_pending(StreamId id) const;
  // Adds a pending entry, or replaces it, maybe by one of another consumer.
  // REQUIRES: the consumer exists.
  void set_pending(const Pending& pending);
  bool erase_pending(StreamId id);  // returns false if the entry is not pending
  // The number of pending entries with lower ids. It is the index of the first one from `id` on.
  std::uint64_t pending_below(StreamId id) const { return find(id).index(); }
  // Calls visit(pending) for `count` entries by ascending id, beginning with `index`.
  // REQUIRES: index + count <= pending().
  template <class Visit>
  void visit_pending(std::uint64_t index, std::uint64_t count, const Visit& visit) const {
    pending_.visit(index, count, Direction::kForward,
                   [&](const Cell& cell) { return continues(visit, pending_of(cell)); });
  }

  // The same for the entries of one consumer. visit() gets the ids.
  std::uint64_t pending_of(std::string_view consumer) const;
  std::uint64_t pending_below(std::string_view consumer, StreamId id) const;
  template <class Visit>
  void visit_pending_of(std::string_view consumer, std::uint64_t index, std::uint64_t count,
                        const Visit& visit) const {
    owned_.visit(first_owned(consumer) + index, count, Direction::kForward,
                 [&](const Cell& cell) { return continues(visit, OwnerCell::read(cell).id); });
  }

 private:
  static Consumer consumer_of(const Cell& cell);
  static Pending pending_of(const Cell& cell);
  Cursor find(StreamId id) const;
  std::uint64_t first_owned(std::string_view consumer) const;
  void erase_from_pending(std::uint64_t first, std::uint64_t count, Garbage& garbage);

  // The length of the name, the name and the two times. Numbers have 8 bytes, the highest first.
  Tree<Order::kSorted> consumers_;
  Tree<Order::kPending> pending_;
  Tree<Order::kOwners> owned_;  // the pending entries by consumer
};

}  // namespace holdfast::collection
