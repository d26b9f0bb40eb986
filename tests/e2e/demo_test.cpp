#include <csignal>

#include "e2e/program.hpp"
#include "paths.hpp"

namespace holdfast::e2e {
namespace {

class Demo : public TemporaryFolder {
 protected:
  // There is only one `timeout`: a second one that is interrupted while it starts the demo may
  // leave the demo running.
  RunResult run_demo(const std::string& timeout) {
    return sh("TMPDIR=" + folder_.string() + " timeout " + timeout + " " + tested_binary() +
              " demo");
  }
};

TEST_F(Demo, Interrupted_LeavesNothingBehind) {
  for (int ms = 5; ms < 1000; ms += 1 + ms / 2) {
    const std::string after = std::to_string(ms / 1000.0);
    const RunResult result = run_demo("--preserve-status --signal=INT " + after);
    EXPECT_EQ(result.code, 128 + SIGINT) << result.output;
    EXPECT_TRUE(fs::is_empty(folder_)) << after;
  }
}

TEST_F(Demo, RunToItsEnd_PassesAndLeavesNothingBehind) {
  const RunResult result = run_demo("1800");
  expect_exit(result, 0, "demo: 11 of 11 steps passed\n");
  EXPECT_TRUE(fs::is_empty(folder_));
}

}  // namespace
}  // namespace holdfast::e2e
