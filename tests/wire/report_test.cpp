#include <gtest/gtest.h>

#include "wire/message_codec.hpp"

namespace holdfast::wire {
namespace {

struct Encoded {
  std::string fields;
  std::string payloads;
};

Encoded encoded(const PeerMessage& message) {
  Encoded bytes;
  Writer out(bytes.fields);
  std::vector<Payload> payloads;
  put_fields(message, out, payloads);
  for (const Payload& payload : payloads) bytes.payloads += payload.view();
  return bytes;
}

Report full_report() {
  return {.serving = ServingState{Index(7), 2, true, false, true},
          .unix_ms = 5,
          .health = Payload("facts"),
          .is_disk_full = true,
          .digests = {{Index(1), 11}, {Index(2), 22}},
          .data_bytes_max = 9,
          .waiters = Waiters{true, Payload("places")}};
}

TEST(Report, UnknownFieldWithAPayload_IsSkipped) {
  const Encoded known = encoded(full_report());
  std::string fields = known.fields.substr(0, 1);
  Writer out(fields);
  out.put(std::uint16_t{999});
  out.put(std::uint32_t{3});
  out.put_bytes("from a newer version");
  fields += known.fields.substr(1);
  EXPECT_EQ(get_message(fields, "new" + known.payloads), PeerMessage(full_report()));
}

TEST(Report, KnownFieldThatHasGrown_IsReadUpToItsOldEnd) {
  std::string fields = encoded(Report()).fields;
  Writer out(fields);
  out.put(std::uint16_t{4});
  out.put(std::uint32_t{0});
  out.put_bytes("\1and more");
  EXPECT_EQ(get_message(fields, ""), PeerMessage(Report{.is_disk_full = true}));
}

TEST(Report, FieldIsCutShort_IsMalformed) {
  std::string fields = encoded(Report()).fields;
  Writer out(fields);
  out.put(std::uint16_t{2});
  out.put(std::uint32_t{0});
  out.put_bytes("1234");
  EXPECT_EQ(get_message(fields, ""), std::unexpected(FrameError::kMalformed));
}

// A node of 0.7.0 sends them while it replays the start of a log.
TEST(Report, PartsOfAReport_AreIgnored) {
  for (const int type : {14, 15, 16, 18, 19, 22})
    EXPECT_EQ(get_message(static_cast<char>(type) + std::string("fields"), ""),
              PeerMessage(Report()));
  EXPECT_EQ(get_message("\x63", ""), std::unexpected(FrameError::kMalformed));
}

}  // namespace
}  // namespace holdfast::wire
