#include "frontend/shared/login_delays.hpp"

#include <arpa/inet.h>

#include <algorithm>
#include <array>

#include "base/address.hpp"

namespace holdfast::frontend {

namespace {

constexpr std::size_t kHostsMax = 1024;
constexpr Duration kForgetInterval = std::chrono::seconds(1);
constexpr int kWrongPasswordsMax = 20;
constexpr int kDelayShare = 10;  // a login waits for a tenth of the time until all are forgotten

// Somebody with an IPv6 address usually has the whole network with the same first 64 bits.
std::string host_of(std::string_view address) {
  const std::string host = Address::parse(address).value_or(Address{}).host;
  std::array<char, sizeof(in6_addr)> ip;
  const bool is_ipv6 = ::inet_pton(AF_INET6, host.c_str(), ip.data()) == 1;
  const bool is_ipv4 = !is_ipv6 || host.find('.') != std::string::npos;
  return is_ipv4 ? host : std::string(ip.data(), ip.size() / 2);
}

}  // namespace

void LoginDelays::add_wrong_password(Instant now, std::string_view address) {
  std::string host = host_of(address);
  if (hosts_.size() >= kHostsMax && !hosts_.contains(host)) {
    const auto oldest = std::ranges::min_element(
        hosts_, {}, [](const auto& known) { return known.second.forgotten_at; });
    hosts_.erase(oldest);
  }
  Instant& forgotten_at = hosts_[std::move(host)].forgotten_at;
  forgotten_at = std::min(std::max(forgotten_at, now) + kForgetInterval,
                          now + kWrongPasswordsMax * kForgetInterval);
}

Duration LoginDelays::delay(Instant now, std::string_view address) {
  constexpr Duration kApart = std::chrono::milliseconds(10);
  constexpr Duration kWaitMax = std::chrono::seconds(30);
  const auto found = hosts_.find(host_of(address));
  if (found == hosts_.end() || found->second.forgotten_at <= now) return Duration();
  auto& [forgotten_at, login_at] = found->second;
  login_at =
      std::clamp(login_at + kApart, now + (forgotten_at - now) / kDelayShare, now + kWaitMax);
  return login_at - now;
}

std::vector<std::uint64_t> LoginDelays::take_ready(Instant now) {
  std::vector<std::uint64_t> ready;
  while (next_deadline() <= now) {
    ready.push_back(waiting_.begin()->second);
    waiting_.erase(waiting_.begin());
  }
  return ready;
}

}  // namespace holdfast::frontend
