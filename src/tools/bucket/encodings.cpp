#include "tools/bucket/encodings.hpp"

#include <absl/strings/escaping.h>
#include <openssl/evp.h>

#include <array>
#include <boost/property_tree/detail/rapidxml.hpp>
#include <boost/url/encode.hpp>
#include <boost/url/pct_string_view.hpp>
#include <boost/url/rfc/unreserved_chars.hpp>

#include "base/check.hpp"
#include "tools/bucket/path.hpp"

namespace holdfast::tools::bucket {
namespace {

// RapidXML is used directly, because that compiles much faster than Boost's property trees.
namespace rapidxml = boost::property_tree::detail::rapidxml;

Xml element_of(const rapidxml::xml_node<char>& node) {
  Xml element{{node.name(), node.name_size()}, {node.value(), node.value_size()}};
  for (const auto* child = node.first_node(); child != nullptr; child = child->next_sibling()) {
    if (child->type() == rapidxml::node_element) element.children.push_back(element_of(*child));
  }
  return element;
}

}  // namespace

std::string uri_encoded(std::string_view bytes) {
  return boost::urls::encode(bytes, boost::urls::unreserved_chars);
}

std::string path_encoded(std::string_view bytes) {
  return boost::urls::encode(bytes, boost::urls::unreserved_chars + '/');
}

std::string uri_decoded(std::string_view text) {
  const auto encoded = boost::urls::make_pct_string_view(text);
  if (!encoded) throw Trouble("the bucket lists a name that is not percent-encoded");
  return encoded->decode({/*space_as_plus_=*/true});
}

std::string md5_in_base64(std::string_view bytes) {
  std::array<char, 16> digest{};
  CHECK(EVP_Q_digest(nullptr, "MD5", "-fips", bytes.data(), bytes.size(),
                     reinterpret_cast<unsigned char*>(digest.data()), nullptr) == 1);
  return absl::Base64Escape({digest.data(), digest.size()});
}

// The document may have leading whitespace, which S3 sends during a long operation.
Xml Xml::parse(std::string_view document) {
  std::string changed(document);  // the parser works in place
  rapidxml::xml_document<char> parsed;
  try {
    parsed.parse<rapidxml::parse_validate_closing_tags>(changed.data());
  } catch (const rapidxml::parse_error&) {
    return {};
  }
  return parsed.first_node() == nullptr ? Xml() : element_of(*parsed.first_node());
}

std::string Xml::text_of(std::string_view wanted) const {
  for (const Xml& child : children) {
    std::string found = child.name == wanted ? child.text : child.text_of(wanted);
    if (!found.empty()) return found;
  }
  return {};
}

}  // namespace holdfast::tools::bucket
