#include "tools/bucket/answer.hpp"

#include <gtest/gtest.h>

namespace holdfast::tools::bucket {
namespace {

constexpr const char* kMaintenancePage =
    "<!DOCTYPE html>\n<html><title>Back soon</title><hr></html>";

TEST(BucketAnswer, ProxyAnswers_ItIsAnOutageForEachRequest) {
  const std::vector<Request> requests{
      {"GET"}, {"PUT"}, {"POST"}, {"DELETE"}, {"GET", "/", {{"list-type", "2"}}}};
  const std::vector<Response> responses{
      {404},
      {412},
      {501},
      {200},
      {404, {}, "404 page not found"},
      {404, {{"x-amz-request-id", "1"}}, kMaintenancePage},
      {403, {}, kMaintenancePage},
      {522, {}, "error code: 522"},
      {200, {}, "<html><p>Back soon</p></html>"},
      {200, {{"etag", "1"}}, kMaintenancePage},
      {200, {{"etag", "1"}, {"content-type", "text/plain"}}, "Back soon"},
      {206, {{"etag", "1"}, {"content-type", "text/html"}}, "<"}};
  for (const Request& request : requests) {
    for (const Response& response : responses) {
      const Answer answer = Answer::to(request, response);
      EXPECT_TRUE(answer.is_foreign && answer.error.empty() && answer.is_outage(false))
          << request.method << " " << response.status << " " << response.body;
    }
  }
}

TEST(BucketAnswer, S3OmitsTheErrorBody_TheStatusGivesTheCode) {
  const Headers headers{{"x-amz-request-id", "1"}};
  EXPECT_EQ(Answer::to({"GET"}, {404, headers}).error, "NoSuchKey");
  EXPECT_EQ(Answer::to({"PUT"}, {412, headers}).error, "PreconditionFailed");
  EXPECT_EQ(Answer::to({"GET"}, {416, headers, "invalid range"}).error, "InvalidRange");
}

TEST(BucketAnswer, RangeOfAnObjectLooksLikeAPage_ItIsData) {
  EXPECT_FALSE(Answer::to({"GET"}, {206, {{"etag", "1"}}, kMaintenancePage}).is_foreign);
}

TEST(BucketAnswer, ProxyRedirects_ItIsAnOutageOnlyIfTheEndpointHasWorked) {
  const Answer answer = Answer::to({"GET"}, {302, {}, kMaintenancePage});
  EXPECT_FALSE(answer.is_outage(false));
  EXPECT_TRUE(answer.is_outage(true));
  EXPECT_EQ(answer.description(), "like a proxy, not like S3 (status 302): Back soon");
}

}  // namespace
}  // namespace holdfast::tools::bucket
