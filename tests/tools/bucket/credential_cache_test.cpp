#include "tools/bucket/credential_cache.hpp"

#include <gtest/gtest.h>

#include <stdexcept>

namespace holdfast::tools::bucket {
namespace {

using namespace std::chrono_literals;

// An environment with a clock that starts in 1970 and moves only in sleep(). It has no network.
class ClockOnlyEnvironment final : public Environment {
 public:
  Instant now() override { return Instant() + elapsed_; }
  std::uint64_t unix_ms() override { return static_cast<std::uint64_t>(elapsed_ / 1ms); }
  void sleep(Duration time) override { elapsed_ += time; }
  void print_error(std::string_view text) override { errors += text; }

  std::expected<std::unique_ptr<client::Stream>, std::string> connect(const Address& /*address*/,
                                                                      const tls::Context* /*tls*/,
                                                                      Instant /*until*/) override {
    return std::unexpected("no network");
  }
  std::uint64_t random() override { return 0; }
  storage::Disk& disk() override { throw std::logic_error("no disk"); }
  std::vector<std::string> temporary_folders() override { return {}; }
  void print(std::string_view /*text*/) override {}
  bool has_terminal() override { return false; }
  void forget_interruption() override {}
  std::unique_ptr<Task> spawn(std::function<void(Environment&)> /*work*/) override { return {}; }
  void wake() override {}

  std::string errors;

 private:
  Duration elapsed_{};
};

TEST(BucketCredentialCache, RenewalFails_TheOldCredentialsServeUntilTheyExpire) {
  ClockOnlyEnvironment environment;
  environment.variables = {{"AWS_ENDPOINT_URL", "http://localhost"},
                           {"AWS_CONTAINER_CREDENTIALS_FULL_URI", "http://localhost"}};
  const Settings settings(environment.variables);
  Response response{200, {}, R"({"AccessKeyId": "old", "SecretAccessKey": "hunter2",
      "Expiration": "1970-01-01T01:00:00Z"})"};
  int fetches = 0;
  const auto exchange = [&](const Endpoint&, const Request& request, Duration) {
    ++fetches;
    return Answer::to(request, response);
  };
  CredentialCache cache(environment, settings, CredentialFetcher(environment, exchange, {}));
  const auto fetches_after = [&](Duration time) {
    environment.sleep(time);
    cache.keep_fresh(2min);
    return fetches;
  };
  EXPECT_EQ(fetches_after(0s), 1);
  EXPECT_EQ(fetches_after(29min), 1);

  response = {500};
  EXPECT_EQ(fetches_after(1min), 2);
  EXPECT_EQ(fetches_after(59s), 2);
  EXPECT_EQ(fetches_after(1s), 3);
  EXPECT_EQ(cache.current().key_id, "old");
  EXPECT_TRUE(environment.errors.contains("can't renew"));
  EXPECT_THROW(fetches_after(29min), NoCredentials);

  response = {200, {}, R"({"AccessKeyId": "lasting", "SecretAccessKey": "hunter2"})"};
  EXPECT_EQ(fetches_after(1s), 5);
  EXPECT_EQ(fetches_after(1000h), 5);
  EXPECT_EQ(cache.current().key_id, "lasting");
}

}  // namespace
}  // namespace holdfast::tools::bucket
