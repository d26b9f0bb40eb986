// Feeds the two readers of values: RESTORE, and the pieces of collections in
// snapshots. The first byte chooses one. Checksums are added here, because the fuzzer could not
// guess them. A value that is accepted must survive a DUMP and a snapshot.

#include <cstdint>
#include <string>
#include <string_view>

#include "base/check.hpp"
#include "kv/rdb/dump.hpp"
#include "kv/rdb/rdb_value.hpp"

namespace holdfast::kv {
namespace {

constexpr std::size_t kStringBytesMax = 1 << 16;

void check_snapshot(const Content& content) {
  Content copy = make_content(type_of(content));
  std::uint64_t next = 0;
  do {
    std::string piece;
    next = put_piece(content, next, 100, piece);
    CHECK(add_piece(copy, piece));
  } while (next != 0);
  CHECK(digest_of(copy) == digest_of(content) && weight_of(copy) == weight_of(content));
}

void restore(std::string body) {
  const auto entry = load_dump("key", with_footer(std::move(body)), kStringBytesMax);
  if (!entry || (*entry)->type() == Type::kString) return;
  check_snapshot((*entry)->content());
  const auto again = load_dump("key", dump(**entry), 100 * kStringBytesMax);
  CHECK(again && count_in((*again)->content()) == count_in((*entry)->content()));
}

void load_piece(Type type, std::string_view piece) {
  Content content = make_content(type);
  if (add_piece(content, piece) && count_in(content) > 0) check_snapshot(content);
}

}  // namespace
}  // namespace holdfast::kv

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace holdfast::kv;
  if (size < 2) return 0;
  const std::string bytes(reinterpret_cast<const char*>(data) + 1, size - 1);
  if (data[0] == 'D') restore(bytes);
  if (data[0] > 0 && data[0] < kTypeCount) load_piece(static_cast<Type>(data[0]), bytes);
  return 0;
}
