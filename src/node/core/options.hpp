#pragma once

#include <optional>
#include <string>

#include "config/options.hpp"

namespace holdfast::node {

using config::down_after;
using config::kNodeIdMax;
using config::Options;
using config::peer_proof;
using config::PeerProof;

// The secret of PeerProof::kSecret: --cluster-secret-file, or else the password.
const std::string& peer_secret(const Options& options);

// The common name of a node's certificate: "node-3", or "node-3.shop" if --cluster-name is `shop`.
std::string certificate_name(NodeId node, const std::string& cluster_name);
// The node to which this common name belongs. Returns nullopt for every other name.
std::optional<NodeId> certified_node(const std::string& name, const std::string& cluster_name);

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
