#include "kv/store/cold_value.hpp"

#include "base/checksum.hpp"
#include "base/work_meter.hpp"

namespace holdfast::kv {

ValueSummary summary_of(std::string_view string) {
  return {.digest = checksum(string), .weight = static_cast<std::uint32_t>(string.size())};
}

ValueSummary summary_of(const Content& collection) {
  return {.digest = digest_of(collection),
          .weight = static_cast<std::uint32_t>(weight_of(collection)),
          .count = static_cast<std::uint32_t>(count_in(collection)) & ValueSummary::kCountMax,
          .type = type_of(collection)};
}

std::optional<Content> decode_record(std::string_view record, const ValueSummary& summary) {
  if (summary.type == Type::kString) {
    if (summary_of(record) != summary) return std::nullopt;
    return Content(std::make_shared<LongString>(record));
  }
  const WorkMeter hidden;  // replicas that have the value in memory don't do this work
  Content content = make_content(summary.type);
  if (!add_piece(content, record) || summary_of(content) != summary) return std::nullopt;
  return content;
}

}  // namespace holdfast::kv
