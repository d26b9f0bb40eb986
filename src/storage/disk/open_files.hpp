#pragma once

#include <boost/intrusive/list_hook.hpp>
#include <expected>
#include <optional>
#include <string>

#include "storage/disk/descriptor.hpp"

// Shares the process's limit of open files between connections, files that are being written, and
// sealed files, of which there may be more than the limit allows. Any thread may call everything.
//
// The kernel always gives out the lowest free number. So a number near the limit shows that
// descriptors are short, whoever has opened the others. The numbers form three ranges:
//
//   lowest 3/4   anything
//   next 1/12    no sealed files, so that sockets and files can be opened without asking here
//   top 1/6      no accepted connections either, so that the log always finds a descriptor
//
// With a high limit, the two upper ranges have 256 numbers together. One sealed file at a time may
// be in them, so that reads go on even if connections have taken all other numbers.
namespace holdfast::storage {

// Like open(2), but closes sealed files if descriptors are short. The error is an errno.
std::expected<Descriptor, int> open_descriptor(const std::string& path, int flags);
// Whether the descriptor is in one of the upper ranges, and so should not be kept for long.
bool is_scarce(const Descriptor& descriptor);
// Closes sealed files if descriptors are short. Returns whether a connection may be accepted at the
// socket `listener`.
bool make_room_for_connection(int listener);

// The descriptor of a file. After seal(), it is closed if descriptors are short and the file is the
// least recently used. A file that was deleted or moved stays open, because it could not be opened
// again.
class FileDescriptor : public boost::intrusive::list_base_hook<> {
 public:
  // Keeps the file open. REQUIRES: a thread opens nothing while it has a lease of a sealed file.
  class Lease {
   public:
    Lease(Lease&& other) noexcept : file_(std::exchange(other.file_, nullptr)) {}
    Lease& operator=(Lease&&) = delete;
    ~Lease();
    int get() const { return file_->descriptor_->get(); }

   private:
    friend class FileDescriptor;
    explicit Lease(FileDescriptor& file) : file_(&file) {}

    FileDescriptor* file_;
  };

  FileDescriptor(Descriptor descriptor, std::string path)
      : path_(std::move(path)), descriptor_(std::move(descriptor)) {}
  FileDescriptor(const FileDescriptor&) = delete;
  FileDescriptor& operator=(const FileDescriptor&) = delete;
  ~FileDescriptor();

  const std::string& path() const { return path_; }
  // Opens the file for reading if it was closed. The error is an errno.
  std::expected<Lease, int> lease();
  // REQUIRES: the file is not written or renamed any more.
  void seal();
  // See File::is_at(). This does not open a closed file.
  bool is_at(const std::string& path);

 private:
  friend class SealedFiles;

  const std::string path_;
  // The mutex of SealedFiles guards these.
  std::optional<Descriptor> descriptor_;
  int leases_ = 0;
  bool is_sealed_ = false;
};

}  // namespace holdfast::storage
