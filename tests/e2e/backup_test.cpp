// Tests `holdfast backup`, `verify` and `restore`.
#include <sys/wait.h>
#include <unistd.h>

#include <boost/json.hpp>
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
using namespace std::chrono_literals;

std::string bytes_of(const fs::path& path) {
  std::ifstream in(path, std::ios::binary);
  return {std::istreambuf_iterator<char>(in), {}};
}

std::string restore_args(cli::LocalCluster& cluster, int id, const std::string& file) {
  return "restore " + file + " --id " + std::to_string(id) + " --data " +
         cluster.servers().data_folder(id).string() + " --cluster " + Servers::members_of(cluster);
}

// Runs the program and kills it after the given time. Returns false if it ended before that.
bool run_and_kill(const std::string& args, std::chrono::milliseconds after) {
  const pid_t pid = ::fork();
  if (pid == 0) {
    const std::string command = "exec " + tested_binary() + " " + args + " >/dev/null 2>&1";
    ::execl("/bin/sh", "sh", "-c", command.c_str(), nullptr);
    ::_exit(127);
  }
  std::this_thread::sleep_for(after);
  ::kill(pid, SIGKILL);
  int status = 0;
  ::waitpid(pid, &status, 0);
  EXPECT_TRUE(WIFSIGNALED(status) || WEXITSTATUS(status) == 0);
  return WIFSIGNALED(status);
}

// Calls `attempt` with longer and longer times until it returns false, because the command has
// ended before the kill. So the kills cover the command's whole run on any machine. If this thread
// was so late that hardly a kill hit, the series starts again.
void kill_later_and_later(const std::function<bool(std::chrono::milliseconds)>& attempt) {
  int killed = 0;
  cli::wait_until("kills before the command has ended", kPatience, [&] {
    for (auto after = 0ms; attempt(after); after += after / 4 + 4ms) ++killed;
    return killed > 1;
  });
}

class Backup : public TemporaryFolder {
 protected:
  // Writes `keys` values of 40 kB that zstd can't compress, so that a backup takes some time.
  static void fill(Servers& cluster, int keys) {
    auto connection = cluster.connect(1);
    std::string value;
    for (std::uint64_t i = 0, x = 1; i < 40'000; ++i) {
      x = x * 6364136223846793005 + 1442695040888963407;
      value += static_cast<char>(x >> 56);
    }
    for (int i = 0; i < keys; ++i) {
      ASSERT_EQ(ask(connection, {"SET", "k" + std::to_string(i), value + std::to_string(i)}), "OK");
    }
  }

  std::string backup_file = path("backup_file");
};

// Two of three nodes are gone for good. The third was restarted, and has its data in the log only.
TEST_F(Backup, OfAStoppedNode_HasItsSnapshotAndItsLog) {
  Servers cluster;
  auto connection = cluster.connect(1);
  ASSERT_EQ(ask(connection, {"SET", "in", "snapshot"}), "OK");
  ASSERT_EQ(run("snapshot " + cluster.endpoints()).code, 0);
  cluster.servers().kill9(3);  // so that no write is committed before node 1 has it on disk
  ASSERT_EQ(ask(connection, {"SET", "in2", "log"}), "OK");
  const std::string data = cluster.servers().data_folder(1).string();
  EXPECT_THAT(run("backup " + backup_file + " --data " + data).output, HasSubstr("lock"));
  for (int id = 1; id <= 3; ++id) cluster.servers().kill9(id);
  const auto saved = run("backup " + backup_file + " --data " + data);
  EXPECT_THAT(saved.output, HasSubstr("2 keys"));
  EXPECT_THAT(run("export " + backup_file).output, AllOf(HasSubstr("snapshot"), HasSubstr("log")));
  EXPECT_EQ(run("backup " + path("other") + " --data " + path("nothing")).code, 1);
}

TEST_F(Backup, UnderLoad_NewClusterHasAllThatWasAcknowledgedBefore) {
  SteadyServers cluster;
  Appenders appenders(cluster.servers().endpoints(), 4);
  cli::wait_until("some appends", 30s, [&] { return appenders.acknowledged() > 100; });
  auto connection = cluster.connect(cluster.leader_at_start);
  const std::string session = ask(connection, {"SESSION", "OPEN"});
  ASSERT_EQ(ask(connection, {"ONCE", session, "1", "INCR", "visits"}), "1");
  auto clerk = cluster.clerk();
  ASSERT_TRUE(clerk.put("last", "before the backup"));
  const int before = appenders.acknowledged();

  const Address leader = cluster.servers().client_address(cluster.leader_at_start);
  const RunResult backup = run("backup " + backup_file + " --endpoints " + leader.to_string());
  expect_exit(backup, 0, "a follower");  // the command finds it through the leader
  EXPECT_FALSE(fs::exists(backup_file + ".part"));
  appenders.stop_and_check(cluster);
  expect_exit(run("verify " + backup_file), 0, "sessions");

  cli::LocalCluster fresh(3, {}, tested_binary());
  for (int id = 1; id <= 3; ++id) {
    expect_exit(run(restore_args(fresh, id, backup_file)), 0,
                "node " + std::to_string(id) + " in ");
  }
  fresh.start();
  auto restored = fresh.clerk();
  EXPECT_EQ(restored.get("last").value(), "before the backup");
  std::int64_t appended = 0;
  for (int i = 0; i < 4; ++i) {
    const auto value = restored.get("appender" + std::to_string(i)).value().value_or("");
    appended += std::ranges::count(value, ';');
  }
  EXPECT_GE(appended, before);
  // A request that was answered before the backup gets its recorded reply; it is not executed
  // again.
  auto other = Servers::connect_to(fresh.servers().client_address(1));
  EXPECT_EQ(ask(other, {"ONCE", session, "1", "INCR", "visits"}), "1");
  EXPECT_EQ(ask(other, {"GET", "visits"}), "1");
  EXPECT_EQ(ask(other, {"ONCE", session, "2", "INCR", "visits"}), "2");
  EXPECT_TRUE(restored.append("last", "!"));
  fresh.wait_until_equal();
}

TEST_F(Backup, OfARestoredCluster_HasTheSameState) {
  cli::LocalCluster cluster(1, {"--password=secret"}, tested_binary());
  cluster.servers().start(1);
  cli::wait_until("the server to start", kPatience, [&] {
    return cluster.ask(1, {"AUTH", "secret"}) == "OK";
  });
  const std::string endpoints = Servers::endpoints_option(cluster.servers().endpoints());
  const std::string access = endpoints + " --password secret";
  ASSERT_EQ(run("put k v" + access).standard_output, "OK\n");
  expect_exit(run("backup " + backup_file + access), 0, "the leader");
  expect_exit(run("backup " + backup_file + access), 1, "--force");
  expect_exit(run("backup --force " + backup_file + access), 0, "1 keys");
  expect_exit(run("backup " + path("none") + endpoints), 1, "NOAUTH");
  EXPECT_FALSE(fs::exists(path("none")));

  const auto summary =
      boost::json::parse(run("verify --json " + backup_file).standard_output).as_object();
  EXPECT_EQ(summary.at("keys"), 1);
  EXPECT_EQ(summary.at("key_bytes"), 1);
  EXPECT_EQ(summary.at("bytes"), fs::file_size(backup_file));
  EXPECT_THAT(std::string(summary.at("members").as_string()), HasSubstr("1=127.0.0.1:"));

  cli::LocalCluster fresh(1, {}, tested_binary());
  expect_exit(run(restore_args(fresh, 1, backup_file)), 0, "1 keys");
  fresh.start();
  const std::string endpoint = Servers::endpoints_option(fresh.servers().endpoints());
  EXPECT_EQ(run("get k" + endpoint).standard_output, "v");
  expect_exit(run("backup " + path("again") + endpoint), 0, "1 keys");
  const auto again =
      boost::json::parse(run("verify --json " + path("again")).standard_output).as_object();
  EXPECT_EQ(again.at("keys"), summary.at("keys"));
  EXPECT_NE(again.at("cluster"), summary.at("cluster"));
}

TEST_F(Backup, DamagedOrTruncatedBackup_IsRefusedWithTheOffsetAndNothingIsCreated) {
  Servers cluster({}, 1);
  fill(cluster, 30);
  expect_exit(run("backup " + backup_file + cluster.endpoints()), 0, "30 keys");
  const std::string whole = bytes_of(backup_file);
  std::string damaged = whole;
  damaged[whole.size() / 2] ^= 1;
  write("damaged", damaged);
  write("truncated", whole.substr(0, whole.size() - 1));
  write("longer", whole + "x");
  write("other", "SET a b\n");
  write("empty", "");
  cli::LocalCluster fresh(1, {}, tested_binary());
  for (const char* name : {"damaged", "truncated", "longer", "other", "empty"}) {
    const std::string location = path(name) + " at offset ";
    expect_exit(run("verify " + path(name)), 3, location);
    expect_exit(run("verify --json " + path(name)), 3, location);
    expect_exit(run(restore_args(fresh, 1, path(name))), 3, location);
    expect_exit(run("export " + path(name)), 3, location);
    EXPECT_FALSE(fs::exists(fresh.servers().data_folder(1))) << name;
  }
  expect_exit(run("verify " + path("none")), 1, path("none"));
  expect_exit(run(restore_args(fresh, 1, path("none"))), 1, path("none"));
}

TEST_F(Backup, RestoreToANonEmptyFolder_IsRefused) {
  Servers cluster({}, 1);
  expect_exit(run("backup " + backup_file + cluster.endpoints()), 0, "0 keys");
  expect_exit(run("restore " + backup_file + " --id 1 --cluster 1=127.0.0.1:1 --data " +
                  cluster.servers().data_folder(1).string()),
              1, "is not empty");
  expect_exit(run("restore " + backup_file + " --id 2 --cluster 1=127.0.0.1:1 --data " + path("d")),
              2, "--cluster has no address for this node");
  EXPECT_FALSE(fs::exists(path("d")));
}

TEST_F(Backup, KilledAtAnyMoment_FileIsCompleteOrAbsent) {
  Servers cluster({}, 1);
  fill(cluster, 100);
  const std::string args = "backup --force " + backup_file + cluster.endpoints();
  kill_later_and_later([&](std::chrono::milliseconds after) {
    const bool is_killed = run_and_kill(args, after);
    EXPECT_TRUE(!fs::exists(backup_file) || run("verify " + backup_file).code == 0);
    return is_killed;
  });
  expect_exit(run("verify " + backup_file), 0, "keys          100");
}

TEST_F(Backup, RestoreKilledAtAnyMoment_FolderIsCompleteOrRefused) {
  Servers cluster({}, 1);
  fill(cluster, 100);
  expect_exit(run("backup " + backup_file + cluster.endpoints()), 0, "100 keys");
  const std::string args = "restore " + backup_file + " --id 1 --cluster 1=127.0.0.1:1 --data ";
  const std::string server =
      "server --id 1 --cluster 1=127.0.0.1:1 --peer-listen 127.0.0.1:0 --listen 127.0.0.1:0 "
      "--data ";
  int attempts = 0;
  int half_made = 0;
  kill_later_and_later([&](std::chrono::milliseconds after) {
    const std::string folder = path("d" + std::to_string(++attempts));
    if (!run_and_kill(args + folder, after)) return false;
    const bool has_identity = fs::exists(folder + "/identity");
    const bool has_copy = fs::exists(folder + "/snapshot") && !fs::is_empty(folder + "/snapshot");
    if (has_identity || !has_copy) return true;
    ++half_made;
    expect_exit(run(server + folder), 3, "the file `identity` is missing");
    expect_exit(run(args + folder), 1, "is not empty");
    return true;
  });
  RecordProperty("half_made", half_made);
}

}  // namespace
}  // namespace holdfast::e2e
