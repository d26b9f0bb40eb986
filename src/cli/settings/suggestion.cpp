#include "cli/settings/suggestion.hpp"

#include <algorithm>
#include <numeric>
#include <utility>

#include "cli/settings/values.hpp"

namespace holdfast::cli {

namespace {

std::string letters_of(std::string_view name) {
  std::string letters = in_lower_case(name);
  std::erase_if(letters, [](char c) { return c == '-' || c == '_'; });
  return letters;
}

// The Levenshtein distance.
std::size_t edits_between(const std::string& a, const std::string& b) {
  std::vector<std::size_t> row(b.size() + 1);
  std::iota(row.begin(), row.end(), 0);
  for (const char letter : a) {
    std::size_t diagonal = row[0]++;
    for (std::size_t j = 1; j <= b.size(); ++j) {
      const std::size_t replaced = diagonal + (letter == b[j - 1] ? 0 : 1);
      diagonal = std::exchange(row[j], std::min({replaced, row[j] + 1, row[j - 1] + 1}));
    }
  }
  return row.back();
}

}  // namespace

std::optional<std::string> probably_meant(std::string_view name,
                                          const std::vector<std::string>& names) {
  const std::string typed = letters_of(name);
  for (const auto& [other, own] : {std::pair{"requirepass", "password"},
                                   {"pass", "password"},
                                   {"dir", "data"},
                                   {"datadir", "data"},
                                   {"nodeid", "id"},
                                   {"bind", "listen"},
                                   {"port", "listen"},
                                   {"port", "endpoints"},
                                   {"host", "endpoints"},
                                   {"url", "endpoints"},
                                   {"cacert", "tls-ca-cert-file"}}) {
    if (typed == other && std::ranges::find(names, own) != names.end()) return own;
  }
  std::optional<std::string> best;
  std::size_t edits_max = std::min<std::size_t>(2, typed.size() / 3) + 1;
  for (const std::string& known : names) {
    const std::size_t edits = edits_between(typed, letters_of(known));
    if (edits >= edits_max) continue;
    best = known;
    edits_max = edits;
  }
  return best;
}

}  // namespace holdfast::cli
