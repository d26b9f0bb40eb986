#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <variant>

#include "base/bytes.hpp"
#include "kv/core/batch.hpp"

namespace holdfast::replica {

// Holds a command in the encoding of kv::put_command(). A short command is stored inline, and a
// long one can share its bytes with a log entry.
class CommandBytes {
 public:
  CommandBytes() = default;
  explicit CommandBytes(std::string encoded) : bytes_(Own{std::move(encoded), 0}) {}

  // Encodes `words`, and reserves `room` bytes in front of the command for share_behind().
  void assign(kv::Args words, std::size_t room = 0);
  bool has_room() const {
    const auto* own = std::get_if<Own>(&bytes_);
    return own != nullptr && own->room > 0;
  }
  // Returns `head` followed by the command, without copying the command. The reserved bytes can be
  // used only once. REQUIRES: `head` fits into the bytes that assign() has reserved.
  Payload share_behind(std::string_view head);

  std::string_view view() const {
    if (const auto* few = std::get_if<Short>(&bytes_)) return {few->bytes.data(), few->size};
    const auto* own = std::get_if<Own>(&bytes_);
    return own != nullptr ? std::string_view(own->bytes).substr(own->room)
                          : std::get<Payload>(bytes_).view();
  }
  std::size_t size() const { return view().size(); }

 private:
  struct Short {
    std::array<char, 47> bytes;
    std::uint8_t size;
  };
  struct Own {
    std::string bytes;
    std::size_t room;
  };

  std::variant<Short, Own, Payload> bytes_;
};

}  // namespace holdfast::replica
