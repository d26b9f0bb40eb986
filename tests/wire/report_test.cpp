#include <gtest/gtest.h>

#include "wire/message_codec.hpp"
#include "wire/older_reports.hpp"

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

TEST(OlderReport, SplitAndReadAgain_TellsTheSame) {
  const Report all = full_report();
  const std::vector<PeerMessage> expected{
      Report{.digests = {all.digests[0]}},
      Report{.digests = {all.digests[1]}},
      Report{.is_disk_full = true},
      Report{.unix_ms = 5},
      Report{.serving = all.serving, .unix_ms = 5, .health = all.health},
      Report{.waiters = all.waiters},
      Report{.data_bytes_max = 9, .cache_reads = Payload()}};
  std::vector<PeerMessage> read;
  std::vector<int> types;
  for (const OlderReport& part : split_for({true, true}, all)) {
    const Encoded bytes = encoded(part);
    types.push_back(bytes.fields.front());
    read.push_back(get_message(bytes.fields, bytes.payloads).value());
  }
  EXPECT_EQ(read, expected);
  EXPECT_EQ(types, (std::vector{14, 14, 15, 16, 18, 19, 22})) << "these are the numbers of 0.3.0";
}

TEST(OlderReport, PeerKnowsNoServingState_GetsNoneAndCountsAsCurrent) {
  const Report report{.serving = ServingState(), .unix_ms = 5, .is_disk_full = false};
  EXPECT_TRUE(split_for({}, report).empty());
  EXPECT_EQ(split_for({.knows_clock = true}, report).size(), 1U);
  EXPECT_TRUE(report_in(Hello(), {}).serving.value_or(ServingState()).is_current);
  EXPECT_FALSE(report_in(Hello(), {true, true}).serving);
}

}  // namespace
}  // namespace holdfast::wire
