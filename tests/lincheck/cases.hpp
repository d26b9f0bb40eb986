#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "lincheck/check.hpp"
#include "lincheck/history.hpp"

namespace holdfast::lincheck {

// These functions add an outcome to an operation, so that tests can write histories as tables:
// `returned(get(1, "k", 10), 20, "v")`.
inline Operation returned(Operation operation, std::int64_t return_ns) {
  operation.return_ns = return_ns;
  return operation;
}
inline Operation returned(Operation operation, std::int64_t return_ns, const char* found) {
  operation.output = std::vector<OptionalValue>{found};
  return returned(std::move(operation), return_ns);
}
inline Operation returned(Operation operation, std::int64_t return_ns, std::nullopt_t) {
  operation.output = std::vector<OptionalValue>{std::nullopt};
  return returned(std::move(operation), return_ns);
}
inline Operation returned(Operation operation, std::int64_t return_ns, std::int64_t number) {
  operation.output = number;
  return returned(std::move(operation), return_ns);
}
inline Operation returned(Operation operation, std::int64_t return_ns,
                          std::vector<OptionalValue> found) {
  operation.output = std::move(found);
  return returned(std::move(operation), return_ns);
}

constexpr Verdict kGood = Verdict::kLinearizable;
constexpr Verdict kBad = Verdict::kNotLinearizable;

inline Verdict judge(const History& history) {
  return check(history).verdict;
}

}  // namespace holdfast::lincheck
