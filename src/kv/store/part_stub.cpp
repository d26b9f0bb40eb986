#include "kv/store/part_stub.hpp"

#include "kv/store/loaded_values.hpp"

namespace holdfast::kv {

NodeRef PartStub::make(const ColdValue& record, const Cells& cells) {
  return NodeRef(new PartStub(record, cells));
}

PartStub::PartStub(const ColdValue& record, const Cells& own) : Stub(own), record_(record) {
  file().live_bytes_ -= unused_bytes();
}

PartStub::~PartStub() {
  file().live_bytes_ += unused_bytes();
}

std::uint64_t PartStub::unused_bytes() const {
  if (has_whole_record()) return 0;
  const std::uint64_t weight = std::max(record_.summary.weight, cells.weight);
  return record_.place.length() * (weight - cells.weight) / weight;
}

NodeRef PartStub::load() const {
  if (DirectReads::current_ != nullptr) return DirectReads::current_->load(record_);
  return collection::share(*cells_of(file().loaded_values().load(*this)));
}

void PartStub::expect_load() const {
  if (DirectReads::current_ != nullptr || !file().loaded_values().has_copy(record_.place))
    file().expect_read(record_.place.offset(), record_.place.length());
}

ValueSummary PartStub::summary() const {
  return {cells.digest, cells.weight, cells.count & ValueSummary::kCountMax, record_.summary.type};
}

void for_each_part(const collection::Node* root, collection::CellRange range,
                   absl::FunctionRef<bool(const PartStub&, collection::CellRange)> visit,
                   collection::Direction direction) {
  for_each_stub(root, range, direction, [&](const collection::Stub& stub, auto cells) {
    return visit(as_part(stub), cells);
  });
}

Content as_one_part(const ColdValue& record, const Content* copy) {
  if (record.summary.type == Type::kList) {
    const ValueSummary& all = record.summary;
    const auto lengths = static_cast<std::uint32_t>(collection::List::piece_bytes_of(all.count, 0));
    const NodeRef stub = PartStub::make(record, {.digest = all.digest,
                                                 .count = all.count,
                                                 .weight = all.weight,
                                                 .text = record.place.length() - lengths});
    collection::List list;
    list.cells().exchange({}, {&stub, 1});
    return list;
  }
  collection::Stream stream = find_in<collection::Stream>(*copy)->clone();
  const NodeRef stub = PartStub::make(record, stream.cells().describe());
  stream.cells() = {};
  stream.cells().exchange({}, {&stub, 1});
  return to_content(std::move(stream));
}

NodeRef DirectReads::load(const ColdValue& record) {
  for (const auto& [place, cells] : last_) {
    if (place.file() == record.place.file() && place.offset() == record.place.offset())
      return cells;
  }
  ColdRead read{record};
  read.execute();
  if (!read.result) {
    failure_ = std::move(read.result.error());
    throw UnreadableValue();
  }
  last_[1] = std::exchange(last_[0], {record.place, collection::share(*cells_of(*read.result))});
  return last_[0].cells;
}

}  // namespace holdfast::kv
