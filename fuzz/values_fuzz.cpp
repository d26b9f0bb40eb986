// Feeds the readers of values: RESTORE, the forms of RedisJSON and RedisBloom, and the pieces of
// snapshots. The first byte chooses one. Checksums and the ids of modules are added here, because
// the fuzzer could not guess them. A value that is accepted must survive a DUMP and a snapshot.

#include <cstdint>
#include <string>
#include <string_view>

#include "base/check.hpp"
#include "kv/rdb/dump.hpp"
#include "kv/rdb/rdb_module.hpp"
#include "kv/rdb/rdb_value.hpp"

namespace holdfast::kv {
namespace {

constexpr std::size_t kStringBytesMax = 1 << 16;

void check_snapshot(const Content& content) {
  if (weight_of(content) > 100 * kStringBytesMax)
    return;  // a short head can describe a huge filter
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
  if (is_structure((*entry)->type()))
    CHECK(digest_of((*again)->content()) == digest_of((*entry)->content()));
}

void restore_document(char version, std::string_view encoded) {
  std::string body = std::string("\x07\x81\x45\xe2\x52\x38\xdf\x91\x2c") + version + '\5';
  put_rdb_string(encoded, body);
  restore(body + '\0');
}

void load_filter(std::string_view chunk) {
  auto filter = read_first_chunk(chunk);
  if (!filter) return;
  CHECK(first_chunk_of(*filter) == chunk);
  const collection::Bloom::Item item(chunk);
  static_cast<void>(load_later_chunk(*filter, item.first % 256, chunk.substr(0, item.step % 64)));
  if (filter->room() == 0 && !filter->add_layer(filter->next_layer())) return;
  filter->add(item);
  std::uint64_t probes = 0;
  CHECK(filter->contains(item, probes));
  check_snapshot(to_content(std::move(*filter)));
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
  if (data[0] == 'J') restore_document(3, bytes);
  if (data[0] == 'C') restore_document(4, bytes);
  if (data[0] == 'F') load_filter(bytes);
  if (data[0] > 0 && data[0] < kTypeCount) load_piece(static_cast<Type>(data[0]), bytes);
  return 0;
}
