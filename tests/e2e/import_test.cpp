// Tests `holdfast import` and `export`, also together with Redis.
#include <sys/wait.h>
#include <unistd.h>

#include <csignal>
#include <fstream>
#include <thread>

#include "e2e/program.hpp"
#include "e2e/servers.hpp"
#include "paths.hpp"

namespace holdfast::e2e {
namespace {

using testing::AllOf;
using testing::HasSubstr;
using testing::Not;
using namespace std::chrono_literals;

// A Redis server that listens on a socket in the folder. The destructor kills it.
class Redis {
 public:
  Redis(const fs::path& folder, std::vector<std::string> args) : socket_(folder / "redis.sock") {
    args.insert(args.begin(), {"redis-server", "--port", "0", "--unixsocket", socket_, "--dir",
                               folder.string(), "--save", ""});
    std::vector<char*> argv;
    for (std::string& arg : args) argv.push_back(arg.data());
    argv.push_back(nullptr);
    const std::string log = folder / "redis.log";
    pid_ = ::fork();
    if (pid_ == 0) {
      if (std::freopen(log.c_str(), "w", stdout) == nullptr) ::_exit(1);
      ::execvp(argv[0], argv.data());
      ::_exit(127);
    }
    cli::wait_until("Redis", 20s, [this] { return sh(cli() + " PING").output == "PONG\n"; });
  }
  ~Redis() {
    ::kill(pid_, SIGKILL);
    ::waitpid(pid_, nullptr, 0);
  }

  std::string cli() const { return "redis-cli -s " + socket_; }
  static bool is_installed() {
    return sh("command -v redis-server && command -v redis-cli").code == 0;
  }

 private:
  std::string socket_;
  pid_t pid_ = 0;
};

class Import : public TemporaryFolder {
 protected:
  RunResult import_text(const std::string& text) {
    write("commands", text);
    return run("import " + path("commands") + cluster.endpoints(), "", 600);
  }
  std::string ask_cluster(const std::vector<std::string>& args) {
    auto connection = cluster.connect(1);
    return ask(connection, args);
  }

  Servers cluster{{}, 1};
};

TEST_F(Import, LinesAndProtocol_AreExecutedInOrder) {
  const RunResult result =
      import_text("SET a 1\r\n\n*2\r\n$4\r\nINCR\r\n$1\r\na\r\nAPPEND a \"\\x21 \"");
  expect_exit(result, 0, "3 commands answered");
  EXPECT_EQ(ask_cluster({"GET", "a"}), "2! ");
}

TEST_F(Import, ErrorReplies_AreCountedAndPrintedWithTheirOffset) {
  const RunResult result = import_text("SET a x\nNOSUCH\nINCR a\nSET b y\n");
  expect_exit(result, 1, "4 commands answered");
  EXPECT_THAT(result.output, AllOf(HasSubstr("command 2 at offset 8: ERR unknown command"),
                                   HasSubstr("command 3 at offset 15: ERR value is not an integer"),
                                   HasSubstr("2 errors")));
  EXPECT_EQ(ask_cluster({"GET", "b"}), "y");
}

TEST_F(Import, ManyErrors_AreNotAllPrinted) {
  std::string text;
  for (int i = 0; i < 5000; ++i) text += "NOSUCH " + std::to_string(i) + "\n";
  const RunResult result = import_text(text);
  expect_exit(result, 1, "5000 errors");
  EXPECT_LT(result.output.size(), 3000u);
}

TEST_F(Import, TruncatedOrMalformedInput_StopsTheImportWithTheOffset) {
  expect_exit(import_text("SET a 1\n*2\r\n$3\r\nGET\r\n$5\r\nab"), 1,
              "the input ends within command 2, which begins at offset 8");
  EXPECT_EQ(ask_cluster({"GET", "a"}), "1");
  expect_exit(import_text("SET a 2\n*x\r\n"), 1, "command 2 at offset 8 is malformed");
  expect_exit(import_text("CLIENT REPLY OFF\nSET a 3\n"), 1, "can't be imported");
  EXPECT_EQ(ask_cluster({"GET", "a"}), "3");
  expect_exit(run("import " + path("none") + cluster.endpoints()), 1, "No such file");
  expect_exit(run("import --endpoints 127.0.0.1:1"), 1, "nothing was sent");
}

// The replies are much larger than the commands, so the server stops reading until they are taken.
TEST_F(Import, LargeReplies_DoNotBlockSending) {
  ask_cluster({"SET", "large", std::string(200'000, 'x')});
  std::string text;
  for (int i = 0; i < 500; ++i) text += "GET large\nSET k" + std::to_string(i) + " v\n";
  expect_exit(import_text(text), 0, "1000 commands answered");
}

// Kills: an import that gives up when the cluster has no leader for a while. The request timeout
// must leave time for a restart and an election, or the repeated writes have an unknown outcome.
TEST_F(Import, ClusterWithoutALeader_RefusedCommandsAreSentAgain) {
  Servers three({"--request-timeout=5s"}, 3);
  const int survivor = three.leader_at_start;
  for (const int id : three.others(survivor)) three.servers().kill9(id);
  std::string text;
  for (int i = 0; i < 200; ++i) text += "SET k" + std::to_string(i) + " v\n";
  write("commands", text);
  // Wait until it has stepped down: as a leader it would propose the writes, and their outcome
  // would be unknown instead of refused.
  cli::wait_until("it leads no more", 20s,
                  [&] { return three.status(survivor).number("leader") == 0; });
  const std::string endpoints =
      Servers::endpoints_option({three.servers().client_address(survivor)});
  RunResult result;
  {
    const std::jthread importer([&] {
      result = sh("(" + tested_binary() + " import " + path("commands") + endpoints + " 2>" +
                  path("errors") + ")");
    });
    cli::wait_until("a refusal", 30s,
                    [&] { return sh("cat " + path("errors")).output.contains("waiting for"); });
    for (const int id : three.others(survivor)) three.servers().start(id);
  }
  expect_exit(result, 0, "200 commands answered");
  auto connection = three.connect(survivor);
  EXPECT_EQ(ask(connection, {"DBSIZE"}), "200");
}

TEST_F(Import, ExportedData_IsImportedUnchanged) {
  const std::string binary("\0\r\n\xff\"' $", 8);
  auto connection = cluster.connect(1);
  for (int i = 0; i < 2000; ++i) {
    ASSERT_TRUE(connection.send(
        {"SET", "k" + std::to_string(i) + binary, binary + std::to_string(i)}, soon()));
  }
  for (int i = 0; i < 2000; ++i) ASSERT_EQ(receive(connection), "OK");
  ASSERT_EQ(ask(connection, {"SET", "empty", ""}), "OK");
  const std::string file = path("commands");
  expect_exit(run("export -o " + file + cluster.endpoints()), 0, "2001 keys");
  EXPECT_FALSE(fs::exists(file + ".part"));

  Servers other({}, 1);
  expect_exit(run("import" + other.endpoints() + " " + file), 0, "2001 commands answered");
  auto there = other.connect(1);
  EXPECT_EQ(ask(there, {"DBSIZE"}), "2001");
  EXPECT_EQ(ask(there, {"GET", "k7" + binary}), binary + "7");
  EXPECT_EQ(ask(there, {"STRLEN", "empty"}), "0");
}

TEST_F(Import, ExportedDatabases_AreImportedIntoTheSameOnes) {
  expect_exit(import_text("SET k zero\nSELECT 3\nSET k three\nSELECT 15\nSET k fifteen\n"), 0,
              "5 commands answered");
  const std::string file = path("exported");
  expect_exit(run("export -o " + file + cluster.endpoints()), 0, "3 keys");
  Servers other({}, 1);
  expect_exit(run("import" + other.endpoints() + " " + file), 0, "5 commands answered");
  auto there = other.connect(1);
  for (const auto& [database, value] :
       {std::pair("0", "zero"), std::pair("3", "three"), std::pair("15", "fifteen")}) {
    ASSERT_EQ(ask(there, {"SELECT", database}), "OK");
    EXPECT_EQ(ask(there, {"GET", "k"}), value);
    EXPECT_EQ(ask(there, {"DBSIZE"}), "1");
  }
}

// Fails if a key of the missing database is written to another one.
TEST_F(Import, DatabaseThatTheServerLacks_StopsTheImport) {
  expect_exit(import_text("SET a 1\nSELECT 16\nSET b 2\n"), 1,
              "command 2 at offset 8 selects a database that the server does not have");
  EXPECT_EQ(ask_cluster({"DBSIZE"}), "1");
}

TEST_F(Import, FromAndToRedis_TheDataIsTheSame) {
  if (!Redis::is_installed()) GTEST_SKIP() << "redis-server is not installed";
  std::string text;
  for (int i = 0; i < 500; ++i) text += "SET k" + std::to_string(i) + " \"v\\r\\n\"\n";
  expect_exit(import_text(text), 0, "500 commands");
  const Redis redis(
      folder_, {"--appendonly", "yes", "--appendfsync", "always", "--aof-use-rdb-preamble", "no"});
  const RunResult piped =
      sh(tested_binary() + " export" + cluster.endpoints() + " | " + redis.cli() + " --pipe");
  EXPECT_THAT(piped.output, HasSubstr("errors: 0, replies: 500"));
  EXPECT_EQ(sh(redis.cli() + " DBSIZE").output, "500\n");

  ASSERT_EQ(sh(redis.cli() + " SET more '!'").output, "OK\n");
  ASSERT_EQ(sh(redis.cli() + " FLUSHALL").code, 0);
  ASSERT_EQ(sh(redis.cli() + " SET last one").output, "OK\n");
  Servers other({}, 1);
  for (const auto& file : fs::directory_iterator(folder_ / "appendonlydir")) {
    if (file.path().string().ends_with(".manifest")) continue;
    const RunResult result = run("import " + file.path().string() + other.endpoints());
    EXPECT_EQ(result.code, 0) << result.output;
  }
  auto connection = other.connect(1);
  EXPECT_EQ(ask(connection, {"DBSIZE"}), "1");
  EXPECT_EQ(ask(connection, {"GET", "last"}), "one");
}

}  // namespace
}  // namespace holdfast::e2e
