#pragma once

#include <absl/functional/function_ref.h>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/stepped_task.hpp"
#include "json/rope.hpp"
#include "json/rules.hpp"
#include "json/scalars.hpp"

namespace holdfast::json {

// The maximum nesting depth of arrays and objects.
inline constexpr std::uint32_t kDepthMax = 128;

enum class Kind : std::uint8_t { kNull, kBoolean, kInteger, kDouble, kString, kArray, kObject };

// A part of a document's text, valid until the document changes.
struct Excerpt {
  Place begin;
  std::uint32_t size;
};

// A view of one value in a Document, valid until the document changes. All functions count their
// work (see WorkMeter). They are safe on malformed text, such as a partly received document.
class Value {
 public:
  explicit Value(const Block* root) : place_(root) {}

  Kind kind() const;
  bool is_array() const { return place_.byte() == '['; }
  bool is_object() const { return place_.byte() == '{'; }
  bool is_container() const { return is_array() || is_object(); }
  bool is_string() const { return place_.byte() == '"'; }
  bool is_number() const;

  // REQUIRES, for these three accessors: the value has the matching type.
  bool boolean() const { return place_.byte() == 't'; }
  Number number() const;
  std::string string() const;
  // Returns the number of array elements, object members, or string bytes. Takes O(log n).
  std::uint32_t size() const;

  // Returns the array element, or the value of the object member, at `index`. Returns nullopt if
  // there is none, or if this value is a scalar.
  std::optional<Value> child(std::uint32_t index) const;
  // Returns the sibling `distance` positions after this value. REQUIRES: distance > 0.
  std::optional<Value> next(std::uint32_t distance = 1) const;
  // Calls visit(child) for each child. Stops and returns false as soon as `visit` returns false.
  bool for_each(absl::FunctionRef<bool(const Value&)> visit) const;
  // Looks up a member by its label, which is the escaped name in the form `"name":`.
  std::optional<Value> member(std::string_view wanted, Rules rules = {}) const;
  // REQUIRES, for both functions: this value is a member of an object.
  std::string label() const;
  std::string name() const;

  // These return or append the value as compact JSON text.
  std::string text() const;
  void append_text(std::string& out) const;
  // Returns that text without copying it, but counts the same work.
  Excerpt excerpt() const;

  // Offsets in the text of the document. For a member, item_begin() includes the `"name":`.
  std::uint32_t item_begin() const { return begin() - label_bytes_; }
  std::uint32_t begin() const { return place_.offset(); }
  std::uint32_t end() const;
  std::uint32_t depth() const { return depth_; }  // the number of enclosing containers

 private:
  Value(const Place& place, std::uint32_t label_bytes, std::uint32_t depth)
      : place_(place), label_bytes_(label_bytes), depth_(depth) {}
  static std::optional<Value> item_after(Place place, std::uint32_t commas, bool has_label,
                                         std::uint32_t depth);
  bool has_children() const;
  std::string_view view(std::string& buffer) const;

  Place place_;
  std::uint32_t label_bytes_ = 0;
  std::uint32_t depth_ = 0;
};

// Deep equality. The order of members does not matter, but an integer never equals a double.
// Returns false if `limit` is reached.
bool are_equal(const Value& left, const Value& right, const PausingLimit& limit = WorkLimit(),
               Rules rules = {});

}  // namespace holdfast::json
