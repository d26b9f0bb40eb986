#include "e2e/program.hpp"

#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cstdio>
#include <cstdlib>
#include <fstream>
#include "paths.hpp"

namespace holdfast::e2e {

RunResult sh(const std::string& command) {
  std::string errors_file = fs::temp_directory_path() / "holdfast-stderr-XXXXXX";
  ::close(::mkstemp(errors_file.data()));
  FILE* pipe = ::popen(("exec 2>'" + errors_file + "'; " + command).c_str(), "r");
  RunResult result;
  std::array<char, 4096> buffer;
  while (const std::size_t size = std::fread(buffer.data(), 1, buffer.size(), pipe)) {
    result.standard_output.append(buffer.data(), size);
  }
  result.code = WEXITSTATUS(::pclose(pipe));
  std::ifstream errors(errors_file);
  result.output = result.standard_output + std::string(std::istreambuf_iterator<char>(errors), {});
  fs::remove(errors_file);
  return result;
}

RunResult run(const std::string& args, const std::string& prefix, int seconds) {
  return sh(prefix + " timeout " + std::to_string(seconds) + " " + tested_binary() + " " + args);
}

void expect_exit(const RunResult& result, int code, const std::string& text) {
  EXPECT_EQ(result.code, code) << result.output;
  EXPECT_THAT(result.output, testing::HasSubstr(text));
}

TemporaryFolder::TemporaryFolder() {
  std::string name = fs::temp_directory_path() / "holdfast-test-XXXXXX";
  folder_ = ::mkdtemp(name.data());
}

TemporaryFolder::~TemporaryFolder() {
  fs::remove_all(folder_);
}

void TemporaryFolder::write(const std::string& name, const std::string& text) {
  std::ofstream(path(name)) << text;
}

}  // namespace holdfast::e2e
