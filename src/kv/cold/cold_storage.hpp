#pragma once

#include <cstdint>
#include <expected>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "kv/store/cold_value.hpp"

namespace holdfast::kv {

// The folder in which a state keeps its cold values. One thread at a time may use it.
class ColdStorage {
 public:
  virtual ~ColdStorage() = default;

  // Returns the file that a snapshot names. If it is missing, all its reads fail.
  virtual ColdFileRef file(std::uint64_t id) = 0;
  // Writes the records, and returns their places when they are durable. The error is a text for the
  // operator.
  virtual std::expected<std::vector<ColdPlace>, std::string> append(
      std::span<const std::string_view> records) = 0;
};

}  // namespace holdfast::kv
