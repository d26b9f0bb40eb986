#pragma once

#include <string>
#include <string_view>

namespace holdfast::tools::importing {

// How a key of the source differs from that of the target.
struct KeyDifference {
  std::string text = {};  // a phrase to follow the key's name; empty if the keys are equal
  // The JSON path of the first double that differs only in its last digit. Such a difference is
  // tolerated, and does not appear in `text`.
  std::string last_digit_at = {};
};

// Compares the texts of two documents. The order of an object's members is ignored, because
// deleting a member in Redis may reorder the others.
KeyDifference difference_of_documents(std::string_view source, std::string_view cluster);

}  // namespace holdfast::tools::importing
