// Tests how a server's settings come from flags, variables and a file.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <CLI/CLI.hpp>
#include <cstdlib>
#include <filesystem>
#include <fstream>

#include "cli/server_command.hpp"
#include "paths.hpp"
#include "storage/identity_file.hpp"

namespace holdfast::cli {
namespace {

using testing::HasSubstr;
using testing::Not;

// Each test runs in its own directory, which is also $HOME, and without HOLDFAST_… variables.
class ServerSettingsTest : public testing::Test {
 protected:
  ServerSettingsTest() {
    std::string name = testing::TempDir() + "settings-XXXXXX";
    folder_ = std::filesystem::canonical(::mkdtemp(name.data()));
    std::filesystem::current_path(folder_);
    for (const auto& [setting, value] : setting_variables()) set(variable_of(setting), "");
    set("HOME", folder_);
    set("HOLDFAST_DATA", "/data");
  }
  ~ServerSettingsTest() override {
    for (const auto& [name, value] : earlier_variables_) ::setenv(name.c_str(), value.c_str(), 1);
    std::filesystem::current_path(earlier_folder_);
    std::filesystem::remove_all(folder_);
  }

  void set(const std::string& name, const std::string& value) {
    const char* earlier = std::getenv(name.c_str());
    earlier_variables_.emplace(name, earlier == nullptr ? "" : earlier);
    ::setenv(name.c_str(), value.c_str(), 1);
  }
  void write(const std::string& name, const std::string& bytes) {
    std::filesystem::create_directories((folder_ / name).parent_path());
    std::ofstream(folder_ / name) << bytes;
  }
  void configure(const std::string& text, const std::string& name = "c.toml") {
    write(name, text);
    set("HOLDFAST_CONFIG", name);
  }

  // Parses the settings, and stores the resulting notes or the error message in `said_`.
  std::optional<node::Options> read(const std::string& flags = "") {
    CLI::App command;
    ServerSettings settings(command);
    try {
      command.parse(flags);
      node::Options options = settings.read();
      said_.clear();
      for (const Settings::Note& note : settings.notes()) said_ += note.text + "\n";
      return options;
    } catch (const CLI::ParseError& error) {
      said_ = error.what();
      return std::nullopt;
    }
  }

  std::string said_;
  std::filesystem::path folder_;

 private:
  std::filesystem::path earlier_folder_ = std::filesystem::current_path();
  std::map<std::string, std::string> earlier_variables_;
};

TEST_F(ServerSettingsTest, ThreeSources_FlagThenVariableThenFile) {
  configure("max-clients = 1\nrepair = false\n");
  EXPECT_EQ(read().value().max_clients, 1);
  set("HOLDFAST_MAX_CLIENTS", "\"2\"\r");
  EXPECT_EQ(read().value().max_clients, 2);
  EXPECT_THAT(said_, HasSubstr("c.toml:1: max-clients is ignored, because HOLDFAST_MAX_CLIENTS"));
  EXPECT_EQ(read("--max-clients 3").value().max_clients, 3);
  set("HOLDFAST_ALLOW_PLAINTEXT", "yes");
  EXPECT_TRUE(read().value().allow_plaintext);
  EXPECT_FALSE(read("--allow-plaintext=false").value().allow_plaintext);
}

TEST_F(ServerSettingsTest, SecretInTwoForms_TheSourceDecides) {
  write("pw", "of a file\r\n");
  configure("password = 'plain'\n");
  EXPECT_EQ(read("--password-file pw").value().password, "of a file");
  configure("password = 'plain'\npassword-file = 'pw'\ncluster-secret-file = 'pw'\n");
  EXPECT_EQ(read().value().password, "of a file");
  EXPECT_EQ(read("--password flag").value().password, "flag");
  set("HOLDFAST_CLUSTER_SECRET", "variable");
  EXPECT_EQ(read().value().cluster_secret, "of a file") << "as in the release 89c4b18";
  configure("password = 'plain'\n");
  EXPECT_EQ(read().value().cluster_secret, "variable");
  EXPECT_EQ(read("--cluster-secret-file pw").value().cluster_secret, "of a file");
}

// The byte order mark must stay in the secret. Older releases keep it, so stripping it would give
// old and new nodes different secrets from the same file.
TEST_F(ServerSettingsTest, SecretFileWithAByteOrderMark_KeepsItsBytesAndSaysSo) {
  write("secret", "\xEF\xBB\xBFhunter2\r\n");
  EXPECT_EQ(read("--cluster-secret-file secret").value().cluster_secret, "\xEF\xBB\xBFhunter2");
  EXPECT_THAT(said_, AllOf(HasSubstr("byte order mark"), Not(HasSubstr("hunter2"))));
}

TEST_F(ServerSettingsTest, VariablesOfContainers_AreLeftAloneButAMisspelledOneIsNamed) {
  set("HOLDFAST_PORT", "tcp://10.0.0.1:6379");
  set("HOLDFAST_SERVICE_HOST", "10.0.0.1");
  set("HOLDFAST_CLUSTER_NAME", "/web/holdfast-cluster");
  EXPECT_EQ(read().value().cluster_name, "");
  EXPECT_EQ(said_, "settings are read from HOLDFAST_DATA\n");
  set("HOLDFAST_MAX_MEMORY", "1gb");
  EXPECT_NE(read().value().maxmemory, 1 << 30);
  EXPECT_THAT(said_, HasSubstr("did you mean HOLDFAST_MAXMEMORY?"));
}

TEST_F(ServerSettingsTest, TlsVariablesOfAClient_DoNotChangeAServer) {
  set("HOLDFAST_TLS_CA_CERT_FILE", "ca");
  EXPECT_EQ(read().value().tls, tls::Files());
  set("HOLDFAST_TLS_CERT_FILE", "crt");
  set("HOLDFAST_TLS_KEY_FILE", "key");
  EXPECT_EQ(read().value().tls, (tls::Files{"crt", "key", "ca"}));
  configure("tls-cert-file = 'node.crt'\ntls-key-file = 'node.key'\n");
  EXPECT_EQ(read().value().tls, (tls::Files{"node.crt", "node.key", ""}));
  EXPECT_THAT(said_, HasSubstr("HOLDFAST_TLS_CERT_FILE is ignored"));
}

TEST_F(ServerSettingsTest, HomeFolder_IsExpandedUnlessTheLiteralPathHoldsData) {
  EXPECT_EQ(read("--data=~/d").value().data, folder_ / "d");
  EXPECT_EQ(read("--data=${HOME}/d").value().data, folder_ / "d");
  EXPECT_FALSE(read("--data=$THERE_IS_NO_SUCH_VARIABLE/d"));
  write("~/d/identity", "x");
  EXPECT_EQ(read("--data=~/d").value().data, "~/d");
  EXPECT_THAT(said_, HasSubstr((folder_ / "~/d").string() + ", and not expanded"));
}

TEST_F(ServerSettingsTest, RelativePath_CountsFromTheCurrentFolderUnlessOnlyTheFilesFolderHasIt) {
  set("HOLDFAST_DATA", "");
  configure("data = 'd'\n", "etc/c.toml");
  EXPECT_EQ(read().value().data, "d");
  EXPECT_THAT(said_, HasSubstr("the current folder, " + folder_.string()));
  write("etc/d/identity", "x");
  EXPECT_EQ(read().value().data, folder_ / "etc/d");
  write("d/identity", "x");
  EXPECT_EQ(read().value().data, "d");
}

TEST_F(ServerSettingsTest, JoinAsAnArrayOfUrls_GivesAddressesAndLogin) {
  configure("join = ['redis://node:pw@a:1', 'b:2']\n");
  const node::Options options = read().value();
  EXPECT_EQ(options.join, (std::vector<Address>{{"a", 1}, {"b", 2}}));
  EXPECT_EQ(options.join_user + ":" + options.join_password, "node:pw");
}

TEST_F(ServerSettingsTest, FileFromWindows_IsRead) {
  std::string utf16 = "\xFF\xFE";
  for (const char c : std::string("cluster-name = 'caf\xE9'\r\n")) utf16 += {c, '\0'};
  for (const std::string& bytes : {utf16, std::string("\xEF\xBB\xBF#\rcluster-name = 'café'\r")}) {
    configure(bytes);
    EXPECT_EQ(read().value().cluster_name, "café");
  }
}

TEST_F(ServerSettingsTest, FileThatIsNoWholeText_IsRefusedWithTheCause) {
  for (const std::string& bytes : {std::string("i\0d\0=\0001\0", 8), std::string("\xFF\xFEi")}) {
    configure(bytes);
    EXPECT_FALSE(read());
    EXPECT_THAT(said_, HasSubstr("save it as UTF-8"));
  }
}

TEST_F(ServerSettingsTest, SettingBelowAClusterTableThatTheFlagReplaces_IsRefused) {
  configure("[cluster]\n1 = 'h:1'\npassword = 'hunter2'\n");
  EXPECT_FALSE(read("--id 1 --cluster 1=127.0.0.1:2"));
  EXPECT_THAT(said_, HasSubstr("c.toml:3: 'password' stands below [cluster]"));
  EXPECT_THAT(said_, Not(HasSubstr("hunter2")));
}

TEST_F(ServerSettingsTest, FolderOfTheFirstRelease_IsProtectedLikeAnyOther) {
  const std::string open = " --listen 10.0.0.1:1 --peer-listen 10.0.0.1:2";
  const storage::Identity identity{.directory = 7, .node = NodeId(1)};
  write("converted/identity", storage::encode(identity, storage::kConvertedFolderVersion));
  write("later/identity", storage::encode(identity));
  std::filesystem::create_directory_symlink(tests_folder() + "/releases/4d25288/one/node-1", "old");
  for (const std::string data : {"--data old", "--data converted", "--data later", "--data new"}) {
    EXPECT_FALSE(read(data + open));
    EXPECT_THAT(said_, HasSubstr("--cluster-secret-file FILE"));
    EXPECT_TRUE(read(data + " --listen 10.0.0.1:1").value().protected_mode);
    EXPECT_FALSE(read(data + open + " --protected-mode no").value().protected_mode);
  }
}

}  // namespace
}  // namespace holdfast::cli
