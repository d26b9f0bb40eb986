// These tests open no connections. They only derive the addresses of the containers' agents.

#include <gtest/gtest.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>

#include "tools/bucket/settings.hpp"
#include "tools/common/child_program.hpp"
#include "tools/common/values.hpp"

namespace holdfast::tools::bucket {
namespace {

constexpr const char* kRelativeUri = "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI";
constexpr const char* kFullUri = "AWS_CONTAINER_CREDENTIALS_FULL_URI";

class BucketCredentials : public testing::Test {
 protected:
  void TearDown() override { std::filesystem::remove(path_); }

  CredentialSource source_for(const std::string& profile, Variables variables = {}) const {
    std::ofstream(path_) << "[default]\nregion = lab\n" << profile;
    variables["AWS_CONFIG_FILE"] = path_;
    return Settings(variables).credentials;
  }
  std::string agent_for(const Variables& variables) const {
    const auto agent = std::get<ContainerAgent>(source_for("", variables));
    return agent.server.url() + " " + agent.target;
  }

 private:
  std::string path_ = testing::TempDir() + "aws-profile-" + std::to_string(::getpid());
};

TEST_F(BucketCredentials, SeveralSources_KeysComeFirstAndTheContainerLast) {
  const Variables unused{{kFullUri, "not even a URL"}};
  const std::string process = "credential_process = get\n";
  const std::string keys = "aws_access_key_id = a\naws_secret_access_key = b\n";
  EXPECT_TRUE(std::holds_alternative<Credentials>(source_for(process + keys, unused)));
  EXPECT_TRUE(std::holds_alternative<CredentialProcess>(source_for(process, unused)));
  for (const char* identity : {"role_arn = a", "sso_role_name = a"})
    EXPECT_THROW(source_for(identity, {{kFullUri, "http://localhost"}}), BadValue) << identity;
}

TEST_F(BucketCredentials, RelativeUri_CannotChangeTheHost) {
  EXPECT_EQ(agent_for({{kRelativeUri, "/v2/a"}, {kFullUri, "https://a.test"}}),
            "http://169.254.170.2 /v2/a");
  EXPECT_EQ(agent_for({{kRelativeUri, "//a.test/@b"}}), "http://169.254.170.2 //a.test/@b");
  for (const char* wrong : {"3/a", ".a.test/", "@a.test/", ":81/", "/a b", "/a\r\nb"})
    EXPECT_THROW(agent_for({{kRelativeUri, wrong}}), BadValue) << wrong;
}

TEST_F(BucketCredentials, FullUri_NeedsTlsUnlessItStaysOnTheMachine) {
  for (const std::string server :
       {"http://127.0.0.2:81", "http://localhost", "http://[::1]", "https://a.test",
        "http://169.254.170.23", "http://[fd00:ec2::23]"}) {
    EXPECT_EQ(agent_for({{kFullUri, server + "/a/?b=%2F#c"}}), server + " /a/?b=%2F");
    EXPECT_EQ(agent_for({{kFullUri, server}}), server + " /");
  }
  for (const char* wrong : {"http://a.test", "http://169.254.169.254/", "http://127.0.0.1.a.test",
                            "http://localhost@a.test", "http://a.test#@localhost", "localhost/a"})
    EXPECT_THROW(agent_for({{kFullUri, wrong}}), BadValue) << wrong;
}

TEST_F(BucketCredentials, Command_IsSplitAsByAShell) {
  const auto source =
      source_for(R"(credential_process = "/a b/c" --d='e "f' g\ h "\"\i" '' $J#k "#" # it's ours)");
  const std::vector<std::string> words{"/a b/c", "--d=e \"f", "g h", "\"\\i", "", "$J#k", "#"};
  EXPECT_EQ(std::get<CredentialProcess>(source).words, words);
  EXPECT_THROW(source_for("credential_process = a 'b"), BadValue);
}

TEST_F(BucketCredentials, Value_LosesOnlyWhatSurroundsIt) {
  const auto key_id = [&](const std::string& text) {
    return std::get<Credentials>(source_for("aws_secret_access_key=a\naws_access_key_id=" + text))
        .key_id;
  };
  for (const char* text : {"\"key\"", "'key'# it's old", "key\t; old", "\u00A0key\u00A0# old"})
    EXPECT_EQ(key_id(text), "key") << text;
  for (const char* text : {"a#b;c", "#a", "\"a", "\"a\"b", "a b", "voilà", "'"})
    EXPECT_EQ(key_id(text), text);
}

TEST_F(BucketCredentials, SecretBeforeAComment_NeedsQuotes) {
  const std::string start = "aws_access_key_id = a\naws_secret_access_key = ";
  EXPECT_THROW(source_for(start + "a # b"), BadValue);
  EXPECT_EQ(std::get<Credentials>(source_for(start + "'a # b' # c")).secret, "a # b");
  EXPECT_EQ(std::get<Credentials>(source_for(start + "a#b;c")).secret, "a#b;c");
}

TEST_F(BucketCredentials, ProgramHangs_ItIsEndedAtTheDeadline) {
  const auto output = output_of_program({"sleep", "3600"}, std::chrono::milliseconds(20), [] {});
  ASSERT_FALSE(output);
  EXPECT_EQ(output.error().cause, "did not finish within 20ms");
}

}  // namespace
}  // namespace holdfast::tools::bucket
