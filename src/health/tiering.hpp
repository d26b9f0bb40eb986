#pragma once

#include <deque>
#include <string>
#include <vector>

#include "base/time.hpp"
#include "health/checks.hpp"

namespace holdfast::health {

// These counters begin at the node's start.
struct ColdReadCounts {
  std::uint64_t lookups = 0;  // values that commands have needed, hot or cold
  std::uint64_t reads = 0;    // cold values read from the disk
  Duration read_time = {};    // the sum over all reads
};

// Turns the counters of cold reads into the rates that the doctor and the status page show.
class ColdReadMeter {
 public:
  // REQUIRES: `now` never decreases.
  void add(Instant now, const ColdReadCounts& counts);
  ColdReadFacts facts() const;

 private:
  struct Reading {
    Instant at;
    ColdReadCounts counts;
  };

  // Returns the rates of the minute that ends with readings_[last].
  ColdReadFacts minute_up_to(std::size_t last) const;

  std::deque<Reading> readings_;  // the oldest first
};

// Reports the problems that only a cluster with data tiering can have.
void check_tiering(const View& view, std::vector<Problem>& found);
// Returns a sentence, after a space, that says how much memory data tiering would free. Returns ""
// if that is little.
std::string tiering_advice(const Facts& facts);

}  // namespace holdfast::health
