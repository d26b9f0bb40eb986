#include "server/net/client_socket.hpp"

#include <gtest/gtest.h>

#include <thread>

#include "client/connection.hpp"
#include "resp/reply_writer.hpp"
#include "tls/certificates.hpp"

namespace holdfast::server {
namespace {

client::Clock::time_point soon() {
  return client::Clock::now() + std::chrono::seconds(20);
}

// A client that connects with TLS, and the server's end of its connection.
class EncryptedClient : public testing::Test {
 protected:
  EncryptedClient() {
    tcp::acceptor acceptor(io_, tcp::endpoint(asio::ip::address_v4::loopback(), 0));
    const Address address{"127.0.0.1", acceptor.local_endpoint().port()};
    const tls::Files files = certificates_.issue("server");
    const Security security{.context = *tls::Context::from_files(files, tls::Demand::kNone),
                            .files = files};
    Transport transport(io_.get_executor(), std::move(acceptor), "a client", security,
                        [this](Channel channel) { socket_.emplace(std::move(channel)); });
    transport.start();
    auto client = client::Connection::connect(address, soon(), &client_context_);
    EXPECT_TRUE(client) << client.error();
    client_.emplace(std::move(*client));
    while (!socket_) {
      io_.restart();  // it stops as soon as there is nothing to do
      io_.run_one_for(std::chrono::milliseconds(10));
    }
  }

  // Reads until this many bytes have arrived or the connection has ended.
  std::string read(std::size_t size) {
    std::string bytes;
    while (bytes.size() < size) {
      const auto read = socket_->read();
      if (read) bytes += *read;
      if (!read && read.error() != ClientSocket::Error::kWouldBlock) break;
    }
    return bytes;
  }

  tls::Certificates certificates_;
  const tls::Context client_context_ = *tls::Context::from_files(
      {.authorities = certificates_.authorities()}, tls::Demand::kRequired);
  asio::io_context io_;
  std::optional<client::Connection> client_;
  std::optional<ClientSocket> socket_;
};

TEST_F(EncryptedClient, LargeMessages_ArriveBothWays) {
  const std::string text(5 << 20, 'x');
  std::thread sender([&] { EXPECT_TRUE(client_->send_bytes(text, soon())); });
  EXPECT_EQ(read(text.size()), text);
  sender.join();

  // The client reads later, so the kernel's buffers fill up, and writes have to be repeated.
  std::string reply;
  resp::ReplyWriter(reply, resp::Protocol::kResp2).bulk(text);
  std::string_view rest = reply;
  int refusals = 0;
  std::thread reader;
  while (!rest.empty()) {
    const auto size = socket_->write(rest);
    if (size) {
      rest.remove_prefix(*size);
    } else if (++refusals == 1) {
      reader = std::thread([&] {
        const auto received = client_->receive(soon());
        ASSERT_TRUE(received) << received.error();
        EXPECT_EQ(std::get<resp::Value::Bulk>(received->value).bytes, text);
      });
    }
  }
  EXPECT_GT(refusals, 0);
  if (reader.joinable()) reader.join();
}

TEST_F(EncryptedClient, EndOfEitherSide_IsNoticed) {
  EXPECT_EQ(socket_->read().error(), ClientSocket::Error::kWouldBlock);
  EXPECT_TRUE(socket_->end_output());
  EXPECT_FALSE(client_->receive(soon()));
  client_.reset();
  EXPECT_EQ(read(1), "");
}

}  // namespace
}  // namespace holdfast::server
