#include "base/patience.hpp"

namespace holdfast {

namespace {

int patience_factor = 1;

}  // namespace

Duration stretched(Duration patience) {
  return patience_factor * patience;
}

void stretch_patience(int factor) {
  patience_factor = factor;
}

}  // namespace holdfast
