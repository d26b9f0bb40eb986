// Reads the input as an RDB file twice, as an import does: first only to check it, then to load it.
// The result must not depend on how the bytes are split between reads. Values are cut into tiny
// parts, and each part goes through a node's loader.
//
// The corpus files have the checksum zero, which means "no checksum", so mutated files still load.

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/check.hpp"
#include "kv/rdb/dump.hpp"
#include "tools/import/snapshot_reader.hpp"

namespace holdfast::tools::importing {
namespace {

class Trickle : public ByteSource {
 public:
  explicit Trickle(std::string_view bytes) : rest_(bytes) {}

  std::size_t read(std::span<char> bytes) override {
    const std::size_t size = rest_.copy(bytes.data(), std::min<std::size_t>(bytes.size(), 7));
    rest_.remove_prefix(size);
    return size;
  }

 private:
  std::string_view rest_;
};

struct Transcript : SnapshotSink {
  std::size_t part_bytes() const override { return 16; }
  void add_command(const Place& /*place*/, Args args) override {
    events.insert(events.end(), args.begin(), args.end());
  }
  void add_part(const StoredKey& key, const ValuePart& part) override {
    constexpr std::size_t kStringBytesMax = 1 << 16;
    const auto entry = kv::load_rdb_value(key.name, part.bytes, key.version, kStringBytesMax);
    events.emplace_back(entry ? part.bytes : "refused");
  }
  void end_key(const StoredKey& key) override { events.push_back(key.name); }

  std::vector<std::string> events;
};

std::vector<std::string> read_pass(Input input, bool loads) {
  Transcript transcript;
  if (!is_snapshot(input)) return {};
  const LeaveOut skip = [&](const Place& /*place*/, const std::string& what) {
    transcript.events.push_back(what);
    return true;
  };
  LargestParts largest;
  try {
    SnapshotReader(input, loads ? &transcript : nullptr, skip, largest).read({});
    transcript.events.push_back(std::to_string(input.offset()));
  } catch (const Failure&) {
    transcript.events.emplace_back("refused");
  }
  return transcript.events;
}

void read_file(std::string_view file) {
  for (const bool loads : {false, true}) {
    Trickle trickle(file);
    CHECK(read_pass(Input(file), loads) == read_pass(Input(trickle), loads));
  }
}

}  // namespace
}  // namespace holdfast::tools::importing

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  holdfast::tools::importing::read_file({reinterpret_cast<const char*>(data), size});
  return 0;
}
