#include "tools/import/translator.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "base/codec.hpp"
#include "base/integer.hpp"
#include "frontend/core/local_command.hpp"
#include "frontend/core/redis_commands.hpp"
#include "json/document.hpp"
#include "kv/rdb/dump.hpp"
#include "kv/rdb/rdb_value.hpp"
#include "resp/request_parser.hpp"
#include "search/definition.hpp"
#include "tools/common/terminal.hpp"
#include "tools/import/deadlines.hpp"
#include "tools/import/document_text.hpp"
#include "tools/import/rebuild_commands.hpp"
#include "tools/import/users.hpp"

namespace holdfast::tools::importing {
namespace {

using kv::same_word;
using Views = std::vector<std::string_view>;

constexpr std::size_t kPartBytesMax = 1 << 20;

// A command that has the same effect if its elements are spread over several commands.
struct Variadic {
  std::string_view name;
  std::size_t head;   // words before the elements
  std::size_t width;  // words of an element
};
constexpr std::array<Variadic, 17> kVariadics{{{"del", 1, 1},
                                               {"unlink", 1, 1},
                                               {"mset", 1, 2},
                                               {"rpush", 2, 1},
                                               {"lpush", 2, 1},
                                               {"rpushx", 2, 1},
                                               {"lpushx", 2, 1},
                                               {"sadd", 2, 1},
                                               {"srem", 2, 1},
                                               {"hset", 2, 2},
                                               {"hmset", 2, 2},
                                               {"hdel", 2, 1},
                                               {"zadd", 2, 2},
                                               {"zrem", 2, 1},
                                               {"pfadd", 2, 1},
                                               {"bf.madd", 2, 1},
                                               {"json.mset", 1, 3}}};

bool is_one_of(std::string_view word, std::initializer_list<std::string_view> names) {
  return std::ranges::any_of(names, [&](auto name) { return same_word(word, name); });
}

// Returns how many bytes `words` count toward the size limit of a command.
std::size_t size_in_command(Args words) {
  constexpr std::size_t kOverhead = 32;
  std::size_t size = 0;
  for (const std::string_view word : words) size += word.size() + kOverhead;
  return size;
}

// Names an unsupported command for a message. For a Redis or module command, the text includes the
// first argument, which is a key. With an unrecognized name, the arguments may be secrets, so none
// is shown.
std::string describe_unknown(Args args) {
  const bool is_known = args[0].contains('.') || !frontend::find_redis_command(args[0]).empty();
  return "the command " + name_unknown_command(args[0]) +
         (is_known && args.size() > 1 ? " for " + in_quotes(args[1]) : "");
}

}  // namespace

std::size_t Translator::part_bytes() const {
  if (!target_.takes_import_commands) return SIZE_MAX;
  return std::clamp<std::size_t>(target_.value_bytes_max / 4, 1, kPartBytesMax);
}

void Translator::add(const Place& place, Args args) {
  send_keys();
  if (!database_.passes(place, args, next_)) return;
  if (same_word(args[0].substr(0, 4), "_ft.")) {
    Views words(args.begin(), args.end());
    words[0].remove_prefix(1);
    return add(place, words);
  }
  // This is a replicated FT.DROP or FT.DROPINDEX. Drop only the index. If the original command also
  // deleted the documents, Redis replicates a separate DEL for each.
  if (args.size() == 3 && same_word(args[0].substr(0, 3), "ft.") && args[2] == "_FORCEKEEPDOCS")
    return next_.add_words(place, {"FT._DROPINDEXIFX", args[1]});
  const frontend::ClientCall call = frontend::resolve(args);
  if (call.row == nullptr && call.first == nullptr) return add_unknown(place, args);
  if (call.row == nullptr || !call.is_valid() || call.once) return next_.add(place, args);
  const std::string_view name = call.row->name;
  if (name == "ft.create" || name == "ft._createifnx") return add_index(place, args);
  if (name == "json.set") return add_document(place, args);
  if (name == "bf.loadchunk") return add_filter_chunk(place, args);
  if (name == "xadd" || name == "xtrim") return add_trimming(place, args);
  if (name == "hpexpireat" || name == "hsetex") return add_field_expiry(place, call);
  if (name == "restore" ? add_restore(place, call) : add_in_parts(place, call)) return;
  next_.add(place, args);
}

void Translator::add_unknown(const Place& place, Args args) {
  Views words(args.begin(), args.end());
  if (same_word(args[0], "restore-asking")) {
    words[0] = "RESTORE";
    return add(place, words);
  }
  if (same_word(args[0], "xnack") && target_.takes_import_commands) {
    words.insert(words.begin(), "IMPORT");
  } else if (leave_out_(place, describe_unknown(args))) {
    return;
  }
  next_.add(place, words);
}

void Translator::add_index(const Place& place, Args args) {
  const auto definition = search::parse_definition(args.subspan(1));
  if (definition ||
      !leave_out_(place, "the index " + in_quotes(args[1]) + " (" + definition.error() + ")"))
    next_.add(place, args);
}

// Handles JSON.SET, and treats its option FPHA as unsupported. With FPHA, Redis 8.8 rounds the
// numbers in arrays to a lower precision, whereas Holdfast would store them unrounded.
void Translator::add_document(const Place& place, Args args) {
  Views words(args.begin(), args.end());
  const auto option = std::find_if(words.begin() + 4, words.end(),
                                   [](std::string_view word) { return same_word(word, "fpha"); });
  if (words.end() - option >= 2 && leave_out_(place, "the option FPHA for " + in_quotes(args[1])))
    words.erase(option, option + 2);
  next_.add(place, words);
}

// Splits a BF.LOADCHUNK, because Redis's chunks of up to 16 MiB may exceed the target's limit.
void Translator::add_filter_chunk(const Place& place, Args args) {
  const std::uint64_t end = parse_unsigned<std::uint64_t>(args[2]).value_or(0);
  const std::size_t size = std::min(target_.value_bytes_max, kPartBytesMax);
  std::string_view rest = args[3];
  for (; end > rest.size() && rest.size() > size; rest.remove_prefix(size)) {
    next_.add_words(place.uncounted(), {args[0], args[1], std::to_string(end - rest.size() + size),
                                        rest.substr(0, size)});
  }
  next_.add_words(place, {args[0], args[1], args[2], rest});
}

// Removes LIMIT from an XADD or XTRIM that trims exactly ("="). Redis replicates approximate
// trimming ("~") as "=" but keeps the LIMIT, and the target would reject that combination.
void Translator::add_trimming(const Place& place, Args args) {
  Views words(args.begin(), args.begin() + 2);
  bool is_exact = false;
  std::size_t at = 2;
  for (std::size_t size = 1; at + 1 < args.size(); at += size) {
    const std::string_view option = args[at];
    bool is_kept = true;
    if (is_one_of(option, {"maxlen", "minid"})) {
      is_exact = args[at + 1] == "=";
      size = is_exact || args[at + 1] == "~" ? 3 : 2;
    } else if (same_word(option, "limit")) {
      size = 2;
      is_kept = !is_exact && (at + 3 >= args.size() || args[at + 3] != "=");
    } else if (is_one_of(option, {"idmp", "idmpauto"})) {
      size = same_word(option, "idmp") ? 3 : 2;
      is_kept = !leave_out_(place, "the option IDMP of an entry for " + in_quotes(args[1]));
    } else if (is_one_of(option, {"nomkstream", "keepref", "delref", "acked"})) {
      size = 1;
    } else {
      break;
    }
    size = std::min(size, args.size() - at);
    if (is_kept) std::ranges::copy(args.subspan(at, size), std::back_inserter(words));
  }
  std::ranges::copy(args.subspan(at), std::back_inserter(words));
  next_.add(place, words);
}

void Translator::add_field_expiry(const Place& place, const kv::Call& call) {
  // Cap the expiry at the latest time that Redis and Holdfast accept, in the year 4199. Valkey
  // allows later ones.
  constexpr std::uint64_t kLatestMs = (std::uint64_t{1} << 46) - 1;
  const IntegerText latest(kLatestMs);
  Views words(call.args.begin(), call.args.end());
  const auto deadline = find_deadline(call);
  if (deadline && deadline->unit_ms == 1 && !deadline->is_relative &&
      deadline->number > kLatestMs) {
    words[deadline->at] = latest.view();
  }
  // Redis 8.4 also accepts NX, XX, GT or LT after the fields. Move that word in front of FIELDS,
  // where the standard syntax has it.
  if (call.row->name == "hpexpireat" && same_word(words[3], "fields") &&
      parse_unsigned<std::size_t>(words[4]) == words.size() - 6) {
    std::rotate(words.begin() + 3, words.end() - 1, words.end());
  }
  next_.add(place, words);
}

// If a RESTORE's payload is large or may hold unsupported data, imports it like a key of a
// snapshot. Returns false if the caller should send the command unchanged.
bool Translator::add_restore(const Place& place, const kv::Call& call) {
  const std::string_view payload = call.args[3];
  const unsigned type = payload.empty() ? 0 : static_cast<unsigned char>(payload[0]);
  const bool may_leave_out = type == kv::rdb::kModule || type >= kv::rdb::kStream4;
  const bool is_large = payload.size() > std::min(target_.value_bytes_max / 2, 8 * kPartBytesMax);
  if (!may_leave_out && !is_large) return false;
  StoredKey key{.place = place, .name = std::string(call.args[1])};
  if (const auto deadline = find_deadline(call)) {
    key.expires_ms = deadline->number + (deadline->is_relative ? environment_.unix_ms() : 0);
  }
  const bool is_added = add_dumped(std::move(key), payload);
  send_keys();
  return is_added;
}

// Splits an oversized command such as RPUSH or MSET into several. Returns false, and sends nothing,
// if the command is small enough or can't be split.
bool Translator::add_in_parts(const Place& place, const kv::Call& call) {
  const Args args = call.args;
  const std::size_t bytes_max = std::min(target_.value_bytes_max, 16 * kPartBytesMax);
  if (args.size() < 4 || size_in_command(args) <= bytes_max) return false;
  const auto* form = std::ranges::find(kVariadics, call.row->name, &Variadic::name);
  if (form == kVariadics.end()) return false;
  std::size_t head = form->head;
  while (form->name == "zadd" && head < args.size() &&
         is_one_of(args[head], {"nx", "xx", "gt", "lt", "ch"})) {
    ++head;
  }
  if (head == args.size() || (args.size() - head) % form->width != 0) return false;
  Views words;
  std::ranges::copy(args.first(head), std::back_inserter(words));
  std::size_t bytes = 0;
  for (std::size_t at = head; at < args.size(); at += form->width) {
    const Args element = args.subspan(at, form->width);
    if (bytes > 0 && bytes + size_in_command(element) > std::min(bytes_max, kPartBytesMax)) {
      next_.add(place.uncounted(), words);
      words.resize(head);
      bytes = 0;
    }
    std::ranges::copy(element, std::back_inserter(words));
    bytes += size_in_command(element);
  }
  next_.add(place, words);
  return true;
}

bool Translator::add_dumped(StoredKey key, std::string_view payload) {
  if (!database_.is_selected()) return true;
  const auto opened = kv::open_payload(payload);
  if (!opened || opened->body.empty()) return false;
  key.version = opened->version;
  Input input(opened->body);
  LargestParts unused;
  SnapshotReader(input, this, leave_out_, unused).read_dumped(std::move(key));
  return true;
}

void Translator::add_part(const StoredKey& key, const ValuePart& part) {
  if (!database_.is_selected()) return;
  const auto text = text_of_document(part.bytes);
  if (!text) return add_value(key, part);
  const std::string rounding = describe_rounding(key.name, *text);
  if (warns_of_rounding && !rounding.empty() && rounded_keys_.insert(key.name).second)
    environment_.notice(rounding);
  if (!is_cbor_document(part.bytes)) return add_value(key, part);
  // The document is in the binary format CBOR, so convert it to JSON text here. If the target
  // decoded it, low-precision floats (JSON.SET … FPHA) would get more digits than the source shows.
  std::string as_text;
  kv::put_rdb_collection(kv::to_content(json::Document::parse(*text).value()), as_text);
  add_value(key, {as_text, text->size()});
}

void Translator::add_value(const StoredKey& key, const ValuePart& part) {
  constexpr std::uint64_t kBatchBytes = 128 << 10;
  constexpr std::uint32_t kBatchKeys = 500;
  const std::uint64_t bytes = std::max<std::uint64_t>(part.bytes.size(), part.unpacked);
  // Leave a margin below the target's size limit. A later stage (HeldDeadlines) rewrites the
  // expiries of hash fields, which may make the value larger.
  const std::uint64_t room = part.bytes.size() / 4;
  const bool fits = target_.takes_import_commands &&
                    std::max(part.bytes.size() + room, part.unpacked) <= target_.value_bytes_max;
  const bool joins_batch = part.is_whole && fits;
  const std::uint64_t batch_bytes_max = std::min<std::uint64_t>(kBatchBytes, part_bytes());
  if (!joins_batch || key.version != keys_.version || keys_.place.count >= kBatchKeys ||
      keys_.bytes + key.name.size() + bytes > batch_bytes_max) {
    send_keys();
  }
  if (joins_batch) {
    if (keys_.words.empty()) keys_.place = key.place.uncounted();
    keys_.place.count += key.place.count;
    keys_.version = key.version;
    keys_.bytes += key.name.size() + bytes + size_in_command(std::array<std::string_view, 4>{});
    Writer out(keys_.words);
    out.put_bytes(key.name);
    out.put_bytes(IntegerText(static_cast<std::int64_t>(key.expires_ms)).view());
    out.put_bytes(part.bytes);
    return;
  }
  if (!unfinished_key_) next_.add_words(key.place.uncounted(), {"UNLINK", key.name});
  unfinished_key_ = key.name;
  if (!fits) return add_as_plain_commands(key, part);
  next_.add_words(key.place.uncounted(),
                  {"IMPORT", "APPEND", std::to_string(key.version), key.name, part.bytes});
}

// Rebuilds the value with ordinary Redis commands, in which each element is a separate argument.
// This is used if IMPORT APPEND is unavailable, or the serialized value is too large for it.
void Translator::add_as_plain_commands(const StoredKey& key, const ValuePart& part) {
  constexpr std::int64_t kBytesMax = INT32_MAX;
  const auto entry = kv::load_rdb_value(key.name, part.bytes, key.version, kBytesMax);
  if (!entry && entry.error() == kv::DumpError::kEmpty) return;
  if (!entry) {
    throw Failure(key.place.text() + ": the value of " + in_quotes(key.name) + " is damaged");
  }
  resp::RequestParser parser({.bulk_bytes_max = kBytesMax,
                              .argument_bytes_max = kBytesMax,
                              .command_bytes_max = SIZE_MAX});
  {
    std::string commands;
    put_commands(**entry, commands);
    parser.feed(commands);
  }
  while (parser.next() == resp::RequestParser::Event::kCommand) {
    const Args args = parser.args();
    const bool is_for_whole_key = args[0] == "DEL" || (args[0] == "XSETID" && !part.is_whole);
    if (!is_for_whole_key && !add_in_parts(key.place.uncounted(), frontend::resolve(args))) {
      next_.add(key.place.uncounted(), args);
    }
  }
}

// Finishes a key that was sent in parts, by setting its expiry. A key without an expiry gets a
// no-op PERSIST, because this last command is also what counts the key as imported.
void Translator::end_key(const StoredKey& key) {
  if (!std::exchange(unfinished_key_, std::nullopt)) return;
  if (key.expires_ms == 0) return next_.add_words(key.place, {"PERSIST", key.name});
  next_.add_words(key.place, {"PEXPIREAT", key.name, std::to_string(key.expires_ms)});
}

void Translator::send_keys() {
  if (keys_.words.empty()) return;
  const WaitingKeys keys = std::exchange(keys_, {});
  const std::string version = std::to_string(keys.version);
  Views words{"IMPORT", "RESTORE", version};
  for (Reader in(keys.words); !in.at_end();) words.push_back(in.bytes());
  next_.add(keys.place, words);
}

void Translator::flush() {
  send_keys();
  if (const auto key = std::exchange(unfinished_key_, std::nullopt)) {
    next_.add_words({}, {"UNLINK", *key});
  }
}

}  // namespace holdfast::tools::importing
