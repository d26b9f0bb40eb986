#pragma once

#include <fstream>
#include <sstream>
#include <stdexcept>
#include <string>
#include <vector>

// Reads the files with the cases of the benchmark. commands.txt describes their form.

namespace holdfast::work_bench {

struct Case {
  std::string name;
  std::string setup;
  std::string body;
  bool is_transaction = false;
};

// A group of cases that run on the same data, which the Lua code in `fillers` creates.
struct Section {
  std::string name;
  std::vector<std::string> fillers = {};
  std::vector<Case> cases = {};
};

inline std::string text_of_file(const std::string& path) {
  const std::ifstream file(path);
  if (!file) throw std::runtime_error("can't read " + path);
  std::ostringstream text;
  text << file.rdbuf();
  return text.str();
}

inline Case parse_case(const std::string& section, const std::string& line) {
  Case found{.name = section + ": " + line, .setup = "", .body = line};
  if (const std::size_t bar = line.find(" | "); bar != std::string::npos) {
    found.setup = line.substr(0, bar);
    found.body = line.substr(bar + 3);
  }
  found.is_transaction = found.body.starts_with('{');
  return found;
}

inline std::vector<Section> read_sections(const std::string& path) {
  std::vector<Section> sections;
  std::istringstream lines(text_of_file(path));
  for (std::string line; std::getline(lines, line);) {
    if (line.empty() || line.starts_with("--")) continue;
    if (line.starts_with('[')) {
      sections.push_back({.name = line.substr(1, line.size() - 2)});
    } else if (sections.empty()) {
      throw std::runtime_error(path + " must begin with a [section]");
    } else if (line.starts_with('>')) {
      sections.back().fillers.push_back(line.substr(1));
    } else {
      sections.back().cases.push_back(parse_case(sections.back().name, line));
    }
  }
  return sections;
}

}  // namespace holdfast::work_bench
