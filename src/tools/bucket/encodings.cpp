#include "tools/bucket/encodings.hpp"

#include <absl/strings/ascii.h>
#include <absl/strings/escaping.h>
#include <fmt/format.h>
#include <openssl/evp.h>

#include <array>
#include <boost/property_tree/detail/rapidxml.hpp>

#include "base/check.hpp"
#include "base/integer.hpp"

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

std::string uri_encoded(std::string_view bytes, std::string_view kept) {
  std::string text;
  for (const char c : bytes) {
    if (absl::ascii_isalnum(c) || std::string_view("-._~").contains(c) || kept.contains(c)) {
      text += c;
    } else {
      text += fmt::format("%{:02X}", static_cast<unsigned char>(c));
    }
  }
  return text;
}

std::string uri_decoded(std::string_view text) {
  std::string bytes;
  for (std::size_t at = 0; at < text.size(); ++at) {
    const auto code = text[at] == '%' && at + 2 < text.size()
                          ? parse_unsigned<std::uint8_t>(text.substr(at + 1, 2), 16)
                          : std::nullopt;
    if (code) {
      bytes += static_cast<char>(*code);
      at += 2;
    } else {
      bytes += text[at] == '+' ? ' ' : text[at];
    }
  }
  return bytes;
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
