#include "base/version.hpp"

namespace holdfast {

std::string version_number() {
  return HOLDFAST_VERSION;
}

}  // namespace holdfast
