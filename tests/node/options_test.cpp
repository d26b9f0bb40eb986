#include "node/core/options.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace holdfast::node {
namespace {

using testing::HasSubstr;
using namespace std::chrono_literals;

Options valid() {
  Options options;
  options.data = "/data";
  options.cluster = {{NodeId(1), {"a", 1}}, {NodeId(2), {"b", 2}}, {NodeId(3), {"c", 3}}};
  return options;
}

std::string complaint(Options options) {
  return check(options).value_or("");
}

TEST(Options, ValidOnes_AreAccepted) {
  EXPECT_EQ(complaint(valid()), "");
}

TEST(Options, WithoutACluster_AreAcceptedUnlessRepairIsRequested) {
  Options options;
  options.data = "/data";
  EXPECT_EQ(complaint(options), "");
  options.repair = true;
  EXPECT_THAT(complaint(options), HasSubstr("--repair needs --join"));
}

TEST(Options, Invalid_AreNamed) {
  const auto with = [](auto change) {
    Options options = valid();
    change(options);
    return complaint(options);
  };
  EXPECT_THAT(with([](Options& o) { o.id = NodeId(4); }), HasSubstr("no address for this node"));
  EXPECT_THAT(with([](Options& o) { o.data.clear(); }), HasSubstr("--data"));
  EXPECT_THAT(with([](Options& o) { o.cluster[NodeId(2)] = {"a", 1}; }), HasSubstr("a:1"));
  EXPECT_THAT(with([](Options& o) { o.cluster[NodeId(2)].port = 0; }), HasSubstr("needs a port"));
  EXPECT_THAT(with([](Options& o) { o.replica.raft.heartbeat_interval = 200ms; }),
              HasSubstr("three times"));
  EXPECT_THAT(with([](Options& o) { o.replica.raft.election_timeout_max = 350ms; }),
              HasSubstr("1.5 times"));
  EXPECT_THAT(with([](Options& o) { o.replica.request_timeout = 100ms; }),
              HasSubstr("--request-timeout"));
  EXPECT_THAT(with([](Options& o) { o.cluster[NodeId(2)].host = std::string(256, 'a'); }),
              HasSubstr("longer than 255"));
  EXPECT_THAT(with([](Options& o) { o.cluster[NodeId(1 << 20)] = {"d", 4}; }), HasSubstr("65535"));
  EXPECT_THAT(with([](Options& o) { o.replica.pending_bytes_max = 1; }),
              HasSubstr("--max-pending-bytes"));
  EXPECT_THAT(with([](Options& o) { o.key_bytes_max = 1 << 28; }), HasSubstr("--max-key-bytes"));
  EXPECT_THAT(with([](Options& o) { o.maxmemory_clients = 9; }), HasSubstr("--maxmemory-clients"));
}

TEST(Options, InvalidTimes_AreNamed) {
  const auto with = [](Duration heartbeat, Duration min, Duration max, Duration request) {
    Options options = valid();
    options.replica.raft.heartbeat_interval = heartbeat;
    options.replica.raft.election_timeout_min = min;
    options.replica.raft.election_timeout_max = max;
    options.replica.request_timeout = request;
    return complaint(options);
  };
  EXPECT_EQ(with(1ms, 3ms, 5ms, 5ms), "");
  EXPECT_EQ(with(20s, 60s, 60s + 0ms, 1h),
            "--election-timeout-max must be at least 1.5 times "
            "--election-timeout-min, or candidates would often split "
            "the vote");
  EXPECT_EQ(with(13s, 40s, 60s, 1h), "");
  EXPECT_THAT(with(100ms, 299ms, 600ms, 1s), HasSubstr("three times --heartbeat-interval"));
  EXPECT_THAT(with(60ms, -300ms, 600ms, 1s), HasSubstr("three times --heartbeat-interval"));
  EXPECT_THAT(with(60ms, 300ms, 449ms, 1s), HasSubstr("1.5 times"));
  EXPECT_THAT(with(60ms, 300ms, -600ms, 1s), HasSubstr("1.5 times"));
  EXPECT_THAT(with(60ms, 300ms, 600ms, 599ms), HasSubstr("--request-timeout must be at least"));
}

TEST(Options, NodeThatJoins_NeedsNoCluster) {
  Options options;
  options.data = "/data";
  options.id = NodeId(4);
  options.join = {{"a", 1}, {"b", 2}};
  EXPECT_EQ(complaint(options), "");
  const Address bound{"10.0.0.4", 7};
  EXPECT_EQ(advertised_address(options, {"0.0.0.0", 7}), (Address{"0.0.0.0", 7}));
  EXPECT_EQ(advertised_peer_address(options, bound), bound);

  const auto with = [&](auto change) {
    Options changed = options;
    change(changed);
    return complaint(changed);
  };
  EXPECT_THAT(with([](Options& o) { o.cluster = valid().cluster; }),
              HasSubstr("--join and --cluster can't"));
  EXPECT_THAT(with([](Options& o) { o.peer_listen.host = "0.0.0.0"; }),
              HasSubstr("give one with --advertise-peer"));
  EXPECT_EQ(with([](Options& o) {
              o.peer_listen.host = "::";
              o.advertise_peer = Address{"d", 4};
              o.password = "secret";
            }),
            "");
}

TEST(Options, AdvertisedAddresses_MustReachThisNode) {
  const auto with = [](auto change) {
    Options options = valid();
    change(options);
    return complaint(options);
  };
  EXPECT_EQ(with([](Options& o) { o.advertise_peer = Address{"a", 1}; }), "");
  EXPECT_THAT(with([](Options& o) {
                o.advertise_peer = Address{"z", 1};
              }),
              HasSubstr("--cluster says that this node is at a:1"));
  EXPECT_THAT(with([](Options& o) {
                o.advertise_peer = Address{"0.0.0.0", 1};
              }),
              HasSubstr("--advertise-peer needs"));
  EXPECT_THAT(with([](Options& o) {
                o.advertise = Address{"a", 0};
              }),
              HasSubstr("--advertise needs"));
}

// Nobody from another machine may pose as a node, unless the operator insists.
TEST(Options, PeersOfOtherMachines_MustProveThemselves) {
  const auto with = [](auto change) {
    Options options = valid();
    options.peer_listen = {"10.0.0.1", 16379};
    change(options);
    return complaint(options);
  };
  EXPECT_THAT(with([](Options&) {}), HasSubstr("--cluster-secret-file FILE"));
  EXPECT_EQ(with([](Options& o) { o.peer_listen.host = "127.0.0.1"; }), "");
  EXPECT_EQ(with([](Options& o) { o.cluster_secret = "s"; }), "");
  EXPECT_EQ(with([](Options& o) { o.password = "p"; }), "");
  EXPECT_EQ(with([](Options& o) { o.tls = {"crt", "key", "ca"}; }), "");
  EXPECT_EQ(with([](Options& o) { o.protected_mode = false; }), "");
  EXPECT_THAT(with([](Options& o) { o.tls = {"crt", "key", ""}; }), HasSubstr("nothing proves"));
}

TEST(Options, WithoutASecretOrCertificates_OnlyLoopbackIsAdmitted) {
  const auto is_limited = [](auto change) {
    Options options = valid();
    change(options);
    return admits_only_loopback(options);
  };
  EXPECT_TRUE(is_limited([](Options&) {}));
  EXPECT_TRUE(is_limited([](Options& o) { o.password = "p"; }));
  EXPECT_TRUE(is_limited([](Options& o) { o.tls = {"crt", "key", ""}; }));
  EXPECT_TRUE(is_limited([](Options& o) {
    o.password = "p";
    o.protected_mode = false;
  }));
  EXPECT_FALSE(is_limited([](Options& o) { o.protected_mode = false; }));
  EXPECT_FALSE(is_limited([](Options& o) { o.password = o.cluster_secret = "p"; }));
  EXPECT_FALSE(is_limited([](Options& o) { o.tls = {"crt", "key", "ca"}; }));
}

TEST(Options, IncompleteTls_IsNamed) {
  const auto with = [](const tls::Files& files, tls::Demand demand = tls::Demand::kNone) {
    Options options = valid();
    options.tls = files;
    options.client_certificates = demand;
    return complaint(options);
  };
  EXPECT_EQ(with({"crt", "key", "ca"}, tls::Demand::kRequired), "");
  EXPECT_THAT(with({"crt", "", ""}), HasSubstr("belong together"));
  EXPECT_THAT(with({"", "", "ca"}), HasSubstr("needs --tls-cert-file"));
  EXPECT_THAT(with({"crt", "key", ""}, tls::Demand::kOptional), HasSubstr("--tls-ca-cert-file"));
}

TEST(CertificateName, NamesTheNodeAndItsCluster) {
  EXPECT_EQ(certificate_name(NodeId(3), ""), "node-3");
  EXPECT_EQ(certificate_name(NodeId(3), "shop"), "node-3.shop");
  EXPECT_EQ(certified_node("node-3", ""), NodeId(3));
  EXPECT_EQ(certified_node("node-3.shop", "shop"), NodeId(3));
  for (const char* name : {"", "3", "node-", "node-03", "node-3.shop", "node-3x", "default"}) {
    EXPECT_EQ(certified_node(name, ""), std::nullopt) << name;
  }
  EXPECT_EQ(certified_node("node-3", "shop"), std::nullopt);
  EXPECT_EQ(certified_node("node-3.shops", "shop"), std::nullopt);
}

TEST(AdvertisedAddress, NodeListensOnAWildcard_IsTheHostInCluster) {
  Options options = valid();
  EXPECT_EQ(advertised_address(options, {"10.0.0.1", 7}), (Address{"10.0.0.1", 7}));
  EXPECT_EQ(advertised_address(options, {"0.0.0.0", 7}), (Address{"a", 7}));
  options.advertise = Address{"public", 9};
  EXPECT_EQ(advertised_address(options, {"0.0.0.0", 7}), (Address{"public", 9}));
}

TEST(AdvertisedPeerAddress, IsTheOneInCluster_OtherwiseWhereTheNodeListens) {
  Options options = valid();
  const Address bound{"10.0.0.1", 7};
  EXPECT_EQ(advertised_peer_address(options, bound), (Address{"a", 1}));
  options.cluster = {{NodeId(1), {"0.0.0.0", 16379}}};
  EXPECT_EQ(advertised_peer_address(options, bound), bound);
  options.cluster = {{NodeId(1), {"127.0.0.1", 0}}};
  EXPECT_EQ(advertised_peer_address(options, bound), bound);
  options.advertise_peer = Address{"public", 9};
  EXPECT_EQ(advertised_peer_address(options, bound), (Address{"public", 9}));
}

}  // namespace
}  // namespace holdfast::node
