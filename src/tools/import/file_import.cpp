#include <algorithm>
#include <memory>
#include <new>
#include <utility>

#include "base/integer.hpp"
#include "base/text_file.hpp"
#include "kv/rdb/dump.hpp"
#include "kv/request/command_table.hpp"
#include "tools/import/command_reader.hpp"
#include "tools/import/deadlines.hpp"
#include "tools/import/import.hpp"
#include "tools/import/input.hpp"
#include "tools/import/repeated_documents.hpp"
#include "tools/import/source_sizes.hpp"
#include "tools/import/store_importer.hpp"
#include "tools/import/users.hpp"

namespace holdfast::tools::importing {
namespace {

// If a pipe delivers nothing for this long, the buffered commands are sent to the target.
constexpr int kPipeWaitMs = 2;
// The first checking pass over a file skips arguments longer than this, instead of buffering them.
// Their length field might be corrupt.
constexpr std::size_t kSurveyedBytesMax = 32 << 20;
// Redis's default limit for the size of an argument (proto-max-bulk-len).
constexpr std::size_t kRedisArgumentBytesMax = 512 << 20;

// One pass over a file, which decompresses it if necessary and shows the progress.
class Pass : ByteSource {
 public:
  Pass(Environment& environment, const File& file, std::string activity)
      : environment_(environment),
        activity_(std::move(activity)),
        total_(file.size()),
        source_(file),
        stored_(*this) {
    decompressor_ = decompressed(stored_);
    if (decompressor_) plain_.emplace(*decompressor_);
  }

  Input& input() { return plain_ ? *plain_ : stored_; }
  bool is_compressed() const { return plain_.has_value(); }
  // Copies the rest of a pipe to a temporary file, without decompressing it.
  // REQUIRES: !is_compressed(), or nothing has been read from input() yet.
  File spool() {
    File copy = File::temporary(environment_);
    for (std::string_view bytes; !(bytes = stored_.peek()).empty(); stored_.skip(bytes.size())) {
      copy.append(bytes);
    }
    return copy;
  }

 private:
  std::size_t read(std::span<char> bytes) override {
    line_.show_progress(activity_, source_.offset(), total_);
    return source_.read(bytes);
  }

  Environment& environment_;
  std::string activity_;
  std::uint64_t total_;
  StatusLine line_{environment_};
  FileSource source_;
  Input stored_;
  std::unique_ptr<ByteSource> decompressor_;
  std::optional<Input> plain_;
};

bool begins_like_append_only_file(Input& input) {
  return input.starts_with("*") || input.starts_with("#TS:");
}

// Returns whether commands follow the snapshot. Trailing bytes that are not commands are ignored,
// as in Redis. With `tells`, they cause a warning, unless they have the length of the end marker
// that `redis-cli --rdb -` writes.
bool has_commands_after(Environment& environment, const SnapshotReader& snapshot, Input& input,
                        bool tells) {
  const std::string_view rest = input.peek(2 * kSnapshotMarkBytes);
  if (rest.empty()) return false;
  for (const std::size_t at : {std::size_t{0}, std::min(kSnapshotMarkBytes, rest.size())}) {
    if (Input next(rest.substr(at)); rest[0] == '*' || rest[0] == '#' || !is_snapshot(next))
      continue;
    throw Failure("a second snapshot begins at offset " + std::to_string(input.offset() + at) +
                  ". Import the snapshots one by one");
  }
  if (rest[0] == '*' || rest[0] == '#' || rest.contains("\r\n$") || snapshot.precedes_commands())
    return true;
  if (tells && rest.size() != kSnapshotMarkBytes) {
    environment.notice("the snapshot ends at offset " + std::to_string(input.offset()) +
                       ". The bytes after it are no commands, and are ignored, as Redis does");
  }
  // Read to the end, so that a decompressor verifies its checksum.
  while (!input.peek().empty()) input.skip(input.peek().size());
  return false;
}

void feed_all(Input& input, CommandReader& commands) {
  for (std::string_view bytes; !(bytes = input.peek()).empty(); input.skip(bytes.size())) {
    commands.feed(bytes);
  }
}

void finish_commands(const Input& input, CommandReader& commands, bool needs_last_line_break) {
  try {
    commands.finish(needs_last_line_break);
  } catch (const TruncatedInput&) {
    if (const InputEnd* end = input.end()) end->require_cut_command(commands.offset());
    throw;
  }
}

// Returns the users if the input is an ACL file or a redis.conf. Any other input is left unread.
std::optional<UserRules> read_users(Environment& environment, Input& input,
                                    const Options& options) {
  constexpr std::size_t kFileBytesMax = 1 << 30;
  const bool has_data = is_snapshot(input) || begins_like_append_only_file(input);
  const TextKind kind = has_data ? TextKind::kOther : kind_of_text(input.peek());
  if (kind == TextKind::kOther) {
    if (!options.copies_users) return std::nullopt;
    throw Failure("--copy-users needs a server, an ACL file or a redis.conf",
                  Failure::Kind::kUsage);
  }
  if (kind == TextKind::kSettings && !options.copies_users) {
    throw Failure(
        "the input is a redis.conf. `holdfast settings --from-redis FILE` translates its settings, "
        "and --copy-users imports its users");
  }
  const std::string_view bytes = input.peek(kFileBytesMax);
  if (bytes.size() >= kFileBytesMax) throw Failure("the input is too large for a file of users");
  return users_in_file(environment, bytes, kind);
}

struct Nowhere : Destination {
  void add(const Place& /*place*/, Args /*args*/) override {}
};

// Throws if a file of handwritten commands is corrupt, for example if its decompression fails. A
// mistyped command is tolerated here, because the import must still execute the commands before it.
void look_for_damage(Input& input, CommandFormat format) {
  if (input.starts_with(kByteOrderMark)) input.skip(kByteOrderMark.size());
  Nowhere nowhere;
  format.kept_bytes_max = kSurveyedBytesMax;
  CommandReader commands({}, input.offset(), nowhere, format);
  try {
    feed_all(input, commands);
    if (!commands.is_typed()) finish_commands(input, commands, false);
  } catch (const Mistyped&) {
    // Read to the end, so that a decompressor verifies its checksum.
    while (!input.peek().empty()) input.skip(input.peek().size());
  }
}

void read_snapshot_at(SnapshotReader& snapshot, Input& input, std::string_view name,
                      const Options& options) {
  snapshot.only_database = options.databases.source;
  try {
    snapshot.read(name);
  } catch (const std::bad_alloc&) {
    throw Failure("the snapshot is damaged before offset " + std::to_string(input.offset()) +
                  ", or has a value that is too large for the memory");
  }
}

// Decodes each value and discards it, to detect corruption in a snapshot that has no checksum.
struct TrialDecoder : SnapshotSink {
  std::size_t part_bytes() const override { return 1 << 20; }
  void add_command(const Place& /*place*/, Args /*args*/) override {}
  void add_part(const StoredKey& key, const ValuePart& part) override {
    const auto entry = kv::load_rdb_value({}, part.bytes, key.version, INT32_MAX);
    if (entry || entry.error() == kv::DumpError::kEmpty) return;
    throw Failure(key.place.text() + ": the value of " + in_quotes(key.name) + " is damaged");
  }
  void end_key(const StoredKey& /*key*/) override {}
};

void name_indexes_left_behind(Environment& environment, const SnapshotReader& snapshot,
                              const Options& options) {
  if (snapshot.indexes().empty() || options.indexes) return;
  environment.notice(snapshot.indexes() +
                     " and their aliases are left behind. Create them again with FT.CREATE and "
                     "FT.ALIASADD; their documents are imported");
}

// The first pass over the files, which checks that they can be imported, and writes nothing.
class Survey : Destination {
 public:
  Survey(Environment& environment, const Target& target, const Options& options)
      : environment_(environment), target_(target), options_(options) {}

  // Checks an RDB or append-only file; `input` is at its start. The file is read again:
  // - to check very large arguments, which the first pass skips in case their length is corrupt;
  // - to decode all values of a snapshot that has no checksum.
  void check(const File& file, Input& input, std::string_view name) {
    const std::uint64_t unsupported_before = unsupported_;
    if (!read(input, name, kSurveyedBytesMax) && unsupported_ == unsupported_before) {
      read(Pass(environment_, file, "checking").input(), name, SIZE_MAX);
    }
    if (!std::exchange(lacks_checksum_, false)) return;
    Pass pass(environment_, file, "decoding");
    TrialDecoder decoder;
    const LeaveOut ignore = [](const Place&, const std::string&) { return true; };
    SnapshotReader snapshot(pass.input(), &decoder, ignore, largest_);
    read_snapshot_at(snapshot, pass.input(), name, options_);
  }

  // Throws Failure if the files can't be imported.
  void judge(Link& node) {
    if (const auto only = options_.databases.source) {
      if (largest_.highest_database > 0) options_.databases.leave_out_others();
      largest_.highest_database = options_.databases.target_of(*only);
    }
    if (unsupported_ > 0) {
      throw Failure(
          "the input has " + std::to_string(unsupported_) +
          " keys, commands or other things that Holdfast can't store. --leave-out-unsupported "
          "imports the rest, and lists them, as --skip-unsupported does");
    }
    check_limits(node, target_, largest_);
  }
  bool has_commands() const { return has_commands_; }
  // The sizes cover only snapshots, because the effect of a command is not known.
  SourceSizes take_sizes() { return std::move(sizes_); }

 private:
  // Makes one checking pass over the input. Returns false if it has skipped commands with an
  // argument longer than `kept_bytes_max`.
  bool read(Input& input, std::string_view name, std::size_t kept_bytes_max) {
    const LeaveOut note = [this](const Place& place, const std::string& what) {
      constexpr std::uint64_t kListedMax = 10;
      if (!options_.skips_unsupported && ++unsupported_ <= kListedMax) {
        environment_.notice(place.text() + ": Holdfast can't store " + what);
      }
      return true;
    };
    if (is_snapshot(input)) {
      SnapshotReader snapshot(input, nullptr, note, largest_);
      if (kept_bytes_max != SIZE_MAX) count_sizes_of(snapshot);  // a second pass adds no keys
      read_snapshot_at(snapshot, input, name, options_);
      lacks_checksum_ = !snapshot.has_checksum();
      if (!has_commands_after(environment_, snapshot, input, true)) return true;
    }
    if (options_.only_missing && (!name.empty() || input.offset() > 0)) {
      throw Failure("--only-missing takes a snapshot or an export, and no append-only file");
    }
    OnlyMissing missing(*this, 0, false);
    Translator translator(environment_,
                          options_.only_missing ? missing : static_cast<Destination&>(*this),
                          target_, note, OneDatabase(options_.databases));
    CommandReader commands(name, input.offset(), translator, {.kept_bytes_max = kept_bytes_max});
    feed_all(input, commands);
    finish_commands(input, commands, true);
    return !commands.has_skipped();
  }

  void count_sizes_of(SnapshotReader& snapshot) {
    snapshot.note_size = [this, now_ms = environment_.unix_ms()](
                             std::uint64_t database, const StoredKey& key, const ValueSize& size) {
      if (key.expires_ms == 0 || key.expires_ms > now_ms)
        sizes_.add_key(database, key.name, key.expires_ms != 0, size);
    };
  }

  void add(const Place& place, Args args) override {
    has_commands_ = true;
    if (args.size() == 2 && kv::same_word(args[0], "select") && !options_.databases.source) {
      const std::uint64_t database = parse_unsigned<std::uint64_t>(args[1]).value_or(0);
      largest_.highest_database = std::max(largest_.highest_database, database);
    }
    const kv::Call call = kv::parse_call(args);
    if (!call.is_valid()) return;
    kv::for_each_key(call.row->keys, call.args,
                     [&](std::size_t at) { largest_.note_key(call.args[at]); });
    const std::size_t longest = std::ranges::max(args, {}, &std::string_view::size).size();
    if (longest <= largest_.longest_value) return;
    largest_.longest_value = longest;
    largest_.place_of_longest_value = place.text();
  }

  Environment& environment_;
  const Target& target_;
  const Options& options_;
  LargestParts largest_;
  SourceSizes sizes_{options_};
  std::uint64_t unsupported_ = 0;
  bool has_commands_ = false;
  bool lacks_checksum_ = false;
};

class FileImport {
 public:
  FileImport(Environment& environment, std::vector<InputFile> files, const Target& target,
             const Options& options)
      : environment_(environment), files_(std::move(files)), target_(target), options_(options) {}

  // Throws Failure if the files can't be imported.
  void check(Cluster& cluster);
  int send(Cluster& cluster);

 private:
  void send_file(const InputFile& file, StoreImporter& importer, Translator& translator,
                 RepeatedDocuments& documents);
  // Returns the parser's options, which limit the argument size for pipes and handwritten input. A
  // pipe can't be checked in advance, so a corrupt length could otherwise exhaust the memory.
  CommandFormat format() const {
    if (!is_typed_ && !pipe_) return {};
    return {.may_be_typed = is_typed_,
            .argument_bytes_max = std::max(kRedisArgumentBytesMax, target_.value_bytes_max)};
  }
  // Calls `read`, and adds the file's name to its errors. Returns false if the file is truncated
  // and --allow-truncated permits that.
  bool read_whole(const InputFile& file, bool tells, const std::function<void()>& read) const;

  Environment& environment_;
  std::vector<InputFile> files_;
  const Target& target_;
  const Options& options_;
  std::optional<Pass> pipe_;        // set if commands are streamed from a pipe
  std::optional<UserRules> users_;  // set if the input has users instead of data
  std::optional<SourceSizes> sizes_;
  bool is_typed_ = false;
  bool has_commands_ = true;
};

bool FileImport::read_whole(const InputFile& file, bool tells,
                            const std::function<void()>& read) const {
  const auto with_name = [&](const std::string& text) {
    return file.name.empty() || text.contains(file.name) ? text : file.name + ": " + text;
  };
  try {
    read();
    return true;
  } catch (const TruncatedInput& cut) {
    const std::string text = with_name(cut.what());
    if (&file != &files_.back()) throw Failure(text + ", and later files build on it");
    if (!options_.allows_truncated) {
      throw Failure(text + ". --allow-truncated accepts what comes before the cut");
    }
    if (tells) environment_.notice(text + ". All that comes before the cut is imported");
    return false;
  } catch (const Failure& failure) {
    throw Failure(with_name(failure.what()), failure.kind);
  }
}

void FileImport::check(Cluster& cluster) {
  if (File& first = files_.front().file; first.is_pipe()) {
    pipe_.emplace(environment_, first, "reading");
    if (!pipe_->is_compressed() && !is_snapshot(pipe_->input())) {
      users_ = read_users(environment_, pipe_->input(), options_);
      if (users_) return;
      refuse_other_formats(pipe_->input());
      is_typed_ = !begins_like_append_only_file(pipe_->input());
      return;
    }
    first = pipe_->spool();
    pipe_.reset();
  }
  Survey survey(environment_, target_, options_);
  for (const InputFile& file : files_) {
    read_whole(file, false, [&] {
      constexpr std::size_t kShortestSnapshotBytes = 10;
      Pass pass(environment_, file.file, "checking");
      Input& input = pass.input();
      if (file.name.empty() || options_.copies_users)
        users_ = read_users(environment_, input, options_);
      if (users_) return;
      refuse_other_formats(input);
      if (file.is_named_rdb && input.peek(kShortestSnapshotBytes).size() < kShortestSnapshotBytes) {
        throw Failure("the snapshot is empty or cut off: it ends at offset " +
                      std::to_string(input.peek().size()));
      }
      is_typed_ = file.name.empty() && !is_snapshot(input) && !begins_like_append_only_file(input);
      if (is_typed_) return look_for_damage(input, format());
      survey.check(file.file, input, file.name);
    });
  }
  cluster.run({}, [&](Cluster::Node& node) { survey.judge(node.link); });
  has_commands_ = is_typed_ || survey.has_commands();
  sizes_ = survey.take_sizes();
}

void FileImport::send_file(const InputFile& file, StoreImporter& importer, Translator& translator,
                           RepeatedDocuments& documents) {
  std::optional<Pass> own;
  Input& input = (pipe_ ? *pipe_ : own.emplace(environment_, file.file, "importing")).input();
  // Each file's commands start in database 0, because Redis loads each file with a new client.
  const auto select_first = [&] { translator.add_words({}, {"SELECT", "0"}); };
  if (&file != &files_.front()) select_first();
  if (file.name.empty() && input.peek().empty()) environment_.notice("the input is empty");
  if (is_snapshot(input)) {
    const LeaveOut leave_out = leave_out_if_allowed(environment_, options_);
    LargestParts unused;
    SnapshotReader snapshot(input, &translator, leave_out, unused);
    read_snapshot_at(snapshot, input, file.name, options_);
    name_indexes_left_behind(environment_, snapshot, options_);
    documents.origin = snapshot.origin();
    if (!has_commands_after(environment_, snapshot, input, false)) return;
    select_first();
  }
  if (input.starts_with(kByteOrderMark)) input.skip(kByteOrderMark.size());
  CommandReader commands(file.name, input.offset(), documents, format());
  for (std::string_view bytes; !(bytes = input.peek()).empty(); input.skip(bytes.size())) {
    commands.feed(bytes);
    if (!file.file.is_readable(kPipeWaitMs)) importer.flush();
  }
  finish_commands(input, commands, !is_typed_ && !pipe_);
}

int FileImport::send(Cluster& cluster) {
  if (users_) {
    TargetShards shards(environment_, cluster);
    import_users(environment_, *users_, shards.home(), options_.only_missing);
    return 0;
  }
  StoreImporter importer(environment_, cluster);
  TargetShards& shards = importer.shards();
  if (sizes_ && say_whether_it_fits(environment_, shards, sizes_->by_shard(shards)) &&
      has_commands_)
    environment_.notice("that estimate leaves out the commands that follow the snapshot");
  HeldDeadlines held(environment_, importer, target_);
  held.holds_relative = !pipe_;
  held.is_typed = is_typed_;
  // `held` postpones the expiry of keys, because a later command may extend their TTL. If the input
  // is only a snapshot, there are no later commands, so `held` is bypassed.
  Destination& direct = has_commands_ ? static_cast<Destination&>(held) : importer;
  OnlyMissing missing(held, environment_.random(), importer.has_several_shards());
  Translator translator(environment_, options_.only_missing ? missing : direct, target_,
                        leave_out_if_allowed(environment_, options_),
                        OneDatabase(options_.databases));
  RepeatedDocuments documents(environment_, translator);
  // Handwritten JSON commands get Holdfast's own semantics, which are those of Redis 8.
  if (is_typed_) documents.origin = Origin::kRedis8;
  const auto release = [&](bool is_whole) {
    try {
      translator.flush();
      missing.end_key(is_whole);
      held.release();
      importer.flush();
    } catch (const Failure&) {
      if (held.has_held()) {
        environment_.notice(
            "the imported keys do not expire until you run `holdfast import --end`");
      }
      throw;
    }
    if (held.count_unheld() == 0) return;
    importer.report_error(
        std::to_string(held.count_unheld()) +
        " expiries had passed and took effect at once, so keys that were renewed later are "
        "missing. To hold expiries back, all nodes must be upgraded, and the user needs +import");
  };
  return importer.run([&] {
    bool is_whole = false;
    try {
      create_indexes(options_.indexes, translator);
      for (const InputFile& file : files_) {
        is_whole =
            read_whole(file, true, [&] { send_file(file, importer, translator, documents); });
      }
    } catch (const Failure&) {
      environment_.forget_interruption();
      importer.discard_transaction();
      release(false);
      throw;
    }
    release(is_whole);
  });
}

}  // namespace

LeaveOut leave_out_if_allowed(Environment& environment, const Options& options) {
  return [&environment, skips = options.skips_unsupported](const Place& place,
                                                           const std::string& what) {
    if (skips) environment.notice(place.text() + ": skipped " + what);
    return skips;
  };
}

int import_files(Environment& environment, std::vector<InputFile> files, Cluster& cluster,
                 const Options& options) {
  const Target target =
      cluster.run({}, [&](Cluster::Node& node) { return examine_target(environment, node.link); });
  FileImport job(environment, std::move(files), target, options);
  try {
    job.check(cluster);
  } catch (const Failure& failure) {
    throw Failure(std::string(failure.what()) + "\nholdfast: nothing was imported", failure.kind);
  }
  return job.send(cluster);
}

SourceSizes check_snapshot(Environment& environment, const File& file, Link& node,
                           const Target& target, const Options& options) {
  Pass pass(environment, file, "checking");
  if (!is_snapshot(pass.input()))
    throw Failure("the source has sent no snapshot in the RDB format");
  Survey survey(environment, target, options);
  survey.check(file, pass.input(), {});
  survey.judge(node);
  return survey.take_sizes();
}

void load_snapshot(Environment& environment, const File& file, Translator& translator,
                   const Options& options) {
  create_indexes(options.indexes, translator);
  Pass pass(environment, file, "copying");
  const LeaveOut leave_out = leave_out_if_allowed(environment, options);
  LargestParts unused;
  SnapshotReader snapshot(pass.input(), &translator, leave_out, unused);
  read_snapshot_at(snapshot, pass.input(), {}, options);
  name_indexes_left_behind(environment, snapshot, options);
  translator.add_words({}, {"SELECT", snapshot.stream_database()});
}

}  // namespace holdfast::tools::importing
