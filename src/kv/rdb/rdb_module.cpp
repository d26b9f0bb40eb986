#include "kv/rdb/rdb_module.hpp"

#include <algorithm>
#include <bit>
#include <utility>

#include "base/codec.hpp"
#include "base/work_meter.hpp"
#include "kv/rdb/cbor.hpp"

namespace holdfast::kv {
namespace {

using collection::Bloom;

constexpr std::string_view kModuleLetters =
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";

constexpr std::uint64_t module_id_of(Type type, std::uint64_t version) {
  std::uint64_t bits = 0;
  for (const char letter : name_of(type)) bits = bits << 6 | kModuleLetters.find(letter);
  return bits << 10 | version;
}
constexpr std::uint64_t kJsonAsText = module_id_of(Type::kJson, 3);
constexpr std::uint64_t kJsonAsCbor = module_id_of(Type::kJson, 4);
constexpr std::uint64_t kFilterModuleId = module_id_of(Type::kBloom, 4);

// The two supported values of RedisBloom's `options` field. Any other value means an old filter
// that hashes its items differently. Such a filter is rejected, as is one with a nonzero `exponent`
// field in a layer.
constexpr std::uint32_t kScalingOptions = 5;
constexpr std::uint32_t kFixedOptions = 13;

std::uint32_t filter_options_of(const Bloom& filter) {
  return filter.scales() ? kScalingOptions : kFixedOptions;
}
bool are_filter_options(std::uint64_t options) {
  return options == kScalingOptions || options == kFixedOptions;
}

struct ModuleFieldReader {
  RdbReader& in;

  RdbReader& expect(ModuleField field) const {
    if (read_module_field(in) != field) in.fail();
    return in;
  }
  std::uint64_t integer() const { return expect(ModuleField::kUnsigned).length(); }
  double number() const { return std::bit_cast<double>(expect(ModuleField::kDouble).little(8)); }
  std::string string() const { return expect(ModuleField::kString).string(); }
};

struct ModuleFieldWriter {
  std::string& out;

  std::string& begin(ModuleField field) const { return out += static_cast<char>(field); }
  void integer(std::uint64_t value) const { put_rdb_length(value, begin(ModuleField::kUnsigned)); }
  void number(double value) const {
    put_little(std::bit_cast<std::uint64_t>(value), 8, begin(ModuleField::kDouble));
  }
};

json::Document read_module_document(bool is_cbor, RdbReader& in) {
  std::string text = ModuleFieldReader{in}.string();
  if (is_cbor) {
    auto translated = cbor_to_json(text, in.string_bytes_max());
    if (!translated) in.fail(translated.error());
    text = std::move(translated).value_or("");
  }
  auto document = json::Document::parse(text);
  if (!document) in.fail();
  if (document && document->size() > in.string_bytes_max()) in.fail(DumpError::kSize);
  return std::move(document).value_or(json::Document());
}

Bloom read_module_filter(RdbReader& in) {
  const ModuleFieldReader fields{in};
  const std::uint64_t items = fields.integer();
  const std::uint64_t layers = fields.integer();
  const std::uint64_t options = fields.integer();
  const std::uint64_t expansion = fields.integer();
  if (layers == 0 || !are_filter_options(options) || expansion > UINT32_MAX) in.fail();
  Bloom filter(static_cast<std::uint32_t>(expansion), options == kScalingOptions);
  while (filter.count() < layers && in.ok()) {
    Bloom::LayerSize size{.capacity = fields.integer(), .error_rate = fields.number()};
    size.hashes = fields.integer();
    size.bits_per_item = fields.number();
    size.bits = fields.integer();
    const std::uint64_t exponent = fields.integer();
    const std::string bits = fields.string();
    if (exponent == 0 && bits.size() == size.bytes() && filter.add_layer(size, fields.integer())) {
      filter.bits(filter.count() - 1).write(0, bits);
    } else {
      in.fail();
    }
  }
  if (filter.items() != items) in.fail();
  return filter;
}

// Whether a field of a Bloom filter has a supported value. `position` counts the fields in the
// order in which read_module_filter() reads them.
bool is_readable_filter_field(std::uint64_t position, std::uint64_t value) {
  constexpr std::uint64_t kOptions = 2, kHeadFields = 4, kLayerFields = 8, kBits = 4, kExponent = 5;
  if (position < kHeadFields) return position != kOptions || are_filter_options(value);
  const std::uint64_t in_layer = (position - kHeadFields) % kLayerFields;
  if (in_layer == kBits) return value % 64 == 0 && value / 8 <= Bloom::kLayerBytesMax;
  return in_layer != kExponent || value == 0;
}

}  // namespace

ModuleField read_module_field(RdbReader& in) {
  const std::uint64_t field = in.length();
  if (field > std::to_underlying(ModuleField::kString)) in.fail();
  return in.ok() ? static_cast<ModuleField>(field) : ModuleField::kEnd;
}

std::uint64_t pass_module_field(ModuleField field, RdbReader& in) {
  if (field == ModuleField::kString) return in.pass_string();
  if (field == ModuleField::kSigned || field == ModuleField::kUnsigned) return in.length();
  in.pass(field == ModuleField::kFloat ? 4 : 8);
  return 0;
}

std::string module_name(std::uint64_t bits, unsigned letters) {
  std::string name;
  for (unsigned i = letters; i-- > 0;) name += kModuleLetters[bits >> 6 * i & 0x3f];
  return name;
}

std::optional<Type> ModuleId::type() const {
  if (bits == kJsonAsText || bits == kJsonAsCbor) return Type::kJson;
  return bits == kFilterModuleId ? std::optional(Type::kBloom) : std::nullopt;
}

Content read_module_value(RdbReader& in) {
  const ModuleId id{in.length()};
  const std::optional<Type> type = id.type();
  if (!type || !in.has_feature(row_of(*type).feature)) in.fail();
  Content content = type == Type::kJson && in.ok()
                        ? to_content(read_module_document(id.bits == kJsonAsCbor, in))
                        : to_content(read_module_filter(in));
  ModuleFieldReader{in}.expect(ModuleField::kEnd);
  return content;
}

std::optional<SkippedSizes> pass_module_value(ModuleId id, RdbReader& in) {
  bool is_readable = id.type().has_value();
  SkippedSizes sizes;
  for (std::uint64_t position = 0;; ++position) {
    const ModuleField field = read_module_field(in);
    if (field == ModuleField::kEnd) return is_readable ? std::optional(sizes) : std::nullopt;
    const std::uint64_t value = pass_module_field(field, in);
    if (id.type() == Type::kBloom && !is_readable_filter_field(position, value))
      is_readable = false;
    if (field != ModuleField::kString) continue;
    sizes.all += value;
    sizes.longest_element = std::max(sizes.longest_element, value);
  }
}

std::uint64_t put_items(const RdbHead& /*head*/, const json::Document& document, std::string& out) {
  const ModuleFieldWriter fields{out};
  put_rdb_length(kJsonAsText, out);
  put_rdb_string(document.text(), fields.begin(ModuleField::kString));
  fields.begin(ModuleField::kEnd);
  return 1;
}

std::uint64_t put_items(const RdbHead& /*head*/, const Bloom& filter, std::string& out) {
  const ModuleFieldWriter fields{out};
  out.reserve(out.size() + filter.weight() + 64);
  count_work(Effort::kVisit, 8 * filter.count());
  put_rdb_length(kFilterModuleId, out);
  fields.integer(filter.items());
  fields.integer(filter.count());
  fields.integer(filter_options_of(filter));
  fields.integer(filter.expansion());
  for (std::uint64_t offset = 0; const Bloom::Layer& layer : filter.layers()) {
    fields.integer(layer.size.capacity);
    fields.number(layer.size.error_rate);
    fields.integer(layer.size.hashes);
    fields.number(layer.size.bits_per_item);
    fields.integer(layer.size.bits);
    fields.integer(0);
    put_rdb_length(layer.size.bytes(), fields.begin(ModuleField::kString));
    offset += filter.read(offset, layer.size.bytes(), out);
    fields.integer(layer.items);
  }
  fields.begin(ModuleField::kEnd);
  return 1;
}

std::string first_chunk_of(const Bloom& filter) {
  std::string chunk;
  Writer out(chunk);
  out.put(filter.items());
  out.put(static_cast<std::uint32_t>(filter.count()));
  out.put(filter_options_of(filter));
  out.put(filter.expansion());
  for (const Bloom::Layer& layer : filter.layers()) {
    out.put(layer.size.bytes());
    out.put(layer.size.bits);
    out.put(layer.items);
    out.put(std::bit_cast<std::uint64_t>(layer.size.error_rate));
    out.put(std::bit_cast<std::uint64_t>(layer.size.bits_per_item));
    out.put(static_cast<std::uint32_t>(layer.size.hashes));
    out.put(layer.size.capacity);
    out.put(std::uint8_t{0});
  }
  return chunk;
}

std::optional<Bloom> read_first_chunk(std::string_view chunk) {
  Reader in(chunk);
  const std::uint64_t items = in.u64();
  const std::uint32_t layers = in.u32();
  const std::uint32_t options = in.u32();
  if (layers == 0 || !are_filter_options(options)) return std::nullopt;
  Bloom filter(in.u32(), options == kScalingOptions);
  while (filter.count() < layers) {
    const std::uint64_t bytes = in.u64();
    Bloom::LayerSize size{.bits = in.u64()};
    const std::uint64_t layer_items = in.u64();
    size.error_rate = std::bit_cast<double>(in.u64());
    size.bits_per_item = std::bit_cast<double>(in.u64());
    size.hashes = in.u32();
    size.capacity = in.u64();
    if (in.u8() != 0 || bytes != size.bytes() || !filter.add_layer(size, layer_items))
      return std::nullopt;
  }
  if (!in.finished() || filter.items() != items) return std::nullopt;
  return filter;
}

bool load_later_chunk(Bloom& filter, std::uint64_t iterator, std::string_view chunk) {
  return iterator > chunk.size() && filter.write(iterator - 1 - chunk.size(), chunk);
}

}  // namespace holdfast::kv
