#include "server/process_info.hpp"

#include <gtest/gtest.h>

#include <future>

namespace holdfast::server {
namespace {

double main_thread_seconds() {
  double sum = 0;
  for (const auto& [name, value] : process_info(1, Allocator::kOther)) {
    if (name.ends_with("_main_thread")) sum += std::stod(value);
  }
  return sum;
}

TEST(ProcessInfo, AskedOnAnotherThread_HasTheTimeOfTheMainThread) {
  while (main_thread_seconds() < 0.1) {
  }
  const double seen = std::async(std::launch::async, main_thread_seconds).get();
  EXPECT_GT(seen, 0.05);
  EXPECT_LE(seen, main_thread_seconds());
}

}  // namespace
}  // namespace holdfast::server
