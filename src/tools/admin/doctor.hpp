#pragma once

#include <string>
#include <vector>

#include "health/checks.hpp"
#include "tools/common/environment.hpp"

namespace holdfast::tools {

struct Diagnosis {
  health::View view;  // has no members if no node has answered
  std::vector<health::Problem> problems;
  std::vector<std::string> notes;  // about members that only the others hear

  std::string text() const;
  int exit_code() const;
};

// Asks the nodes that the user has named, and then the other members.
Diagnosis diagnose(Environment& environment, const Endpoints& endpoints);

}  // namespace holdfast::tools
