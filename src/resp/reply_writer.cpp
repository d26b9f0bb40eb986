#include "resp/reply_writer.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <concepts>

#include "base/double_text.hpp"

namespace holdfast::resp {
namespace {

void put_number(char type, std::integral auto number, std::string& out) {
  std::array<char, 24> line{type};
  char* end = std::to_chars(line.data() + 1, line.data() + line.size() - 2, number).ptr;
  *end++ = '\r';
  *end++ = '\n';
  out.append(line.data(), static_cast<std::size_t>(end - line.data()));
}

}  // namespace

void ReplyWriter::line(char type, std::string_view text) {
  out_ += type;
  for (const char c : text) out_ += c == '\r' || c == '\n' ? ' ' : c;
  out_ += "\r\n";
}

void ReplyWriter::status(std::string_view text) {
  line('+', text);
}
void ReplyWriter::error(std::string_view text) {
  line('-', text.substr(0, text.find_last_not_of("\r\n") + 1));
}
void ReplyWriter::integer(std::int64_t value) {
  put_number(':', value, out_);
}

void ReplyWriter::bulk(std::string_view bytes) {
  constexpr std::size_t kFrameBytesMax = 32;
  const std::size_t begin = out_.size();
  out_.resize_and_overwrite(begin + bytes.size() + kFrameBytesMax, [&](char* out, std::size_t) {
    char* at = out + begin;
    *at++ = '$';
    at = std::to_chars(at, out + begin + kFrameBytesMax, bytes.size()).ptr;
    at = std::copy_n("\r\n", 2, at);
    at += bytes.copy(at, bytes.size());
    return static_cast<std::size_t>(std::copy_n("\r\n", 2, at) - out);
  });
}

void ReplyWriter::null() {
  out_ += resp3() ? "_\r\n" : "$-1\r\n";
}
void ReplyWriter::null_array() {
  out_ += resp3() ? "_\r\n" : "*-1\r\n";
}

void ReplyWriter::boolean(bool value) {
  if (resp3()) {
    out_ += value ? "#t\r\n" : "#f\r\n";
  } else {
    integer(value ? 1 : 0);
  }
}

void ReplyWriter::number(double value) {
  number(DoubleText(value).view());
}
void ReplyWriter::number(std::string_view digits) {
  resp3() ? line(',', digits) : bulk(digits);
}

void ReplyWriter::big_number(std::string_view digits) {
  resp3() ? line('(', digits) : bulk(digits);
}

void ReplyWriter::verbatim(std::string_view text) {
  if (!resp3()) return bulk(text);
  put_number('=', text.size() + 4, out_);
  out_ += "txt:";
  out_ += text;
  out_ += "\r\n";
}

void ReplyWriter::array(std::size_t size) {
  put_number('*', size, out_);
}
void ReplyWriter::map(std::size_t size) {
  put_number(resp3() ? '%' : '*', resp3() ? size : size * 2, out_);
}
void ReplyWriter::push(std::size_t size) {
  put_number(resp3() ? '>' : '*', size, out_);
}
void ReplyWriter::set(std::size_t size) {
  put_number(resp3() ? '~' : '*', size, out_);
}

}  // namespace holdfast::resp
