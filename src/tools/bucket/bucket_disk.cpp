#include "tools/bucket/bucket_disk.hpp"

#include <algorithm>
#include <ranges>
#include <utility>

namespace holdfast::tools::bucket {
namespace {

using storage::IoError;
using storage::IoResult;

std::unexpected<IoError> is_absent(const std::string& operation, const std::string& path) {
  return std::unexpected(
      IoError{IoError::Kind::kNotFound, path, operation, "the bucket has no such object"});
}

// Presents an S3 object as a read-only file. The read-ahead grows while the reads are sequential.
class ObjectFile final : public ReadOnlyFile {
 public:
  ObjectFile(Session& session, Path path) : session_(session), path_(std::move(path)) {}

  IoResult<std::string> read(std::uint64_t offset, std::size_t size) override {
    if (!size_ && !fetch(offset == 0 ? size : 1)) return is_absent("read", path_.url());
    if (offset >= *size_) return std::string();
    if (offset < held_from_ || offset > held_end()) {
      held_.clear();
      held_from_ = offset;
      ahead_bytes_ = kAheadBytesMin;
    }
    std::string bytes = held_.substr(offset - held_from_, size);
    if (bytes.size() == size || held_end() == *size_) return bytes;
    const std::size_t missing = size - bytes.size();
    if (!fetch(missing)) throw Removed(path_.url());
    return std::move(bytes.append(held_, 0, missing));
  }

  IoResult<std::uint64_t> size() override {
    if (!size_ && !fetch(1)) return is_absent("read", path_.url());
    return *size_;
  }

 private:
  static constexpr std::uint64_t kAheadBytesMin = 256 << 10;
  static constexpr std::uint64_t kAheadBytesMax = 8 << 20;

  std::uint64_t held_end() const { return held_from_ + held_.size(); }

  // Downloads the next range of the object into `held_`, replacing the old contents. Requests
  // `bytes` or the read-ahead, whichever is larger. Returns false if the object is missing or has
  // changed.
  bool fetch(std::uint64_t bytes) {
    if (path_.key.empty()) return false;
    held_from_ = held_end();
    std::string().swap(held_);
    auto piece = get(session_, path_, held_from_, std::max(bytes, ahead_bytes_), etag_);
    if (!piece || piece->object_bytes != size_.value_or(piece->object_bytes)) return false;
    held_ = std::move(piece->bytes);
    size_ = piece->object_bytes;
    etag_ = piece->etag;
    ahead_bytes_ = std::min(4 * ahead_bytes_, kAheadBytesMax);
    return true;
  }

  Session& session_;
  Path path_;
  std::optional<std::uint64_t> size_;  // unknown until the first request
  std::string etag_;
  std::string held_;
  std::uint64_t held_from_ = 0;
  std::uint64_t ahead_bytes_ = kAheadBytesMin;
};

BucketDisk& buckets_of(Environment& environment) {
  if (!environment.buckets) environment.buckets = std::make_shared<BucketDisk>(environment);
  return *environment.buckets;
}

}  // namespace

IoResult<std::unique_ptr<storage::File>> BucketDisk::open(const std::string& path,
                                                          storage::OpenMode mode) {
  if (mode != storage::OpenMode::kRead) return refuse(path);
  return std::make_unique<ObjectFile>(session_, Path::of(path));
}

IoResult<std::vector<std::string>> BucketDisk::list(const std::string& dir) {
  const auto sizes = bucket::list(session_, Path::of(dir));
  if (sizes.empty()) return is_absent("list", dir);
  const auto names = sizes | std::views::keys;
  return std::vector<std::string>(names.begin(), names.end());
}

Session& session_of(Environment& environment) {
  return buckets_of(environment).session();
}

storage::Disk& disk_for(Environment& environment, const std::string& path) {
  if (!is_url(path)) return environment.disk();
  // Throw now if the URL is malformed. It may contain credentials, which a later error message
  // would quote.
  Path::of(path);
  return buckets_of(environment);
}

}  // namespace holdfast::tools::bucket
