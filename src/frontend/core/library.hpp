#pragma once

#include <algorithm>
#include <cstdint>
#include <string_view>

namespace holdfast::frontend {

// The client libraries that need special care, because they adapt to what a node says about itself:
// for example, whether it is part of a Redis Cluster.
enum class Library : std::uint8_t { kOther, kStackExchange, kRueidis, kGoRedis };

// Some versions of StackExchange.Redis send no CLIENT SETINFO, so the client name is checked too.
constexpr Library library_of(std::string_view lib_name, std::string_view client_name) {
  if (lib_name.starts_with("SE.Redis") || client_name.contains("(SE.Redis-v"))
    return Library::kStackExchange;
  if (lib_name.starts_with("go-redis")) return Library::kGoRedis;
  return lib_name.starts_with("rueidis") ? Library::kRueidis : Library::kOther;
}

// Each version of StackExchange.Redis ends its handshake with an ECHO of the 16 bytes of a GUID, of
// which at least one is not ASCII. This identifies the library whatever its client name is.
constexpr bool is_stack_exchange_echo(std::string_view message) {
  return message.size() == 16 &&
         std::ranges::any_of(message, [](char c) { return static_cast<unsigned char>(c) > 127; });
}

}  // namespace holdfast::frontend
