#include "server/monitoring/metrics.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace holdfast::server {
namespace {

using testing::HasSubstr;

node::Sample sample_of_one_node() {
  return {.view = {.observer = NodeId(1),
                   .cluster = 7,
                   .members = {{.id = NodeId(1), .is_up = true, .facts = health::Facts()}}}};
}

TEST(Metrics, TimesAndAnOddName_AreCumulativeAndEscaped) {
  Histogram<16> times;
  for (const int us : {63, 64, 100'000'000}) times.add(Duration(us));
  node::Sample sample = sample_of_one_node();
  sample.host.syncs = health::Buckets::of(times, 0);
  sample.host.certificates = {{"a\"\n", 1'800'000'000}};
  const std::string text = metrics_text(&sample, true, {});
  for (const char* line : {R"(sync_duration_seconds_bucket{le="6.4e-05"} 1)",
                           R"(sync_duration_seconds_bucket{le="16.777216"} 2)",
                           R"(sync_duration_seconds_bucket{le="+Inf"} 3)",
                           R"({depth="0",name="a\"\\x0a"} 1800000000)"}) {
    EXPECT_THAT(text, HasSubstr(line + std::string("\n")));
  }
}

TEST(Metrics, FigureIsATime_IsShownInSeconds) {
  node::Sample sample = sample_of_one_node();
  sample.figures = {
      {.value = Duration(1'500'000), .metric = "wait_seconds_total", .help = "Waits."},
      {.value = std::string("a text"), .info = "only_in_info"}};
  EXPECT_THAT(metrics_text(&sample, true, {}),
              HasSubstr("# HELP holdfast_wait_seconds_total Waits.\n"
                        "# TYPE holdfast_wait_seconds_total counter\n"
                        "holdfast_wait_seconds_total 1.5\n"));
}

}  // namespace
}  // namespace holdfast::server
