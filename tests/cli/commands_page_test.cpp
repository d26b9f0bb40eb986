#include <gtest/gtest.h>

#include <fstream>
#include <sstream>

#include "cli/commands.hpp"
#include "paths.hpp"

namespace holdfast::cli {
namespace {

TEST(CommandsPage, MatchesTheCommandTables) {
  std::ifstream file(tests_folder() + "/../docs/commands.md");
  std::ostringstream page;
  page << file.rdbuf();
  EXPECT_EQ(page.str(), commands_page()) << "regenerate it: holdfast commands >docs/commands.md";
}

}  // namespace
}  // namespace holdfast::cli
