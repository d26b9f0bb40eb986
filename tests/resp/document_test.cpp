#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <fstream>
#include <map>
#include <regex>
#include <string>

#include "paths.hpp"
#include "resp/errors.hpp"

namespace holdfast::resp {
namespace {

// Maps each error in the table of docs/clients.md to "no" or "perhaps".
std::map<std::string, std::string> documented_outcomes() {
  const std::regex row(R"(^\| `([A-Z]+)`[^|]*\| \**(no|perhaps)\b)");
  std::map<std::string, std::string> outcomes;
  std::ifstream page(tests_folder() + "/../docs/clients.md");
  for (std::string line; std::getline(page, line);) {
    if (std::smatch found; std::regex_search(line, found, row)) outcomes[found[1]] = found[2];
  }
  return outcomes;
}

TEST(ClientsDocument, ErrorsThatMayBeRepeated_HaveTheOutcomesOfTheTable) {
  std::map<std::string, std::string> expected{{"CROSSSLOT", "no"}, {"EXECABORT", "no"}};
  // The last row with a first word is its general case.
  for (const ErrorRow& row : error_rows()) {
    const bool is_of_redis = row.code == ErrorCode::kBusy || row.code == ErrorCode::kNoMasterLink;
    const std::string word(row.text.substr(0, row.text.find(' ')));
    if (row.repeat == ErrorRow::Repeat::kUseless || is_of_redis || word == "ERR") continue;
    expected[word] = row.executed == ErrorRow::Executed::kNo ? "no" : "perhaps";
  }
  EXPECT_THAT(documented_outcomes(), testing::ContainerEq(expected));
}

}  // namespace
}  // namespace holdfast::resp
