#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <string_view>
#include <vector>

#include "collection/stream.hpp"
#include "kv/core/batch.hpp"
#include "kv/core/cell_needs.hpp"
#include "kv/core/range.hpp"
#include "kv/core/reply.hpp"

// Arguments that several stream commands have.

namespace holdfast::kv {

Reply invalid_stream_id();
// Reads "ms-seq", or only "ms"; the sequence number is `missing_seq` then. Returns nullopt if the
// text is not an id.
std::optional<collection::StreamId> parse_stream_id(std::string_view text,
                                                    std::uint64_t missing_seq = 0);
std::optional<std::vector<collection::StreamId>> parse_stream_ids(Args words);

// The ends of a range of ids. Both are included.
struct IdRange {
  collection::StreamId first;
  collection::StreamId last = collection::kHighestId;
};
// Reads ends as XRANGE has them: an id, "-" for the lowest and "+" for the highest one. After "(",
// the id itself is not in the range.
std::expected<collection::StreamId, Reply> parse_range_start(std::string_view text);
std::expected<IdRange, Reply> parse_id_range(std::string_view first, std::string_view last);

// The entries of a stream with these ids, by their indexes.
Range find_entries(const collection::Stream& stream, const IdRange& ids);
// Returns a range that includes these entries. It loads no part, and so may have some more.
Range entries_near(const collection::Stream& stream, const IdRange& ids);

// These two are for Command::needs_cells. The second one takes each argument that is an id.
void add_entry(CellNeeds& needs, collection::StreamId id);
void needs_named_entries(CellNeeds& needs);

}  // namespace holdfast::kv
