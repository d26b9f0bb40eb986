#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace holdfast::resp {

enum class Protocol : std::uint8_t { kResp2 = 2, kResp3 = 3 };

// Appends replies to a string. A type that RESP2 lacks is written as the nearest type that it has:
// a map as a flat array, a push or a set as an array, a verbatim string, a double or a big number
// as a bulk string, and a boolean as 0 or 1.
class ReplyWriter {
 public:
  ReplyWriter(std::string& out, Protocol protocol) : out_(out), protocol_(protocol) {}

  bool resp3() const { return protocol_ == Protocol::kResp3; }

  // Each writes `text` as one line. Line ends in `text` become spaces; otherwise a text that quotes
  // a client's bytes could forge another reply.
  void status(std::string_view text);
  void error(std::string_view text);

  void raw(std::string_view encoded) { out_ += encoded; }
  void integer(std::int64_t value);
  void bulk(std::string_view bytes);
  void null();
  void null_array();  // "*-1" in RESP2, the same as null() in RESP3
  void boolean(bool value);
  void number(double value);
  void number(std::string_view digits);
  void big_number(std::string_view digits);
  void verbatim(std::string_view text);

  // Each begins an aggregate of `size` elements, or of `size` pairs for a map. The caller writes
  // the elements next.
  void array(std::size_t size);
  void map(std::size_t size);
  void push(std::size_t size);
  void set(std::size_t size);

 private:
  void line(char type, std::string_view text);

  std::string& out_;
  Protocol protocol_;
};

// Appends a request in the form that clients send: an array of bulk strings.
template <class Range>
void write_request(const Range& args, std::string& out) {
  ReplyWriter writer(out, Protocol::kResp2);
  writer.array(std::size(args));
  for (const auto& arg : args) writer.bulk(arg);
}

}  // namespace holdfast::resp
