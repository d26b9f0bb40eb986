#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "kv/core/reply.hpp"
#include "script/commands.hpp"

namespace holdfast::kv {

// Writes the reply of a command for a script. The number of a message's receivers differs from node
// to node, so scripts get 0 instead.
void write_to(script::ReplySink& out, script::Protocol protocol, std::uint32_t rules,
              const Reply& reply);

// Makes a Reply of what a script returns.
class ScriptReply final : public script::ReplySink {
 public:
  // If the reply gets longer than `bytes_max`, writing to it throws script::LimitReached, and the
  // result is an error. A script can return one large value a million times.
  explicit ScriptReply(std::size_t bytes_max) : bytes_max_(bytes_max) {}

  // REQUIRES: a complete reply was written.
  Reply take() { return std::move(reply_); }

  void null() override { add(Reply::null()); }
  void integer(std::int64_t value) override { add(Reply::integer(value)); }
  void bulk(std::string_view bytes) override { add(Reply::bulk_of(bytes)); }
  void status(std::string_view text) override { add(Reply::status(std::string(text))); }
  void error(std::string_view text) override { add(Reply::error(std::string(text))); }
  void array(std::size_t count) override { open(Reply::array({}), count); }
  void map(std::size_t count) override { open(Reply::map({}), 2 * count); }
  void set(std::size_t count) override { open(Reply::set({}), count); }
  void boolean(bool value) override { add({Reply::Boolean{value}}); }
  void number(double value) override;
  void big_number(std::string_view digits) override {
    add({Reply::BigNumber{std::string(digits)}});
  }
  void verbatim(std::string_view /*format*/, std::string_view text) override {
    add(Reply::verbatim(std::string(text)));
  }

 private:
  // An array, map or set that still lacks elements.
  struct Open {
    Reply reply;
    std::size_t left;
  };

  void open(Reply empty, std::size_t count);
  void add(Reply reply);

  std::size_t bytes_max_;
  std::size_t bytes_ = 0;
  std::size_t arrays_ = 0;
  std::vector<Open> open_;
  Reply reply_;
};

}  // namespace holdfast::kv
