#include "paths.hpp"

namespace holdfast {

std::string tests_folder() {
  return HOLDFAST_TESTS_DIR;
}

std::string tested_binary() {
  return HOLDFAST_BINARY;
}

}  // namespace holdfast
