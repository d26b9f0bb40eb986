#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "lincheck/collections.hpp"

namespace holdfast::lincheck {

// A single copy of the store, in its simplest form. It behaves as a linearizable store must appear
// to its clients. Used to show the effect of an order; the checker's own models are faster.
class Store {
 public:
  // Applies the operation and returns the store's answer. The operation's own output is only used
  // for expiry: if the operation found the key missing, a value whose expiry time has passed
  // expires first. Returns `nullopt` and changes nothing if the store refuses the operation: an
  // incr of a value that is not a number, or one that would overflow.
  std::optional<Output> apply(const Operation& operation);
  // Describes the value of the key for people: `"v"`, or `["a", "b"]` for a collection.
  std::string describe(const std::string& key) const;

 private:
  OptionalValue find(const std::string& key) const;
  std::optional<Output> incr(const Operation& operation);
  void expire(const Operation& operation);

  std::map<std::string, std::string> values_;
  std::map<std::string, Elements> collections_;  // lists, sets and sorted sets; none is empty
  std::map<std::string, std::int64_t> expiries_;
};

// Does the store's answer agree with what the client received? An unknown output agrees with every
// answer.
bool agrees(const Operation& operation, const std::optional<Output>& answer);

}  // namespace holdfast::lincheck
