#include "tools/import/input.hpp"

#include <fcntl.h>
#include <poll.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <map>

#include "base/text_file.hpp"
#include "kv/rdb/rdb_reader.hpp"
#include "tools/common/terminal.hpp"
#include "tools/import/redis_text.hpp"

namespace holdfast::tools::importing {

namespace {

namespace fs = std::filesystem;

// Whether the file is named like an AOF manifest. A "temp-" file does not count, because it is a
// manifest that Redis is still writing.
bool is_manifest_name(const fs::path& path) {
  return path.extension() == ".manifest" && !path.filename().string().starts_with("temp-");
}

bool is_rdb_name(const fs::path& path) {
  return path.extension() == ".rdb" || path.stem().extension() == ".rdb";
}

fs::path find_manifest(Environment& environment, const fs::path& folder) {
  std::vector<fs::path> found;
  std::error_code error;
  for (const auto& entry : fs::directory_iterator(folder, error)) {
    if (is_manifest_name(entry.path())) found.push_back(entry.path());
  }
  if (error) throw Failure(folder.string() + ": " + error.message());
  if (found.size() == 1) return found.front();
  if (found.size() > 1) {
    throw Failure(folder.string() +
                  " has several manifests of append-only files: name one of them");
  }
  if (fs::is_directory(folder / "appendonlydir", error)) {
    environment.notice("reading " + (folder / "appendonlydir").string());
    return find_manifest(environment, folder / "appendonlydir");
  }
  if (fs::is_regular_file(folder / "archive", error) || fs::exists(folder / "identity", error)) {
    throw Failure(folder.string() +
                  " is an archive or a data folder of Holdfast. `holdfast backup FILE --data DIR` "
                  "makes a backup of it, for `holdfast restore` or `holdfast export`");
  }
  throw Failure(folder.string() +
                " is a folder without the manifest of an append-only file. Name a file in it, such "
                "as dump.rdb or appendonly.aof");
}

// Opens the files that an AOF manifest lists. Each line has the form "file NAME seq NUMBER type
// b|i|h". The types are base, incremental, and history (made obsolete by a rewrite).
std::vector<InputFile> open_listed_files(Environment& environment, const fs::path& manifest) {
  const auto text = read_small_file(manifest).and_then(plain_text);
  if (!text) throw Failure(manifest.string() + ": " + text.error());
  std::vector<InputFile> files;
  bool has_base = false;
  for (const TextLine& line : text_lines(*text)) {
    const Words words = line.words();
    std::map<std::string, std::string> values;
    for (std::size_t i = 0; i + 1 < words.size(); i += 2) values[words[i]] = words[i + 1];
    const std::string& name = values["file"];
    const std::string& type = values["type"];
    const bool is_repeated = std::ranges::count(files, name, &InputFile::name) > 0 ||
                             (type == "b" && std::exchange(has_base, true));
    if (is_repeated || name.empty() || name.contains('/') ||
        (type != "b" && type != "i" && type != "h")) {
      throw Failure(manifest.string() + ": line " + std::to_string(line.number) + " is malformed");
    }
    if (type == "h") continue;
    const fs::path path = fs::absolute(manifest).parent_path() / name;
    files.insert(type == "b" ? files.begin() : files.end(),
                 {name, File::open(environment, path), is_rdb_name(path)});
  }
  if (files.empty()) throw Failure(manifest.string() + ": the manifest names no file");
  return files;
}

bool begins_like_manifest(Input& input) {
  return input.starts_with("file ") && input.peek().contains(" seq ");
}

}  // namespace

File File::open(Environment& environment, const std::string& path) {
  File file(environment);
  // Without O_NONBLOCK, open() would block until a named pipe has a writer, and we'd miss Ctrl-C.
  const int opened = path == "-" ? ::fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, 0)
                                 : ::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK);
  if (opened >= 0) file.named_.reset(::fdopen(opened, "r"));
  if (!file.named_) {
    const std::string cause = std::strerror(errno);
    // The path may be a mistyped URL with a password, so hide everything before its '@'.
    const std::size_t at = path.rfind('@');
    const bool may_be_url = at != std::string::npos && !path.starts_with('/');
    throw Failure((may_be_url ? "…" + path.substr(at) : path) + ": " + cause +
                  (may_be_url ? ". The URL of a server begins with redis://" : ""));
  }
  const int descriptor = ::fileno(file.named_.get());
  struct ::stat status {};
  // A regular file whose offset is not zero, such as a partly read standard input, is treated as a
  // pipe too, so that reading continues from that offset.
  file.is_pipe_ = ::fstat(descriptor, &status) != 0 || !S_ISREG(status.st_mode) ||
                  ::lseek(descriptor, 0, SEEK_CUR) != 0;
  if (!file.is_pipe_) file.size_ = static_cast<std::uint64_t>(status.st_size);
  return file;
}

File File::temporary(Environment& environment) {
  File file(environment);
  file.spool_ = std::make_unique<storage::SnapshotDraft>(make_spool(environment));
  return file;
}

bool File::is_readable(int wait_ms) const {
  if (!is_pipe_) return true;
  pollfd wanted{::fileno(named_.get()), POLLIN, 0};
  return ::poll(&wanted, 1, wait_ms) > 0;
}

std::size_t File::read(std::uint64_t offset, std::span<char> bytes) const {
  constexpr int kWaitMs = 200;
  if (spool_)
    return or_throw(spool_->file().read(offset, bytes.size())).copy(bytes.data(), bytes.size());
  for (const int descriptor = ::fileno(named_.get());; environment_->stop_if_interrupted()) {
    if (!is_readable(kWaitMs)) continue;
    const ssize_t size =
        is_pipe_ ? ::read(descriptor, bytes.data(), bytes.size())
                 : ::pread(descriptor, bytes.data(), bytes.size(), static_cast<off_t>(offset));
    if (size >= 0) return static_cast<std::size_t>(size);
    if (errno == EINTR || errno == EAGAIN) continue;
    throw Failure(std::string("can't read the input: ") + std::strerror(errno));
  }
}

// Bypasses SnapshotDraft::append(), which would sync the data. A temporary file needs no sync.
void File::append(std::string_view bytes) {
  if (const auto done = spool_->file().write_at(size_, bytes); !done) {
    throw Failure("can't write a temporary file (" + done.error().message() +
                  "). The variable TMPDIR chooses another folder");
  }
  size_ += bytes.size();
}

std::size_t FileSource::read(std::span<char> bytes) {
  const std::size_t size = file_.read(offset_, bytes);
  offset_ += size;
  return size;
}

bool Input::starts_with(std::string_view bytes) {
  while (unread_.size() < bytes.size() && bytes.starts_with(unread_) && read_more()) {
  }
  return unread_.starts_with(bytes);
}

void Input::begin_checksum() {
  checksum_ = 0;
  checksum_offset_ = offset_;
}

std::uint64_t Input::end_checksum() {
  update_checksum();
  return std::exchange(checksum_, std::nullopt).value_or(0);
}

// Adds the bytes consumed since the last call to the checksum.
// REQUIRES: those bytes are still in the buffer, just before `unread_`.
void Input::update_checksum() {
  if (!checksum_) return;
  const std::size_t size = offset_ - std::exchange(checksum_offset_, offset_);
  checksum_ = kv::rdb_checksum({unread_.data() - size, size}, *checksum_);
}

bool Input::read_more() {
  constexpr std::size_t kBlockBytes = 256 << 10;
  if (source_ == nullptr) return false;
  update_checksum();
  const std::size_t kept = unread_.size();
  if (kept > 0) std::memmove(buffer_.data(), unread_.data(), kept);
  buffer_.resize(std::max(buffer_.size(), kept + kBlockBytes));
  unread_ = {buffer_.data(), kept};
  const std::size_t size = source_->read(std::span(buffer_).subspan(kept));
  unread_ = {buffer_.data(), kept + size};
  end_.note(unread_.substr(kept));
  if (size == 0) source_ = nullptr;  // never read after EOF: a terminal would block again
  return size > 0;
}

std::vector<InputFile> open_input_files(Environment& environment, const std::string& path) {
  std::error_code ignored;
  if (path != "-" && fs::is_directory(path, ignored))
    return open_listed_files(environment, find_manifest(environment, path));
  std::vector<InputFile> files;
  files.push_back({"", File::open(environment, path), is_rdb_name(path)});
  if (path == "-" || files[0].file.is_pipe()) return files;
  FileSource source(files[0].file);
  Input input(source);
  if (is_manifest_name(path) || begins_like_manifest(input))
    return open_listed_files(environment, path);
  if (const fs::path role = fs::path(path).stem().extension(); role == ".base" || role == ".incr")
    environment.notice(
        "this file is only a part of an append-only folder; name the folder for all data");
  return files;
}

bool begins_like_backup(std::string_view head) {
  return head.starts_with("HOLDSNAP") || head.starts_with("HFSHARD1");
}

std::string describe_container_or_part(std::string_view head) {
  constexpr std::size_t kTarMarkOffset = 257;
  const bool is_tar = head.size() > kTarMarkOffset && head[kTarMarkOffset - 1] == '\0' &&
                      !head.starts_with("REDIS") && !head.starts_with("VALKEY") && head[0] != '*' &&
                      head.substr(kTarMarkOffset).starts_with("ustar");
  if (is_tar || head.starts_with("PK\x03\x04")) return "an archive (tar or zip): unpack it first";
  if (head.starts_with("7z\xbc\xaf")) return "an archive of 7-Zip: unpack it first";
  if (head.starts_with("age-encryption.org/") || head.starts_with("-----BEGIN AGE") ||
      head.starts_with("-----BEGIN PGP MESSAGE") || head.starts_with("Salted__"))
    return "encrypted (by age, PGP or OpenSSL): decrypt it first";
  if (head.starts_with("HOLDARCH") || head.starts_with("HOLDALOG"))
    return "one file of an archive: give its whole folder to `holdfast restore`, `verify` or `log`";
  if (head.starts_with("HOLDFLOG"))
    return "one file of a node's log: `holdfast backup FILE --data DIR` makes a backup of that "
           "node's data folder";
  return {};
}

void refuse_other_formats(Input& input) {
  if (input.starts_with("HOLDSNAP") || input.starts_with("HFSHARD1")) {
    throw Failure(
        "the input is a backup of Holdfast, not commands. `holdfast restore` loads it into an "
        "empty "
        "store. To add its keys to one with data, pipe it through holdfast export");
  }
  const std::string_view head = input.peek();
  // In UTF-16 without a byte order mark, half of the bytes of a command's name are zero.
  if (is_utf16(head) || std::ranges::count(head.substr(0, 6), '\0') == 3) {
    throw Failure("the input has the encoding UTF-16: convert it with `iconv -f UTF-16 -t UTF-8`");
  }
  if (const std::string what = describe_container_or_part(head); !what.empty())
    throw Failure("the input is " + what);
  // A snapshot has a 9-byte header, and then a field such as "redis-ver". If that field is there
  // but the header is wrong, the input is a damaged snapshot.
  if (head.substr(std::min<std::size_t>(head.size(), 9)).starts_with('\xfa') &&
      head.substr(0, 32).contains("-ver") && !head.starts_with("REDIS0") &&
      !head.starts_with("VALKEY0")) {
    throw Failure("the snapshot is damaged: its header, at offset 0, is wrong");
  }
  if (begins_like_manifest(input)) {
    throw Failure("the input is the manifest of an append-only folder: name that folder instead");
  }
}

}  // namespace holdfast::tools::importing
