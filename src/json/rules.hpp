#pragma once

namespace holdfast::json {

// The JSON behaviour (results, errors and counted work) that depends on the version of the rules
// for log entries; see kv/core/rules.hpp. The defaults are those of the newest version.
struct Rules {
  bool names_causes = true;  // parse errors are specific; if false, most say "syntax error"
  bool has_patterns = true;  // path filters support regular expressions (=~)
  // NameFilters let a lookup skip most of a large object, so the lookup's counted work is capped.
  bool has_name_filters = true;
  // A regular expression counts only the parts of it that can be active at once; if false, all.
  bool counts_active_parts = true;
};

}  // namespace holdfast::json
