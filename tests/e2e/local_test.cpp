// Tests `holdfast local`, and what else a new user meets first.
#include <sys/wait.h>
#include <unistd.h>

#include <csignal>
#include <fstream>

#include "e2e/program.hpp"
#include "e2e/servers.hpp"
#include "paths.hpp"

namespace holdfast::e2e {
namespace {

class Local : public TemporaryFolder {
 protected:
  ~Local() override {
    if (pid_ != 0) stop(SIGKILL);
  }

  // The variable is one that would keep the nodes from starting if they got it.
  void start(const std::string& args = "") {
    fs::remove(path("output"));
    const std::string command = "HOLDFAST_JOIN=nonsense exec " + tested_binary() +
                                " local --port 0 --data " + path("store") + " " + args + " >" +
                                path("output") + " 2>&1";
    pid_ = ::fork();
    if (pid_ == 0) {
      ::execl("/bin/sh", "sh", "-c", command.c_str(), nullptr);
      ::_exit(127);
    }
    wait_for("Ctrl-C");
  }
  // Returns the status as from waitpid().
  int stop(int signal) {
    ::kill(pid_, signal);
    int status = 0;
    ::waitpid(std::exchange(pid_, 0), &status, 0);
    return status;
  }

  std::string output() const {
    std::ifstream file(path("output"));
    return {std::istreambuf_iterator<char>(file), {}};
  }
  void wait_for(const std::string& text) const {
    cli::wait_until(text, kPatience, [&] { return output().contains(text); });
  }
  std::string word_after(const std::string& label, const std::string& earlier = "") const {
    const std::string text = output();
    const std::size_t at = text.find(label, text.find(earlier)) + label.size();
    return text.substr(at, text.find_first_of(" \n", at) - at);
  }
  pid_t process_of(int id) const {
    return std::stoi(word_after("process ", "node " + std::to_string(id)));
  }
  RunResult client(const std::string& args) const {
    return run(args, "HOLDFAST_ENDPOINTS=" + word_after("HOLDFAST_ENDPOINTS="));
  }

 private:
  pid_t pid_ = 0;
};

TEST_F(Local, StoppedAndStartedAgain_HasItsData) {
  start();
  expect_exit(client("put k v"), 0, "OK");
  expect_exit(run("local --data " + path("store")), 1, "another `holdfast local` uses");
  const std::string taken = word_after("redis-cli -p ");
  expect_exit(run("local --port " + taken + " --data " + path("other")), 1, "port " + taken);
  EXPECT_FALSE(fs::exists(path("other")));
  EXPECT_EQ(stop(SIGINT), 0) << output();

  start("--password 'p@ss' -- --maxmemory 1gb");
  EXPECT_THAT(output(), testing::HasSubstr("the data that was in"));
  const std::string address = word_after("redis://");
  EXPECT_EQ(run("get k --timeout 1m --endpoints redis://:p%40ss@" + address).standard_output, "v");
  EXPECT_EQ(client("get k").code, 1);
  EXPECT_EQ(stop(SIGTERM), 0) << output();
}

TEST_F(Local, Killed_LeavesNoServer) {
  start();
  stop(SIGKILL);
  for (int id = 1; id <= 3; ++id) {
    // A process that has ended, even if nobody has collected its status, has no command line.
    cli::wait_until("the server to end", kPatience, [&] {
      return std::ifstream("/proc/" + std::to_string(process_of(id)) + "/cmdline").get() == EOF;
    });
  }
}

TEST_F(Local, NodeDies_IsReportedAndTheOthersGoOn) {
  start();
  ::kill(process_of(1), SIGKILL);
  wait_for("Node 1 runs again");
  ::kill(process_of(2), SIGALRM);
  wait_for("node 2 has failed");
  expect_exit(client("put k v"), 0, "OK");
  EXPECT_EQ(WEXITSTATUS(stop(SIGTERM)), 1);
}

TEST_F(Local, NodesCannotStart_TheirReasonIsShown) {
  expect_exit(run("local --port 0 --data " + path("store") + " -- --maxmemory huge"), 1,
              "'huge' is not a size");
}

TEST(ConfigRewrite, ServerWithAFile_DoesNotDenyIt) {
  Servers server({"--config=/dev/null"}, 1);
  EXPECT_THAT(server.ask(1, {"CONFIG", "REWRITE"}), testing::HasSubstr("edit the file"));
}

TEST(CommandLine, UnexpectedWords_AreExplainedWithoutAPassword) {
  for (const auto& [args, cause] :
       {std::pair{"server --pasword hunter2", "did you mean --password"},
        {"status --requirepass=hunter2", "did you mean --password"},
        {"status --password correct hunter2", "needs quotes"},
        {"status redis://:hunter2@localhost", "not expected"}}) {
    const RunResult result = run(args);
    expect_exit(result, 2, cause);
    EXPECT_THAT(result.output, testing::Not(testing::HasSubstr("hunter2")));
  }
  expect_exit(run("help member add"), 0, "--learner");
}

}  // namespace
}  // namespace holdfast::e2e
