#pragma once

#include <string>
#include <string_view>
#include <vector>

// The text encodings of S3's requests and responses.
namespace holdfast::tools::bucket {

// Percent-encodes all bytes except letters, digits and -._~. path_encoded() also keeps slashes.
std::string uri_encoded(std::string_view bytes);
std::string path_encoded(std::string_view bytes);
// Decodes %XX, and + as a space. Throws Trouble if a % lacks its digits.
std::string uri_decoded(std::string_view text);
std::string md5_in_base64(std::string_view bytes);

// An element of an XML document, without its attributes.
struct Xml {
  std::string name = {};
  std::string text = {};
  std::vector<Xml> children = {};

  // Returns the root, or an element without a name if the document is malformed or cut off.
  static Xml parse(std::string_view document);
  // Returns the text of the first element named `wanted`, at any depth, or "" if there is none.
  std::string text_of(std::string_view wanted) const;
};

}  // namespace holdfast::tools::bucket
