#pragma once

#include <concepts>
#include <optional>
#include <string>
#include <tuple>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

#include "base/codec.hpp"
#include "base/time.hpp"

// FieldWriter and FieldReader encode the values that nodes send each other. A struct lists its
// fields once, in their order on the wire:
//
//   static auto fields(auto& m) { return std::tie(m.number, m.name); }
//
// A derived class may add overloads for further types, which then also work inside structs and
// containers. A decoded std::string_view points into the input. A decoded enum may have any value.

namespace holdfast::wire {

template <class T>
concept ListsFields = requires(T& value) {
  T::fields(value);
};
template <class T>
concept EncodesItself = !ListsFields<T> && requires(const T& value, Writer& out, Reader& in) {
  value.encode(out);
  { T::decode(in) } -> std::same_as<T>;
};
template <class T>
concept Enumeration = std::is_enum_v<T>;

class FieldWriter {
 public:
  explicit FieldWriter(std::string& bytes) : out_(bytes) {}
  explicit FieldWriter(Writer out) : out_(out) {}

  template <std::integral T>
  void put(T number) {
    out_.put(static_cast<std::make_unsigned_t<T>>(number));
  }
  void put(bool flag) { out_.put(static_cast<std::uint8_t>(flag)); }
  void put(Enumeration auto value) { put(std::to_underlying(value)); }
  template <class Tag>
  void put(Strong<Tag> id) {
    out_.put(id);
  }
  void put(Duration time) { put(time.count()); }
  void put(std::string_view text) { out_.put_bytes(text); }
  void put(const std::string& text) { out_.put_bytes(text); }
  void put(const EncodesItself auto& value) { value.encode(out_); }
  template <class T>
  void put(this auto&& self, const std::optional<T>& value) {
    self.put(value.has_value());
    if (value) self.put(*value);
  }
  template <class T>
  void put(this auto&& self, const std::vector<T>& items) {
    self.put(static_cast<std::uint32_t>(items.size()));
    for (const T& item : items) self.put(item);
  }
  template <class... Ts>
  void put(this auto&& self, const std::variant<Ts...>& any) {
    self.put(static_cast<std::uint8_t>(any.index()));
    std::visit([&](const auto& value) { self.put(value); }, any);
  }
  template <class... Ts>
  void put(this auto&& self, const std::tuple<Ts&...>& fields) {
    std::apply([&](const auto&... field) { (self.put(field), ...); }, fields);
  }
  template <ListsFields T>
  void put(this auto&& self, const T& value) {
    self.put(T::fields(value));
  }

  Writer& writer() { return out_; }

 private:
  Writer out_;
};

// Malformed input makes the Reader fail.
class FieldReader {
 public:
  explicit FieldReader(Reader& in) : in_(in) {}

  template <std::integral T>
  void get(T& number) {
    number = static_cast<T>(in_.get<std::make_unsigned_t<T>>());
  }
  void get(bool& flag) {
    const std::uint8_t value = in_.u8();
    if (value > 1) in_.fail();
    flag = value == 1;
  }
  template <Enumeration T>
  void get(T& value) {
    value = static_cast<T>(in_.get<std::make_unsigned_t<T>>());
  }
  template <class Tag>
  void get(Strong<Tag>& id) {
    id = in_.id<Strong<Tag>>();
  }
  void get(Duration& time) { time = Duration(in_.i64()); }
  void get(std::string_view& text) { text = in_.bytes(); }
  void get(std::string& text) { text = in_.bytes(); }
  template <EncodesItself T>
  void get(T& value) {
    value = T::decode(in_);
  }
  template <class T>
  void get(this auto&& self, std::optional<T>& value) {
    bool has_value = false;
    self.get(has_value);
    value.reset();
    if (has_value) self.get(value.emplace(T{}));
  }
  // The vector grows item by item, so that a bogus count can't cause a huge allocation.
  template <class T>
  void get(this auto&& self, std::vector<T>& items) {
    Reader& in = self.reader();
    std::uint32_t left = in.u32();
    if (left > in.remaining()) in.fail();
    for (items.clear(); left > 0 && in.ok(); --left) self.get(items.emplace_back());
  }
  template <class... Ts>
  void get(this auto&& self, std::variant<Ts...>& any) {
    self.template get_alternative<0>(self.reader().u8(), any);
  }
  template <class... Ts>
  void get(this auto&& self, const std::tuple<Ts&...>& fields) {
    std::apply([&](auto&... field) { (self.get(field), ...); }, fields);
  }
  template <ListsFields T>
  void get(this auto&& self, T& value) {
    self.get(T::fields(value));
  }

  Reader& reader() const { return in_; }

 private:
  template <std::size_t First, class Variant>
  void get_alternative(this auto& self, std::size_t index, Variant& any) {
    if constexpr (First == std::variant_size_v<Variant>) {
      self.reader().fail();
    } else if (index == First) {
      self.get(any.template emplace<First>(std::variant_alternative_t<First, Variant>{}));
    } else {
      self.template get_alternative<First + 1>(index, any);
    }
  }

  Reader& in_;
};

}  // namespace holdfast::wire
