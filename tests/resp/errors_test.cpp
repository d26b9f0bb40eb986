#include "resp/errors.hpp"

#include <gtest/gtest.h>

#include <string>

namespace holdfast::resp {
namespace {

TEST(Errors, TextOfEachRow_IsRecognizedAsThatRow) {
  for (const ErrorRow& row : error_rows()) {
    std::string text(row.text);
    for (std::size_t at = 0; (at = text.find("{}")) != std::string::npos;) text.replace(at, 2, "7");
    EXPECT_EQ(classify_error(text).code, row.code) << text;
  }
}

TEST(Errors, Details_AreWrittenAndFoundAgain) {
  const std::string text = error_text(ErrorCode::kMoved, {"12", "[::1]:7001"});
  EXPECT_EQ(text, "MOVED 12 [::1]:7001");
  EXPECT_EQ(error_detail(text, 1), "[::1]:7001");
  EXPECT_EQ(error_detail(text, 2), "");
}

TEST(Errors, QuotedError_IsFoundAgainWithItsCommand) {
  const std::string text = exec_abort_text({"ERR no such key (command 1)", 3});
  EXPECT_EQ(text,
            "EXECABORT Transaction discarded because of: ERR no such key (command 1) (command 3)");
  EXPECT_EQ(quoted_error(text).text, "ERR no such key (command 1)");
  EXPECT_EQ(quoted_error(text).command, 3u);
  const std::string plain = exec_abort_text({"ERR x (command y)"});
  EXPECT_EQ(quoted_error(plain).text, "ERR x (command y)");
  EXPECT_EQ(quoted_error("ERR x (command 3)").command, std::nullopt);
}

TEST(Errors, SimilarWord_IsAnotherError) {
  EXPECT_EQ(classify_error("BUSYKEY Target key name already exists.").code, ErrorCode::kOther);
  EXPECT_EQ(classify_error("").code, ErrorCode::kOther);
}

TEST(Errors, UsersTextInAnError_DoesNotChangeItsCode) {
  EXPECT_EQ(classify_error("ERR unknown command 'x is longer than the limit of y'").code,
            ErrorCode::kUnknownCommand);
}

}  // namespace
}  // namespace holdfast::resp
