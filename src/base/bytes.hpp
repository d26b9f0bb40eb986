#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <utility>

namespace holdfast {

// Immutable bytes that the log, the peers and the state machine share without copying.
// An empty payload allocates nothing.
class Payload {
 public:
  Payload() = default;
  explicit Payload(std::string bytes) {
    if (bytes.empty()) return;
    const auto kept = std::make_shared<std::pair<std::string_view, std::string>>();
    kept->second = std::move(bytes);
    kept->first = kept->second;
    bytes_ = {kept, &kept->first};
  }

  // Returns some of the bytes, which keep all of them in memory. REQUIRES: `some` is within view().
  Payload part(std::string_view some) const {
    if (some.size() == size()) return *this;
    const auto kept = std::make_shared<std::pair<std::string_view, Payload>>(some, *this);
    Payload shorter;
    shorter.bytes_ = {kept, &kept->first};
    return shorter;
  }

  std::string_view view() const { return bytes_ ? *bytes_ : std::string_view(); }
  std::size_t size() const { return view().size(); }
  bool operator==(const Payload& other) const {
    return bytes_ == other.bytes_ || view() == other.view();
  }

 private:
  std::shared_ptr<const std::string_view> bytes_;  // also owns what it views
};

}  // namespace holdfast
