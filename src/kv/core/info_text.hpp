#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "kv/core/batch.hpp"
#include "kv/core/reply.hpp"
#include "kv/core/text.hpp"

namespace holdfast::kv {

// Builds the reply to INFO: sections with a line "# Title" and lines "name:value".
class InfoText {
 public:
  // `asked` are the arguments of INFO. They must outlive this object.
  explicit InfoText(Args asked) : asked_(asked) {}

  // If the client has asked for this section, writes its title and returns true. Otherwise returns
  // false, and the caller must skip the section's lines. If `is_default` is false, a plain INFO
  // omits the section: the client must give its title, `all` or `everything`.
  [[nodiscard]] bool begin(std::string_view title, bool is_default = true) {
    const auto names_it = [&](std::string_view name) {
      return same_word(name, lower_case(title)) || (is_default && same_word(name, "default")) ||
             same_word(name, "all") || same_word(name, "everything");
    };
    if (asked_.empty() ? !is_default : std::ranges::none_of(asked_, names_it)) return false;
    text_.append(text_.empty() ? "# " : "\r\n# ").append(title).append("\r\n");
    return true;
  }
  void add(std::string_view name, std::string_view value) {
    text_.append(name).append(":").append(value).append("\r\n");
  }
  void add(std::string_view name, std::uint64_t value) { add(name, std::to_string(value)); }
  // Adds a line of the section Keyspace. `hashes` counts the hashes with fields that expire.
  void add_database(std::uint32_t number, std::uint64_t keys, std::uint64_t expiring,
                    std::uint64_t ttl_mean_ms, std::uint64_t hashes) {
    add("db" + std::to_string(number),
        "keys=" + std::to_string(keys) + ",expires=" + std::to_string(expiring) +
            ",avg_ttl=" + std::to_string(ttl_mean_ms) + ",subexpiry=" + std::to_string(hashes));
  }
  Reply take() { return Reply::verbatim(std::move(text_)); }

 private:
  Args asked_;
  std::string text_;
};

}  // namespace holdfast::kv
