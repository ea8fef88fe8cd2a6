// A file that mirrors memory: a part of it is written and flushed by another thread in one go, and JS hears of it once. With Node's own functions these are
// two trips to another thread, and each costs as much as the flush.
//
// It is written past the page cache where the file system allows that: nobody reads it, and the cache doubles the CPU of a small write and flush.
#include "flushed-file.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <cstring>

#include "libuv.h"
#include "owned.h"

namespace robust {

namespace {

constexpr napi_type_tag fileTag = {0x7d1f0c5b9e6a4832ull, 0xa90b3e57d4c81f26ull};

// Of disks: what is written past the cache begins and ends on one, in the file and in memory.
constexpr size_t blockBytes = 4096;
// Of one write.
constexpr size_t blocksBytes = 128 * blockBytes;

int writeAll(int fd, const uint8_t* bytes, size_t count, size_t at) {
  for (size_t done = 0; done < count;) {
    ssize_t written = ::pwrite(fd, bytes + done, count - done, static_cast<off_t>(at + done));
    if (written > 0) {
      done += static_cast<size_t>(written);
    } else if (written == 0 || errno != EINTR) {
      return written == 0 ? EIO : errno;
    }
  }
  return 0;
}

// The system call itself: the function fstat exists only since glibc 2.33. On x64 and arm64 the kernel has the same struct.
bool describe(int fd, struct stat& about) { return ::syscall(SYS_fstat, fd, &about) == 0; }

// Not by fstat: whoever asks for the times of a file makes its next write store new ones (Linux 6.13).
bool isRemoved(int fd) {
#ifdef STATX_NLINK
  struct statx about;
  if (::syscall(SYS_statx, fd, "", AT_EMPTY_PATH, STATX_NLINK, &about) == 0) return about.stx_nlink == 0;
#endif
  struct stat all;
  return describe(fd, all) && all.st_nlink == 0;
}

class FlushedFile final : public Owned {
 public:
  static napi_value construct(napi_env env, napi_callback_info info);
  static FlushedFile* of(Arguments& arguments);

  bool isBusy() const { return isBusy_; }
  size_t length() const { return length_; }

  // Memory and file have the same places.
  bool write(size_t from, size_t length) {
    from_ = from;
    count_ = length;
    isBusy_ = uv_queue_work(loop_, work_, run, onRun) == 0;
    return isBusy_;
  }

  // Returns when it is on the disk, or with an error.
  int flush(size_t from, size_t count) {
    int error = blocks_ == nullptr ? EINVAL : writeBlocks(from, count);
    if (error == EINVAL) {
      useCache();
      error = writeAll(fd_, memory_ + from, count, from);
    }
    if (error != 0) return error;
    if (::fdatasync(fd_) != 0) return errno;
    return isRemoved(fd_) ? ENOENT : 0;  // Nothing is left of it after a start.
  }

 private:
  explicit FlushedFile(napi_env env) : Owned(env), work_(static_cast<uv_work_s*>(std::calloc(1, uv_req_size(workRequest)))) {
    if (work_ == nullptr) std::abort();
    uv_req_set_data(work_, this);
  }
  ~FlushedFile() override {
    std::free(work_);
    std::free(blocks_);
  }

  void passCache() {
    if (length_ % blockBytes != 0 || ::fcntl(fd_, F_SETFL, O_DIRECT) != 0) return;
    blocks_ = static_cast<uint8_t*>(std::aligned_alloc(blockBytes, blocksBytes));
    if (blocks_ == nullptr) ::fcntl(fd_, F_SETFL, 0);
  }

  void useCache() {
    if (blocks_ == nullptr) return;
    ::fcntl(fd_, F_SETFL, 0);
    std::free(blocks_);
    blocks_ = nullptr;
  }

  // With what is before and behind it in its first and last block. EINVAL: not on this file system.
  int writeBlocks(size_t from, size_t count) {
    size_t end = (from + count + blockBytes - 1) / blockBytes * blockBytes;
    int error = 0;
    for (size_t at = from - from % blockBytes; at < end && error == 0; at += blocksBytes) {
      size_t part = std::min(end - at, blocksBytes);
      std::memcpy(blocks_, memory_ + at, part);
      error = writeAll(fd_, blocks_, part, at);
    }
    return error;
  }

  void closeHandles() override {
    if (!isBusy_) release();
  }

  void release() {
    if (callback_ != nullptr) napi_delete_reference(env(), callback_);
    callback_ = nullptr;
    onReleased();
  }

  static FlushedFile* ownerOf(uv_work_s* work) { return static_cast<FlushedFile*>(uv_req_get_data(work)); }

  // On another thread.
  static void run(uv_work_s* work) {
    FlushedFile& file = *ownerOf(work);
    file.error_ = file.flush(file.from_, file.count_);
  }

  static void onRun(uv_work_s* work, int status) {
    FlushedFile& file = *ownerOf(work);
    file.isBusy_ = false;
    if (file.isClosing()) {
      file.release();
      return;
    }
    Scope scope(file.env());
    napi_value error = toNumber(file.env(), status == 0 ? file.error_ : ECANCELED);
    file.call(file.callback_, 1, &error);
  }

  uv_work_s* work_;
  uv_loop_s* loop_ = nullptr;
  napi_ref callback_ = nullptr;
  const uint8_t* memory_ = nullptr;
  size_t length_ = 0;
  // Aligned; null: the file is written by way of the cache.
  uint8_t* blocks_ = nullptr;
  int fd_ = -1;
  size_t from_ = 0;
  size_t count_ = 0;
  int error_ = 0;
  bool isBusy_ = false;
};

// (descriptor, memory: Uint8Array, onWritten: (errno) => void)
napi_value FlushedFile::construct(napi_env env, napi_callback_info info) {
  Arguments arguments(env, info);
  int fd = static_cast<int>(arguments.integer(0, 3, INT32_MAX));
  size_t length = 0;
  const uint8_t* memory = arguments.array<const uint8_t>(1, napi_uint8_array, length);
  napi_valuetype type = napi_undefined;
  arguments.require(arguments.has(2) && napi_typeof(env, arguments.value(2), &type) == napi_ok && type == napi_function, "the callback is not a function");
  if (!arguments.isGood()) return nullptr;
  struct stat about;
  bool isWhole = describe(fd, about) && about.st_size >= static_cast<off_t>(length);
  int error = isWhole ? 0 : ::posix_fallocate(fd, 0, static_cast<off_t>(length));  // No write finds the disk full.
  if (error != 0) {
    napi_throw_error(env, nullptr, std::strerror(error));
    return nullptr;
  }
  FlushedFile* file = new FlushedFile(env);
  file->fd_ = fd;
  file->memory_ = memory;
  file->length_ = length;
  file->passCache();
  if (napi_get_uv_event_loop(env, &file->loop_) != napi_ok || !file->bind(arguments.self(), fileTag)) {
    delete file;
    napi_throw_error(env, nullptr, "the file cannot be bound");
    return nullptr;
  }
  file->keep(arguments.value(1));
  napi_create_reference(env, arguments.value(2), 1, &file->callback_);
  return arguments.self();
}

FlushedFile* FlushedFile::of(Arguments& arguments) {
  bool isOne = false;
  void* found = nullptr;
  napi_env env = arguments.env();
  if (napi_check_object_type_tag(env, arguments.self(), &fileTag, &isOne) != napi_ok || !isOne || napi_unwrap(env, arguments.self(), &found) != napi_ok) {
    arguments.require(false, "this is not a FlushedFile");
    return nullptr;
  }
  FlushedFile* file = static_cast<FlushedFile*>(static_cast<Owned*>(found));
  return file->isClosing() ? nullptr : file;
}

// The file that `arguments` are of, if it can write this part of its memory now.
FlushedFile* writable(Arguments& arguments, size_t& from, size_t& length) {
  FlushedFile* file = FlushedFile::of(arguments);
  if (file == nullptr) return nullptr;
  from = static_cast<size_t>(arguments.integer(0, 0, static_cast<int64_t>(file->length())));
  length = static_cast<size_t>(arguments.integer(1, 1, static_cast<int64_t>(file->length())));
  arguments.require(!file->isBusy(), "a write is under way");
  arguments.require(from + length <= file->length(), "the memory is shorter");
  return arguments.isGood() ? file : nullptr;
}

// (from, length)
napi_value write(napi_env env, napi_callback_info info) {
  Arguments arguments(env, info);
  size_t from = 0, length = 0;
  FlushedFile* file = writable(arguments, from, length);
  if (file != nullptr) arguments.require(file->write(from, length), "no thread takes the write");
  return nullptr;
}

// (from, length): errno. On this thread.
napi_value writeNow(napi_env env, napi_callback_info info) {
  Arguments arguments(env, info);
  size_t from = 0, length = 0;
  FlushedFile* file = writable(arguments, from, length);
  return file == nullptr ? nullptr : toNumber(env, file->flush(from, length));
}

// A write that is under way ends, and nobody hears of it.
napi_value close(napi_env env, napi_callback_info info) {
  Arguments arguments(env, info);
  FlushedFile* file = FlushedFile::of(arguments);
  if (file != nullptr) file->close();
  return nullptr;
}

}  // namespace

napi_value defineFlushedFile(napi_env env) {
  const napi_property_descriptor properties[] = {
      {"write", nullptr, write, nullptr, nullptr, nullptr, napi_default_method, nullptr},
      {"writeNow", nullptr, writeNow, nullptr, nullptr, nullptr, napi_default_method, nullptr},
      {"close", nullptr, close, nullptr, nullptr, nullptr, napi_default_method, nullptr},
  };
  napi_value constructor = nullptr;
  napi_define_class(env, "FlushedFile", NAPI_AUTO_LENGTH, FlushedFile::construct, nullptr, std::size(properties), properties, &constructor);
  return constructor;
}

}  // namespace robust
