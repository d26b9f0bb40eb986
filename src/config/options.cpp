#include "config/options.hpp"

#include <algorithm>

#include "base/check.hpp"
#include "config/setting.hpp"

namespace holdfast::config {

Options::Options() {
  for (const Setting& setting : settings()) {
    const bool has_default = setting.field != nullptr && !setting.initial.empty();
    if (!has_default && setting.owner != Owner::kNobody) continue;
    CHECK_MSG(setting.parse(setting.initial, *this).has_value(), "a default is not valid");
  }
}

PeerProof peer_proof(const Options& options) {
  if (!options.cluster_secret.empty()) return PeerProof::kSecret;
  if (!options.tls.authorities.empty()) return PeerProof::kCertificate;
  return options.password.empty() ? PeerProof::kNone : PeerProof::kSecret;
}

Duration down_after(const Options& options) {
  return std::max<Duration>(std::chrono::seconds(2), 2 * options.replica.raft.election_timeout_max);
}

}  // namespace holdfast::config
