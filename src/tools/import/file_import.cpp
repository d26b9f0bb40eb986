#include <fmt/format.h>

#include <algorithm>
#include <exception>
#include <utility>

#include "base/integer.hpp"
#include "base/text_file.hpp"
#include "tools/import/command_reader.hpp"
#include "tools/import/deadlines.hpp"
#include "tools/import/export_reader.hpp"
#include "tools/import/file_pass.hpp"
#include "tools/import/import.hpp"
#include "tools/import/input.hpp"
#include "tools/import/key_guard.hpp"
#include "tools/import/repeated_documents.hpp"
#include "tools/import/source_sizes.hpp"
#include "tools/import/store_importer.hpp"
#include "tools/import/users.hpp"
#include "tools/import/value_trial.hpp"

namespace holdfast::tools::importing {
namespace {

// If a pipe delivers nothing for this long, the buffered commands are sent to the target.
constexpr int kPipeWaitMs = 2;
// The first checking pass over a file skips arguments longer than this, instead of buffering them.
// Their length field might be corrupt.
constexpr std::size_t kSurveyedBytesMax = 32 << 20;
// Redis's default limit for the size of an argument (proto-max-bulk-len).
constexpr std::size_t kRedisArgumentBytesMax = 512 << 20;

bool begins_like_append_only_file(Input& input) {
  return input.starts_with("*") || input.starts_with("#TS:");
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

struct OnlySelects : Destination {
  explicit OnlySelects(Destination& destination) : next(destination) {}
  void add(const Place& place, Args args) override {
    if (kv::same_word(args[0], "select")) next.add(place, args);
  }

  Destination& next;
};

// Runs a check, and adds to its Failure that nothing has changed.
void before_any_change(const std::function<void()>& check) {
  try {
    check();
  } catch (const Failure& failure) {
    throw Failure(std::string(failure.what()) + "\nholdfast: nothing was imported", failure.kind);
  }
}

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

void name_indexes_left_behind(Environment& environment, const SnapshotReader& snapshot,
                              const Options& options) {
  if (snapshot.indexes().empty() || options.indexes) return;
  environment.notice(snapshot.indexes() +
                     " and their aliases are left behind. Create them again with FT.CREATE and "
                     "FT.ALIASADD; their documents are imported");
}

// Finds the exports among the commands of a file, and checks their form.
struct ExportSurvey : Destination {
  ExportSurvey(const Options& options, Destination& destination)
      : is_strict(options.existing_keys != ExistingKeys::kReplaced),
        bounds(options.only_missing()),
        next(destination) {}

  void add(const Place& place, Args args) override {
    if (is_strict) unmarked.add(args);
    if (bounds.take_mark(args)) {
      has_marks = true;
      return;
    }
    // A skipped command may have begun a key. The file is then read once more, without skipping.
    if (is_strict && bounds.is_within() && !reader->has_skipped())
      require_part_of_export(place, args, parts.read(args));
    next.add(place, args);
  }

  bool is_strict;
  bool has_marks = false;
  ExportBounds bounds;
  KeyParts parts;
  UnmarkedExport unmarked;
  Destination& next;
  const CommandReader* reader = nullptr;
};

// The first pass over the files, which checks that they can be imported, and writes nothing.
class Survey : Destination {
 public:
  Survey(Environment& environment, const Target& target, const Options& options)
      : environment_(environment), target_(target), options_(options) {}

  // Checks an RDB or append-only file; `input` is at its start. The file is read again:
  // - to check very large arguments, which the first pass skips in case their length is corrupt;
  // - to decode all values of a snapshot, because a right checksum does not make them valid.
  void check(const File& file, Input& input, std::string_view name) {
    const bool has_snapshot = is_snapshot(input);
    const std::uint64_t unsupported_before = unsupported_;
    std::exception_ptr cut;
    try {
      read(input, name, kSurveyedBytesMax);
    } catch (const TruncatedInput&) {
      if (!options_.allows_truncated) throw;
      cut = std::current_exception();  // the part before the cut is imported, so its checks go on
    }
    if (has_snapshot) decode_snapshot(file, name);
    if (std::exchange(has_skipped_, false) && unsupported_ == unsupported_before)
      read(Pass(environment_, file, "checking").input(), name, SIZE_MAX);
    if (cut) std::rethrow_exception(cut);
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
          "imports the rest, and lists them");
    }
    check_limits(node, target_, largest_);
  }
  bool has_commands() const { return has_commands_; }
  bool has_marked_export() const { return has_marked_export_; }
  bool is_unmarked_export() const { return is_unmarked_export_; }
  std::uint64_t highest_database() const { return largest_.highest_database; }
  // The sizes cover only snapshots, because the effect of a command is not known.
  SourceSizes take_sizes() { return std::move(sizes_); }

 private:
  // Makes one checking pass over the input. It skips commands with an argument longer than
  // `kept_bytes_max`, and then sets `has_skipped_`.
  void read(Input& input, std::string_view name, std::size_t kept_bytes_max) {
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
      if (!has_commands_after(environment_, snapshot, input, true)) return;
    }
    const bool is_append_only = !name.empty() || input.offset() > 0;
    if (options_.only_missing() && is_append_only)
      throw Failure("--only-missing takes a snapshot or an export, and no append-only file");
    Translator translator(environment_, *this, target_, note, OneDatabase(options_.databases));
    ExportSurvey exports(options_, translator);
    CommandReader commands(name, input.offset(), exports, {.kept_bytes_max = kept_bytes_max});
    exports.reader = &commands;
    const auto note_findings = [&] {
      has_skipped_ = commands.has_skipped();
      has_marked_export_ |= exports.has_marks;
      is_unmarked_export_ = !is_append_only && exports.unmarked.is_whole_file();
    };
    try {
      feed_all(input, commands);
      finish_commands(input, commands, true);
      exports.bounds.require_end();
    } catch (const TruncatedInput&) {
      note_findings();  // --allow-truncated may still import the file
      throw;
    }
    note_findings();
  }

  // Translates the snapshot as the import will, so that the trial gets the same parts of values.
  void decode_snapshot(const File& file, std::string_view name) {
    Pass pass(environment_, file, "decoding");
    const LeaveOut ignore = [](const Place&, const std::string&) { return true; };
    Translator translator(environment_, trial_, target_, ignore, OneDatabase(options_.databases));
    translator.warns_of_rounding = false;
    LargestParts unused;
    SnapshotReader snapshot(pass.input(), &translator, ignore, unused);
    try {
      read_snapshot_at(snapshot, pass.input(), name, options_);
    } catch (const TruncatedInput&) {
      translator.flush();
      throw;
    }
    translator.flush();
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
    trial_.add(place, args);
  }

  Environment& environment_;
  const Target& target_;
  const Options& options_;
  LargestParts largest_;
  ValueTrial trial_{target_, largest_};
  SourceSizes sizes_{options_};
  std::uint64_t unsupported_ = 0;
  bool has_commands_ = false;
  bool has_marked_export_ = false;
  bool is_unmarked_export_ = false;
  bool has_skipped_ = false;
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
  // The stages through which a file goes to the target.
  struct Stages {
    Translator& translator;
    RepeatedDocuments& documents;
    KeyGuard& guard;
    HeldDeadlines& held;
  };

  void refuse_conflicts(StoredKeys& stored);
  void compare_file(const InputFile& file, Translator& translator);
  void send_file(const InputFile& file, const Stages& stages);
  ExportBounds bounds() const {
    return ExportBounds(is_unmarked_export_ || options_.only_missing());
  }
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
  bool has_marked_export_ = false;
  bool is_unmarked_export_ = false;
  std::uint64_t highest_database_ = 0;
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
  has_marked_export_ = survey.has_marked_export();
  is_unmarked_export_ = survey.is_unmarked_export();
  highest_database_ = survey.highest_database();
  sizes_ = survey.take_sizes();
}

// Passes the file's snapshot and exports to `translator`, and prints no notices about them.
void FileImport::compare_file(const InputFile& file, Translator& translator) {
  Pass pass(environment_, file.file, "comparing");
  Input& input = pass.input();
  translator.add_words({}, {"SELECT", "0"});
  if (is_snapshot(input)) {
    const LeaveOut ignore = [](const Place&, const std::string&) { return true; };
    LargestParts unused;
    SnapshotReader snapshot(input, &translator, ignore, unused);
    return read_snapshot_at(snapshot, input, file.name, options_);
  }
  if (!has_marked_export_ && !is_unmarked_export_) return;
  OnlySelects selects(translator);
  ExportReader exports(environment_, bounds(), translator, selects, [](bool /*is_export*/) {});
  CommandReader commands(file.name, input.offset(), exports, format());
  feed_all(input, commands);
  finish_commands(input, commands, true);
  exports.finish();
}

// Throws Failure if the target has other values for keys or libraries of the files.
void FileImport::refuse_conflicts(StoredKeys& stored) {
  constexpr std::uint64_t kListedMax = 20;
  if (options_.existing_keys != ExistingKeys::kCompared || pipe_ || is_typed_) return;
  bool is_empty = stored.libraries().empty();
  for (std::uint32_t database = 0; is_empty && database <= highest_database_; ++database)
    is_empty = !stored.may_have_keys(database);
  if (is_empty) return;
  std::uint64_t conflicts = 0;
  Nowhere nowhere;
  ConflictCheck check(environment_, stored, nowhere, [&](const std::string& text) {
    if (++conflicts <= kListedMax) environment_.notice(text);
  });
  const LeaveOut ignore = [](const Place&, const std::string&) { return true; };
  Translator translator(environment_, check, target_, ignore, OneDatabase(options_.databases));
  translator.warns_of_rounding = false;
  bool is_whole = false;
  for (const InputFile& file : files_)
    is_whole = read_whole(file, false, [&] { compare_file(file, translator); });
  translator.flush();
  check.end_key(is_whole);
  check.flush();
  if (conflicts == 0) return;
  throw Failure(fmt::format(
      "the input has {} conflicts with the cluster, whose values may be newer{}. {}", conflicts,
      conflicts > kListedMax ? fmt::format("; the first {} are named above", kListedMax) : "",
      kHowToSettleConflicts));
}

void FileImport::send_file(const InputFile& file, const Stages& stages) {
  auto& [translator, documents, guard, held] = stages;
  std::optional<Pass> own;
  Input& input = (pipe_ ? *pipe_ : own.emplace(environment_, file.file, "importing")).input();
  // Each file's commands start in database 0, because Redis loads each file with a new client.
  const auto select_first = [&] { translator.add_words({}, {"SELECT", "0"}); };
  if (&file != &files_.front()) select_first();
  if (file.name.empty() && input.peek().empty()) environment_.notice("the input is empty");
  if (is_snapshot(input)) {
    guard.set_on(true);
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
  ExportReader::Announce announce;
  if (options_.existing_keys != ExistingKeys::kReplaced) {
    announce = [&](bool is_export) {
      guard.set_on(is_export);
      held.is_on = !is_export;
    };
  }
  ExportReader exports(environment_, bounds(), translator, documents, std::move(announce));
  CommandReader commands(file.name, input.offset(), exports, format());
  for (std::string_view bytes; !(bytes = input.peek()).empty(); input.skip(bytes.size())) {
    commands.feed(bytes);
    if (file.file.is_readable(kPipeWaitMs)) continue;
    translator.flush();
    guard.flush();
  }
  finish_commands(input, commands, !is_typed_ && !pipe_);
  exports.finish();
}

int FileImport::send(Cluster& cluster) {
  if (users_) {
    TargetShards shards(environment_, cluster);
    import_users(environment_, *users_, shards.home(), options_.only_missing());
    return 0;
  }
  StoreImporter importer(environment_, cluster);
  TargetShards& shards = importer.shards();
  StoredKeys stored(environment_, shards);
  before_any_change([&] { refuse_conflicts(stored); });
  if (sizes_ && say_whether_it_fits(environment_, shards, sizes_->by_shard(shards)) &&
      has_commands_)
    environment_.notice("that estimate leaves out the commands that follow the snapshot");
  HeldDeadlines held(environment_, importer, target_);
  held.holds_relative = !pipe_;
  held.is_typed = is_typed_;
  // `held` postpones the expiry of keys, because a later command may extend their TTL. If the input
  // is only a snapshot, there are no later commands.
  held.is_on = has_commands_;
  KeyGuard guard(environment_, options_.existing_keys, target_, stored, importer, held);
  Translator translator(environment_, guard, target_, leave_out_if_allowed(environment_, options_),
                        OneDatabase(options_.databases));
  RepeatedDocuments documents(environment_, translator);
  // Handwritten JSON commands get Holdfast's own semantics, which are those of Redis 8.
  if (is_typed_) documents.origin = Origin::kRedis8;
  const auto finish_keys = [&](bool is_whole) {
    translator.flush();
    guard.finish(is_whole);
  };
  const auto release = [&](bool has_failed) {
    try {
      if (has_failed) finish_keys(false);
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
        "missing. To hold expiries back, the user needs +import");
  };
  return importer.run([&] {
    bool is_whole = false;
    try {
      create_indexes(options_.indexes, translator);
      for (const InputFile& file : files_) {
        is_whole = read_whole(file, true, [&] {
          send_file(file, {translator, documents, guard, held});
        });
      }
      finish_keys(is_whole);
    } catch (const Failure&) {
      environment_.forget_interruption();
      importer.discard_transaction();
      release(true);
      throw;
    }
    release(false);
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
  const Target target = examine_target(cluster);
  FileImport job(environment, std::move(files), target, options);
  before_any_change([&] { job.check(cluster); });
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
