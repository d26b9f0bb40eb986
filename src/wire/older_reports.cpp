#include "wire/older_reports.hpp"

#include <utility>

#include "wire/fields.hpp"

namespace holdfast::wire {

namespace {

enum class OlderType : std::uint8_t {
  kStateDigest = 14,
  kDiskFull = 15,  // has no fields, and is repeated while the disk is full
  kWallClock = 16,
  kServingState = 18,
  kWaiters = 19,
  kCacheReport = 22,
};

// Reads or writes those fields of the report `m` that the old message `type` carries. Returns false
// if `type` is unknown.
// REQUIRES: for kStateDigest, the report has one digest.
bool older_fields(auto& io, OlderType type, Is<Report> auto& m) {
  const auto all = [&](auto&... field) { return (io.field(field), ..., true); };
  switch (type) {
    case OlderType::kStateDigest:
      return all(m.digests.front());
    case OlderType::kDiskFull:
      return true;
    case OlderType::kWallClock:
      return all(m.unix_ms);
    case OlderType::kServingState:
      return all(m.serving, m.unix_ms, m.health);
    case OlderType::kWaiters:
      return all(m.waiters);
    case OlderType::kCacheReport:
      return all(m.data_bytes_max, m.cache_reads);
  }
  return false;
}

}  // namespace

std::vector<OlderReport> split_for(OlderPeer peer, const Report& report) {
  std::vector<OlderReport> parts;
  const auto add = [&](OlderType type, const Report& part) {
    parts.push_back({std::to_underlying(type), part});
  };
  for (const StateDigest& digest : report.digests)
    add(OlderType::kStateDigest, {.digests = {digest}});
  if (report.is_disk_full == true) add(OlderType::kDiskFull, report);
  if (report.unix_ms && peer.knows_clock) add(OlderType::kWallClock, report);
  if (report.serving && peer.knows_serving_state) add(OlderType::kServingState, report);
  if (report.waiters && peer.knows_serving_state) add(OlderType::kWaiters, report);
  // This message needs no check of what `peer` understands. data_bytes_max is only set while a
  // cache (a set of evictable keys) is declared, and declaring one requires that all members know
  // kCacheReport.
  if (report.data_bytes_max) add(OlderType::kCacheReport, report);
  return parts;
}

Report report_in(const Hello& hello, OlderPeer peer) {
  Report report{.unix_ms = hello.unix_ms};
  if (!peer.knows_serving_state) report.serving = {.applied = Index(), .is_current = true};
  return report;
}

void put_older_report(const OlderReport& older, Writer& out, std::vector<Payload>& payloads) {
  FieldWriter io(out, payloads);
  out.put(older.type);
  older_fields(io, static_cast<OlderType>(older.type), older.report);
}

std::expected<PeerMessage, FrameError> get_older_report(std::string_view bytes,
                                                        std::string payloads) {
  Reader in(bytes);
  const auto type = static_cast<OlderType>(in.u8());
  Report report;
  if (type == OlderType::kStateDigest) report.digests.emplace_back();
  if (type == OlderType::kDiskFull) report.is_disk_full = true;
  FieldReader io(in, std::move(payloads));
  const bool is_known = older_fields(io, type, report);
  if (io.damaged()) return std::unexpected(FrameError::kDamaged);
  if (!is_known || !io.finished()) return std::unexpected(FrameError::kMalformed);
  return PeerMessage(std::move(report));
}

}  // namespace holdfast::wire
