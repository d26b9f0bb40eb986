#include "tls/session.hpp"

#include <gmock/gmock.h>

#include "tls/certificates.hpp"
#include "tls/openssl.hpp"

namespace holdfast::tls {
namespace {

using testing::HasSubstr;

// The two ends of a connection. Bytes are passed on in pieces of any size.
struct Pair {
  Pair(const Context& server_context, const Context& client_context, const std::string& host = "")
      : server(Session::accept(server_context)), client(Session::connect(client_context, host)) {}

  // Passes bytes on until both ends are silent or one of them has ended. Returns why.
  std::string exchange(std::size_t piece_bytes = 1 << 20) {
    for (bool moves = true; moves;) {
      moves = false;
      for (const bool to_server : {true, false}) {
        Session& from = to_server ? client : server;
        const std::string bytes = from.take_output();
        for (std::size_t at = 0; at < bytes.size(); at += piece_bytes) {
          moves = true;
          Session& to = to_server ? server : client;
          const auto received = to.receive(std::string_view(bytes).substr(at, piece_bytes),
                                           to_server ? at_server : at_client);
          if (!received) return (to_server ? "server: " : "client: ") + received.error().reason;
        }
      }
    }
    return {};
  }

  Session server, client;
  std::string at_server, at_client;  // what has arrived there
};

class TlsSession : public testing::Test {
 protected:
  static Context context(const Files& files, Demand demand = Demand::kRequired) {
    const auto made = Context::from_files(files, demand);
    EXPECT_TRUE(made) << made.error();
    return *made;
  }

  Certificates certificates;
};

TEST_F(TlsSession, SplitAnywhere_EverythingArrives) {
  const Context server = context(certificates.issue("server"), Demand::kNone);
  const Context client = context({.authorities = certificates.authorities()});
  for (const std::size_t piece_bytes : {1, 7, 100'000}) {
    Pair pair(server, client, "127.0.0.1");
    ASSERT_EQ(pair.exchange(piece_bytes), "");
    ASSERT_TRUE(pair.server.is_open() && pair.client.is_open());
    const std::string large(100'000, 'x');
    pair.client.send("hello");
    pair.server.send(large);
    ASSERT_EQ(pair.exchange(piece_bytes), "");
    EXPECT_EQ(pair.at_server, "hello");
    EXPECT_EQ(pair.at_client, large);
    pair.client.end();
    EXPECT_EQ(pair.exchange(piece_bytes), "server: ") << "ended in the normal way";
  }
}

TEST_F(TlsSession, CertificateForAnotherHost_ClientRefuses) {
  Pair pair(context(certificates.issue("server"), Demand::kNone),
            context({.authorities = certificates.authorities()}), "example.org");
  EXPECT_THAT(pair.exchange(), HasSubstr("client: certificate verify failed"));
}

TEST_F(TlsSession, ServerOfAnotherAuthority_ClientRefuses) {
  Certificates others;
  Pair pair(context(others.issue("server"), Demand::kNone),
            context({.authorities = certificates.authorities()}));
  EXPECT_THAT(pair.exchange(), HasSubstr("client: certificate verify failed"));
}

TEST_F(TlsSession, ClientCertificate_IsCheckedAndNamed) {
  const Context server = context(certificates.issue("server"));
  Pair with(server, context(certificates.issue("app")));
  ASSERT_EQ(with.exchange(), "");
  EXPECT_EQ(with.server.peer_name(), "app");
  EXPECT_EQ(with.client.peer_name(), "server");

  Pair without(server, context({.authorities = certificates.authorities()}));
  EXPECT_THAT(without.exchange(), HasSubstr("peer did not return a certificate"));
  EXPECT_FALSE(without.server.is_open());

  Certificates others;
  Files foreign = others.issue("app");
  foreign.authorities = certificates.authorities();
  Pair stranger(server, context(foreign));
  EXPECT_THAT(stranger.exchange(), HasSubstr("server: certificate verify failed"));
  EXPECT_FALSE(stranger.server.is_open());
}

TEST_F(TlsSession, SameSecret_BothSidesAreProved) {
  const Context context = Context::from_secret("secret");
  Pair pair(context, Context::from_secret("secret"));
  ASSERT_EQ(pair.exchange(), "");
  pair.client.send("hello");
  ASSERT_EQ(pair.exchange(), "");
  EXPECT_EQ(pair.at_server, "hello");
}

TEST_F(TlsSession, OtherSecretOrCertificate_NoSideOpens) {
  const Context secret = Context::from_secret("secret");
  const Context other = Context::from_secret("Secret");
  const Context certificate = context(certificates.issue("server"), Demand::kNone);
  const std::vector<std::pair<Context, Context>> pairs{
      {secret, other}, {secret, certificate}, {certificate, secret}};
  for (const auto& [server, client] : pairs) {
    Pair pair(server, client);
    EXPECT_NE(pair.exchange(), "");
    pair.exchange();  // the other side learns of it
    EXPECT_FALSE(pair.server.is_open() && pair.client.is_open());
    EXPECT_TRUE(pair.at_server.empty() && pair.at_client.empty());
  }
}

TEST_F(TlsSession, SecondSecret_IsAcceptedButNeverOffered) {
  const Context both = Context::from_secret("old", "new");
  const Context second = Context::from_secret("new");
  for (const Context& client : {both, second}) {
    Pair pair(both, client);
    ASSERT_EQ(pair.exchange(), "");
    pair.client.send("hello");
    ASSERT_EQ(pair.exchange(), "");
    EXPECT_EQ(pair.at_server, "hello");
  }
  EXPECT_NE(Pair(second, both).exchange(), "");
  EXPECT_NE(Pair(both, Context::from_secret("third")).exchange(), "");

  Pair slow(both, second);
  for (const char byte : slow.client.take_output()) {
    ASSERT_TRUE(slow.server.receive({&byte, 1}, slow.at_server));
  }
  ASSERT_TRUE(slow.client.receive(slow.server.take_output(), slow.at_client));
  EXPECT_TRUE(slow.client.is_open());
}

TEST_F(TlsSession, ChangedByte_IsNoticed) {
  const Context context = Context::from_secret("secret");
  Pair pair(context, context);
  ASSERT_EQ(pair.exchange(), "");
  pair.client.send("hello");
  std::string bytes = pair.client.take_output();
  bytes.back() = static_cast<char>(bytes.back() ^ 1);
  EXPECT_FALSE(pair.server.receive(bytes, pair.at_server));
  EXPECT_EQ(pair.at_server, "");
}

// Kills: the answers wait until the server sends something, and fill its memory until then.
TEST_F(TlsSession, EndlessRequestsForNewKeys_EndTheConnection) {
  const Context context = Context::from_secret("secret");
  Session server = Session::accept(context);
  const Owned<SSL, SSL_free> client(SSL_new(context.shared()->ssl.get()));
  BIO* const to_client = BIO_new(BIO_s_mem());
  BIO* const to_server = BIO_new(BIO_s_mem());
  SSL_set_bio(client.get(), to_client, to_server);
  SSL_set_connect_state(client.get());
  std::string data;
  const auto reaches_server = [&] {
    char* bytes = nullptr;
    const auto size = static_cast<std::size_t>(BIO_get_mem_data(to_server, &bytes));
    const bool is_accepted = server.receive({bytes, size}, data).has_value();
    static_cast<void>(BIO_reset(to_server));
    return is_accepted;
  };
  for (int rounds = 0; SSL_do_handshake(client.get()) != 1; ++rounds) {
    ASSERT_TRUE(reaches_server() && rounds < 10);
    const std::string answer = server.take_output();
    BIO_write(to_client, answer.data(), static_cast<int>(answer.size()));
  }
  ASSERT_TRUE(reaches_server() && server.is_open());
  int requests = 0;
  do {
    SSL_key_update(client.get(), SSL_KEY_UPDATE_REQUESTED);
    SSL_do_handshake(client.get());
  } while (reaches_server() && ++requests < 10'000);
  EXPECT_GT(requests, 100);
  EXPECT_LT(requests, 10'000);
}

TEST_F(TlsSession, UnusableFile_IsNamed) {
  Files files = certificates.issue("server");
  files.key = certificates.issue("other").key;
  const auto made = Context::from_files(files, Demand::kNone);
  ASSERT_FALSE(made);
  EXPECT_THAT(made.error(), HasSubstr("other.key can't be used: this key does not match"));
}

}  // namespace
}  // namespace holdfast::tls
