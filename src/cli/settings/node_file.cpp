#include "cli/settings/node_file.hpp"

#include "cli/settings/rows.hpp"

namespace holdfast::cli {

NodeFile::NodeFile(const std::string& path) {
  add_rows(settings_, options_, members_);
  settings_.collect_file(path);
}

const config::Options& NodeFile::read(std::initializer_list<const char*> names) {
  for (const char* name : names) settings_.read(name);
  return options_;
}

}  // namespace holdfast::cli
