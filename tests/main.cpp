// One test binary contains the tests of several folders. To run only the tests of tests/FOLDER,
// call the binary through the symlink test_FOLDER, or pass --gtest_filter=test_FOLDER.

#include <gtest/gtest.h>

#include <ctime>
#include <iostream>
#include <string>
#include <string_view>

namespace {

constexpr std::string_view kFolderPrefix = "test_";

// Restricts the GoogleTest filter to the suites of one folder; `name` is "test_FOLDER". Returns
// false if a suite has tests both inside and outside of the folder.
bool keep_to_folder(const std::string& name, std::string filter) {
  const std::string folder = "tests/" + name.substr(kFolderPrefix.size()) + "/";
  const testing::UnitTest& all = *testing::UnitTest::GetInstance();
  if (!filter.contains('-')) filter += '-';
  for (int at = 0; at < all.total_test_suite_count(); ++at) {
    const testing::TestSuite& suite = *all.GetTestSuite(at);
    int inside = 0;
    for (int test = 0; test < suite.total_test_count(); ++test)
      inside += std::string_view(suite.GetTestInfo(test)->file()).contains(folder) ? 1 : 0;
    if (inside == 0) {
      filter += ":" + std::string(suite.name()) + ".*";
    } else if (inside != suite.total_test_count()) {
      std::cerr << folder << " and another folder both have a suite " << suite.name() << '\n';
      return false;
    }
  }
  GTEST_FLAG_SET(filter, filter);
  return true;
}

// Adds the CPU time of each test to the report, so that scripts/test can name the expensive ones.
class CostRecorder : public testing::EmptyTestEventListener {
  void OnTestStart(const testing::TestInfo&) override { begin_ = std::clock(); }
  void OnTestEnd(const testing::TestInfo&) override {
    const double seconds = static_cast<double>(std::clock() - begin_) / CLOCKS_PER_SEC;
    testing::Test::RecordProperty("cpu_seconds", testing::PrintToString(seconds));
  }

  std::clock_t begin_ = 0;
};

}  // namespace

int main(int argc, char** argv) {
  testing::InitGoogleTest(&argc, argv);
  const std::string path = argv[0];
  const std::string program = path.substr(path.rfind('/') + 1);
  const std::string filter = GTEST_FLAG_GET(filter);
  if (filter.starts_with(kFolderPrefix) && !keep_to_folder(filter, "*")) return 1;
  if (program.starts_with(kFolderPrefix) && !keep_to_folder(program, filter)) return 1;
  testing::UnitTest::GetInstance()->listeners().Append(new CostRecorder);
  return RUN_ALL_TESTS();
}
