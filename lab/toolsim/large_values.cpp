#include "toolsim/large_values.hpp"

#include <fmt/format.h>

#include <algorithm>

#include <set>
#include <utility>

#include "base/checksum.hpp"
#include "base/codec.hpp"
#include "base/integer.hpp"
#include "sim/monitor.hpp"

namespace holdfast::sim {
namespace {

// A number that each write raises or lowers by one.
struct Tally {
  // Returns false if the writes with unknown outcomes can't explain the difference.
  bool observe(std::uint64_t seen) {
    std::uint64_t& doubts = seen > known ? may_rise : may_fall;
    const std::uint64_t difference = std::max(seen, known) - std::min(seen, known);
    if (difference > doubts) return false;
    doubts -= difference;
    known = seen;
    return true;
  }

  std::uint64_t known = 0;
  std::uint64_t may_rise = 0;
  std::uint64_t may_fall = 0;
};

// Each write sets the next bit of the value's first bytes, which are zero at first.
class BitmapValue final : public LargeValue {
 public:
  BitmapValue(std::string key, std::size_t bytes) : LargeValue(std::move(key), bytes) {}

  client::Words creation() const override {
    return {"SET", key_, std::string(kHeadBytes, '\0') + piece(0, bytes_ - kHeadBytes), "NX"};
  }

  Request change(Rng& /*rng*/) override {
    if (next_bit_ == 8 * kHeadBytes) return read();
    const std::size_t bit = next_bit_++;
    return {{"SETBIT", key_, std::to_string(bit), "1"}, [this, bit](const Outcome& outcome) {
              if (outcome.is_unknown) doubtful_.insert(bit);
              if (!outcome.reply) return;
              demand(client::number_in(*outcome.reply) == 0, "a SETBIT was executed twice");
              acknowledged_.insert(bit);
            }};
  }

  Request read() override {
    return {{"GET", key_}, [this](const Outcome& outcome) {
              if (outcome.reply) check(client::text_in(*outcome.reply));
            }};
  }

 private:
  static constexpr std::size_t kHeadBytes = 64;

  void check(std::string_view value) const {
    demand(value.size() == bytes_ && value.ends_with(piece(0, bytes_ - kHeadBytes)),
           "it has wrong bytes");
    for (std::size_t bit = 0; bit < next_bit_; ++bit) {
      const bool is_set = (static_cast<unsigned char>(value[bit / 8]) & (0x80U >> bit % 8)) != 0;
      demand(is_set == acknowledged_.contains(bit) || doubtful_.contains(bit),
             "a SETBIT was lost, or a refused one was executed");
    }
  }

  std::size_t next_bit_ = 0;
  std::set<std::size_t> acknowledged_;
  std::set<std::size_t> doubtful_;
};

// The hash has numbered fields with long values, and a counter.
class HashValue final : public LargeValue {
 public:
  HashValue(std::string key, std::size_t bytes) : LargeValue(std::move(key), bytes) {}

  client::Words creation() const override {
    client::Words words{"EVAL", kCreation, "1", key_};
    for (std::uint64_t field = 0; field < kFields; ++field)
      words.insert(words.end(), {std::to_string(field), piece(field, bytes_ / kFields)});
    return words;
  }

  Request change(Rng& /*rng*/) override {
    return {{"HINCRBY", key_, "count", "1"}, [this](const Outcome& outcome) {
              if (outcome.is_unknown) ++count_.may_rise;
              if (!outcome.reply) return;
              ++count_.known;
              check_count(client::number_in(*outcome.reply));
            }};
  }

  Request trim(Rng& /*rng*/) override {
    const std::string field = std::to_string(next_deleted_++);
    return {{"HDEL", key_, field}, [this, field](const Outcome& outcome) {
              if (outcome.is_unknown) doubtful_.insert(field);
              if (outcome.reply) deleted_.insert(field);
            }};
  }

  Request read() override {
    return {{"HGETALL", key_}, [this](const Outcome& outcome) {
              if (outcome.reply) check(client::Fields::of_pairs(*outcome.reply));
            }};
  }

 private:
  static constexpr std::uint64_t kFields = 16;
  static constexpr const char* kCreation =
      "return redis.call('exists', KEYS[1]) == 1 or "
      "redis.call('hset', KEYS[1], 'count', 0, unpack(ARGV))";

  void check_count(std::optional<std::uint64_t> count) {
    demand(count && count_.observe(*count), "an HINCRBY was lost, doubled or out of order");
  }

  void check(const client::Fields& fields) {
    check_count(fields.maybe_number("count"));
    for (std::uint64_t number = 0; number < kFields; ++number) {
      const std::string field = std::to_string(number);
      const std::string expected = deleted_.contains(field) ? "" : piece(number, bytes_ / kFields);
      demand(doubtful_.contains(field) || fields.text(field) == expected, "it has a wrong field");
    }
  }

  Tally count_;
  std::uint64_t next_deleted_ = 0;
  std::set<std::string> deleted_;
  std::set<std::string> doubtful_;
};

// Each element begins with its number, and the numbers rise.
class ListValue final : public LargeValue {
 public:
  ListValue(std::string key, std::size_t bytes) : LargeValue(std::move(key), bytes) {
    for (std::uint64_t number = 0; number < kElements; ++number) acknowledged_.insert(number);
  }

  client::Words creation() const override {
    client::Words words{"EVAL", kCreation, "1", key_};
    for (std::uint64_t number = 0; number < kElements; ++number) words.push_back(element(number));
    return words;
  }

  Request change(Rng& rng) override {
    if (length_.known + pushes_under_way_ >= kElements || rng.chance(0.2)) return trim(rng);
    ++pushes_under_way_;
    const std::uint64_t number = next_number_++;
    return {{"RPUSH", key_, element(number)},
            [this, number](const Outcome& outcome) { pushed(number, outcome); }};
  }

  std::size_t rewritten_bytes() const override { return bytes_ / kElements * length_.known; }

  Request trim(Rng& rng) override {
    if (rng.chance(0.5))
      return {{"LTRIM", key_, "1", "-1"}, [this](const Outcome& outcome) { shortened(outcome); }};
    return {{"LPOP", key_}, [this](const Outcome& outcome) {
              shortened(outcome);
              if (outcome.reply) ++returnable_pops_;
              const std::string popped = outcome.reply ? client::text_in(*outcome.reply) : "";
              if (!popped.empty()) check_element(popped, next_popped_);
            }};
  }

  Request read() override {
    return {{"LRANGE", key_, "0", "-1"}, [this](const Outcome& outcome) {
              note_lost_machine(outcome);
              if (!outcome.reply) return;
              const client::Words elements = client::texts_in(*outcome.reply);
              check_length(elements.size());
              std::uint64_t next = next_popped_;
              for (const std::string& each : elements) check_element(each, next);
            }};
  }

 private:
  static constexpr std::uint64_t kElements = 24;
  static constexpr std::size_t kDigits = 6;
  static constexpr const char* kCreation =
      "return redis.call('exists', KEYS[1]) == 1 or redis.call('rpush', KEYS[1], unpack(ARGV))";

  std::string element(std::uint64_t number) const {
    return fmt::format("{:0{}}", number, kDigits) + piece(number, bytes_ / kElements - kDigits);
  }

  void pushed(std::uint64_t number, const Outcome& outcome) {
    --pushes_under_way_;
    note_lost_machine(outcome);
    if (outcome.is_unknown) {
      doubtful_.insert(number);
      ++length_.may_rise;
    }
    if (!outcome.reply) return;
    acknowledged_.insert(number);
    ++length_.known;
    check_length(client::number_in(*outcome.reply));
  }

  // An element returns to the list if the reply of its pop was not sent. A client may see the list
  // before and after that.
  void shortened(const Outcome& outcome) {
    note_lost_machine(outcome);
    if (outcome.reply && length_.known > 0) --length_.known;
    if (!outcome.is_unknown) return;
    ++length_.may_fall;
    ++length_.may_rise;
    may_be_reordered_ = true;
  }

  // A popped element may return if a machine dies, although the client has got it.
  void note_lost_machine(const Outcome& outcome) {
    if (!outcome.has_lost_machine || returnable_pops_ == 0) return;
    length_.may_rise += std::exchange(returnable_pops_, 0);
    may_be_reordered_ = true;
  }

  void check_length(std::optional<std::uint64_t> length) {
    demand(length && length_.observe(*length), "a push or pop was lost, doubled or out of order");
  }

  // Demands an element whose number is at least `next`, and raises `next` above that number.
  void check_element(std::string_view text, std::uint64_t& next) const {
    const auto number = parse_unsigned<std::uint64_t>(text.substr(0, kDigits));
    demand(number && text == element(*number), "it has wrong bytes");
    if (doubtful_.contains(*number)) return;
    demand(acknowledged_.contains(*number), "a refused RPUSH was executed");
    demand(*number >= next || may_be_reordered_, "its elements are doubled or out of order");
    next = *number + 1;
  }

  Tally length_{.known = kElements};
  std::uint64_t pushes_under_way_ = 0;
  std::uint64_t next_number_ = kElements;
  std::uint64_t next_popped_ = 0;
  std::uint64_t returnable_pops_ = 0;
  bool may_be_reordered_ = false;
  std::set<std::uint64_t> acknowledged_;
  std::set<std::uint64_t> doubtful_;
};

class ReplacedValue final : public LargeValue {
 public:
  ReplacedValue(std::string key, std::size_t bytes)
      : LargeValue(std::move(key), bytes), current_{0, bytes} {}

  client::Words creation() const override {
    return {"SET", key_, piece(0, bytes_), "NX", "EX", kLifetimeSeconds};
  }

  Request change(Rng& rng) override {
    const Version next{++last_number_, rng.chance(0.7) ? bytes_ : rng.between(16, bytes_)};
    return {{"SET", key_, piece(next.number, next.bytes), "EX", kLifetimeSeconds},
            [this, next](const Outcome& outcome) {
              if (outcome.is_unknown) doubtful_.push_back(next);
              if (outcome.reply) current_ = next;
            }};
  }

  Request read() override {
    return {{"GET", key_}, [this](const Outcome& outcome) {
              if (outcome.reply) check(client::text_in(*outcome.reply));
            }};
  }

  std::size_t rewritten_bytes() const override { return 0; }

 private:
  static constexpr const char* kLifetimeSeconds = "86400";
  struct Version {
    std::uint64_t number = 0;
    std::size_t bytes = 0;
  };

  void check(const std::string& value) const {
    if (value.empty()) return demand(may_be_evicted_, "it was evicted although the data fits");
    const auto matches = [&](const Version& one) { return value == piece(one.number, one.bytes); };
    demand(matches(current_) || std::ranges::any_of(doubtful_, matches),
           "a SET was lost or out of order, or a refused one was executed");
  }

  Version current_;
  std::vector<Version> doubtful_;
  std::uint64_t last_number_ = 0;
};

}  // namespace

std::unique_ptr<LargeValue> LargeValue::make(Kind kind, std::string key, std::size_t bytes) {
  switch (kind) {
    case Kind::kBitmap:
      return std::make_unique<BitmapValue>(std::move(key), bytes);
    case Kind::kHash:
      return std::make_unique<HashValue>(std::move(key), bytes);
    case Kind::kList:
      return std::make_unique<ListValue>(std::move(key), bytes);
    case Kind::kReplaced:
      return std::make_unique<ReplacedValue>(std::move(key), bytes);
  }
  std::unreachable();
}

std::string LargeValue::piece(std::uint64_t number, std::size_t bytes) const {
  Prng prng(checksum(key_, number));
  std::string text;
  text.reserve(bytes + sizeof(std::uint64_t));
  for (holdfast::Writer out(text); text.size() < bytes;) out.put(prng.next());
  text.resize(bytes);
  return text;
}

void LargeValue::demand(bool holds, const char* complaint) const {
  if (!holds)
    throw Monitor::Violation(fmt::format("a large value is wrong: {}: {}", complaint, key_));
}

}  // namespace holdfast::sim
