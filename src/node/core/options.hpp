#pragma once

#include <optional>
#include <string>

#include "config/node_names.hpp"
#include "config/options.hpp"

namespace holdfast::node {

using config::certificate_name;
using config::certified_node;
using config::down_after;
using config::kNodeIdMax;
using config::Options;
using config::peer_proof;
using config::PeerProof;

// The secret of PeerProof::kSecret: --cluster-secret-file, or else the password. The password only
// keeps out other programs of this machine; see admits_only_loopback().
const std::string& peer_secret(const Options& options);

// Whether connections between nodes, in both directions, are allowed only on loopback. That holds
// without a cluster secret or certificates, because every client knows the password. A node without
// even a password may be told to trust its network, with --protected-mode no.
bool admits_only_loopback(const Options& options);
// The reason for refusing such a connection.
inline constexpr const char* kNotOnLoopback =
    "it is not on loopback, and this node has neither --cluster-secret-file nor certificates";
// Tells the operator of such a node what to set.
inline constexpr const char* kHowToAdmitNodes =
    "Give all nodes the same cluster-secret-file, and restart them. If running nodes of 0.7.0 or "
    "earlier have only a password, that password must be the first secret";
// Whether an address leads to this machine without leaving loopback, as far as its text tells.
inline bool stays_on_loopback(const Address& address) {
  return address.is_loopback() || address.is_wildcard();
}
// Whether --cluster or --join names another node that seems not to be on loopback.
bool names_remote_nodes(const Options& options);

// Returns nothing if the options fit together, otherwise one line that says what is wrong and how
// to correct it. REQUIRES: each value is in the range of its row.
std::optional<std::string> check(const Options& options);

// The address that clients are given for this node. `bound` is the one that it listens on.
Address advertised_address(const Options& options, const Address& bound);
// The address that clients are given for a further port, which listens on `bound`. `given` is the
// one from the settings, and `main` the result of advertised_address().
Address advertised_port(const Options& options, const std::optional<Address>& given,
                        const Address& bound, const Address& main);
// The address that peers are given for this node. `bound` is the one that it listens on.
Address advertised_peer_address(const Options& options, const Address& bound);

}  // namespace holdfast::node
