#pragma once

#include <memory>
#include <string>
#include <vector>

#include "tools/bucket/objects.hpp"
#include "tools/common/files.hpp"

namespace holdfast::tools::bucket {

// Presents objects in buckets as read-only files, whose paths are s3:// URLs. The disk and its
// files may be used by only one task.
//
// open() sends no request, so a missing object is reported by the first read() or size(). That call
// pins the object's version: a later read() throws Removed if it can't get that version any more.
// Other bucket errors are thrown too.
class BucketDisk final : public ReadOnlyDisk {
 public:
  explicit BucketDisk(Environment& environment) : session_(environment) {}

  Session& session() { return session_; }

  storage::IoResult<std::unique_ptr<storage::File>> open(const std::string& path,
                                                         storage::OpenMode mode) override;
  // A folder exists if there is an object below it.
  storage::IoResult<std::vector<std::string>> list(const std::string& dir) override;

 private:
  Session session_;
};

// The next two functions throw Failure if they need the S3 settings, and those are wrong or
// missing.
Session& session_of(Environment& environment);
// Returns the task's BucketDisk if `path` is an s3:// URL, and otherwise the local disk.
storage::Disk& disk_for(Environment& environment, const std::string& path);

}  // namespace holdfast::tools::bucket
