// The module: its classes, some functions and the table of shared numbers.
#include <fcntl.h>
#include <malloc.h>
#include <node_api.h>
#include <sys/resource.h>
#include <unistd.h>

#include <cerrno>

#include "acceptor-binding.h"
#include "arguments.h"
#include "arrivals-binding.h"
#include "bus-error.h"
#include "crc32c.h"
#include "datagram.h"
#include "entry-outline.h"
#include "flushed-file.h"
#include "layout.h"
#include "page-cache.h"
#include "reactor-binding.h"
#include "records.h"
#include "thread-slice.h"
#include "tls-binding.h"
#include "waker.h"

namespace robust {

namespace {

using Checksum = uint32_t (*)(const uint8_t*, size_t, uint32_t);

template <Checksum checksum>
napi_value checksumOf(napi_env env, napi_callback_info info) {
  Arguments arguments(env, info);
  size_t length = 0;
  const uint8_t* bytes = arguments.array<const uint8_t>(0, napi_uint8_array, length);
  uint32_t seed = static_cast<uint32_t>(arguments.integer(1, 0, UINT32_MAX));
  size_t to = arguments.has(3) ? static_cast<size_t>(arguments.integer(3, 0, static_cast<int64_t>(length))) : length;
  size_t from = arguments.has(2) ? static_cast<size_t>(arguments.integer(2, 0, static_cast<int64_t>(to))) : 0;
  return arguments.isGood() ? toNumber(env, checksum(bytes + from, to - from, seed)) : nullptr;
}

// The soft limit of open descriptors is set to the hard one; returns it.
napi_value raiseDescriptorLimit(napi_env env, napi_callback_info) {
  rlimit limit{};
  if (getrlimit(RLIMIT_NOFILE, &limit) != 0) return toNumber(env, 0);
  rlimit raised = limit;
  raised.rlim_cur = limit.rlim_max;
  if (setrlimit(RLIMIT_NOFILE, &raised) == 0) limit = raised;
  return toNumber(env, static_cast<double>(limit.rlim_cur));
}

// For descriptors that were accepted and cannot be delivered.
napi_value closeDescriptor(napi_env env, napi_callback_info info) {
  Arguments arguments(env, info);
  int fd = static_cast<int>(arguments.integer(0, 3, INT32_MAX));
  if (arguments.isGood()) ::close(fd);
  return nullptr;
}

// The same open file by a number of its own, or -errno: each thread closes what it has.
napi_value duplicateDescriptor(napi_env env, napi_callback_info info) {
  Arguments arguments(env, info);
  int fd = static_cast<int>(arguments.integer(0, 3, INT32_MAX));
  if (!arguments.isGood()) return nullptr;
  int copy = ::fcntl(fd, F_DUPFD_CLOEXEC, 3);
  return toNumber(env, copy < 0 ? -errno : copy);
}

napi_value endProcess(napi_env env, napi_callback_info info) {
  Arguments arguments(env, info);
  int code = static_cast<int>(arguments.integer(0, 0, 255));
  if (arguments.isGood()) ::_exit(code);
  return nullptr;
}

// (target, at, key, headers, source, places, [count, timestamp delta, offset delta]): records of one key, as records.h says. Returns where the next one goes.
napi_value writeRecordsOf(napi_env env, napi_callback_info info) {
  Arguments arguments(env, info);
  size_t room = 0, sourceLength = 0, cells = 0, numbers = 0;
  RecordRun run{};
  uint8_t* target = arguments.array<uint8_t>(0, napi_uint8_array, room);
  size_t at = static_cast<size_t>(arguments.integer(1, 0, INT32_MAX));
  run.key.bytes = arguments.array<const uint8_t>(2, napi_uint8_array, run.key.length);
  run.headers.bytes = arguments.array<const uint8_t>(3, napi_uint8_array, run.headers.length);
  const uint8_t* source = arguments.array<const uint8_t>(4, napi_uint8_array, sourceLength);
  const int32_t* places = arguments.array<const int32_t>(5, napi_int32_array, cells);
  const double* facts = arguments.array<const double>(6, napi_float64_array, numbers);
  arguments.require(numbers == 3 && facts[0] >= 0 && facts[0] * 2 <= static_cast<double>(cells), "there are fewer places");
  if (!arguments.isGood()) return nullptr;
  size_t count = static_cast<size_t>(facts[0]);
  run.timestampDelta = static_cast<int64_t>(facts[1]);
  run.offsetDelta = static_cast<int64_t>(facts[2]);
  uint64_t needed = at;
  for (size_t i = 0; i < count; i++) {
    int32_t from = places[2 * i], length = places[2 * i + 1];
    arguments.require(from >= 0 && length >= 0 && static_cast<uint64_t>(from) + static_cast<uint64_t>(length) <= sourceLength, "a value is outside");
    needed += recordHeadBytesMax + run.key.length + run.headers.length + static_cast<uint64_t>(length);
  }
  arguments.require(needed <= room, "the batch is too short");
  if (!arguments.isGood()) return nullptr;
  return toNumber(env, static_cast<double>(writeRecords(target + at, run, source, places, count) - target));
}

// (batch, places, count): writes the checksums of records, as records.h says.
napi_value writeChecksumsOf(napi_env env, napi_callback_info info) {
  Arguments arguments(env, info);
  size_t length = 0, cells = 0;
  uint8_t* batch = arguments.array<uint8_t>(0, napi_uint8_array, length);
  const int32_t* places = arguments.array<const int32_t>(1, napi_int32_array, cells);
  size_t count = static_cast<size_t>(arguments.integer(2, 0, static_cast<int64_t>(cells / checksumPlaceCells)));
  if (arguments.isGood()) arguments.require(writeChecksums(batch, length, places, count), "a record is outside");
  return nullptr;
}

napi_value threadSlice(napi_env env, napi_callback_info info) {
  Arguments arguments(env, info);
  uint64_t nanoseconds = static_cast<uint64_t>(arguments.integer(0, 0, 100'000'000));
  arguments.require(nanoseconds == 0 || nanoseconds >= 100'000, "the kernel takes no slice below 100,000 ns");
  return arguments.isGood() ? toNumber(env, static_cast<double>(setThreadSlice(nanoseconds))) : nullptr;
}

// glibc by itself gives back only what is free at the end of a heap. Other C libraries need no help.
napi_value releaseFreeMemory(napi_env, napi_callback_info) {
#ifdef __GLIBC__
  ::malloc_trim(0);
#endif
  return nullptr;
}

// glibc raises these thresholds up to 32 and 64 MiB as large blocks are freed, and then keeps that much for each thread.
napi_value releaseLargeBlocksAtOnce(napi_env, napi_callback_info) {
#ifdef __GLIBC__
  ::mallopt(M_MMAP_THRESHOLD, 256 * 1024);
  ::mallopt(M_TRIM_THRESHOLD, 1024 * 1024);
#endif
  return nullptr;
}

// (bytes): an ordinary ArrayBuffer over the same memory, or undefined where the runtime forbids that. The caller keeps the memory alive.
napi_value aliasOf(napi_env env, napi_callback_info info) {
  Arguments arguments(env, info);
  size_t length = 0;
  uint8_t* bytes = arguments.array<uint8_t>(0, napi_uint8_array, length);
  napi_value alias = nullptr;
  if (!arguments.isGood() || napi_create_external_arraybuffer(env, bytes, length, nullptr, nullptr, &alias) != napi_ok) return nullptr;
  return alias;
}

napi_value layoutTable(napi_env env) {
  napi_value table = nullptr;
  if (napi_create_object(env, &table) != napi_ok) return nullptr;
#define X(name, value) napi_set_named_property(env, table, #name, toNumber(env, value));
  ROBUST_LAYOUT(X)
#undef X
  return table;
}

void defineFunction(napi_env env, napi_value exports, const char* name, napi_callback callback) {
  napi_value function = nullptr;
  if (napi_create_function(env, name, NAPI_AUTO_LENGTH, callback, nullptr, &function) == napi_ok) napi_set_named_property(env, exports, name, function);
}

}  // namespace

}  // namespace robust

extern "C" __attribute__((visibility("default"))) napi_value napi_register_module_v1(napi_env env, napi_value exports) {
  napi_set_named_property(env, exports, "Reactor", robust::defineReactor(env));
  napi_set_named_property(env, exports, "Acceptor", robust::defineAcceptor(env));
  napi_set_named_property(env, exports, "Arrivals", robust::defineArrivals(env));
  napi_set_named_property(env, exports, "FlushedFile", robust::defineFlushedFile(env));
  napi_set_named_property(env, exports, "Waker", robust::defineWaker(env));
  napi_set_named_property(env, exports, "layout", robust::layoutTable(env));
  napi_set_named_property(env, exports, "hasOpenSsl", robust::toBoolean(env, robust::hasOpenSsl()));
  robust::explainBusErrors();
  robust::defineFunction(env, exports, "createTlsContext", robust::createTlsContext);
  robust::defineFunction(env, exports, "openSocketPair", robust::openSocketPair);
  robust::defineFunction(env, exports, "crc32c", robust::checksumOf<robust::crc32c>);
  robust::defineFunction(env, exports, "crc32cByTable", robust::checksumOf<robust::crc32cByTable>);
  robust::defineFunction(env, exports, "raiseDescriptorLimit", robust::raiseDescriptorLimit);
  robust::defineFunction(env, exports, "closeDescriptor", robust::closeDescriptor);
  robust::defineFunction(env, exports, "duplicateDescriptor", robust::duplicateDescriptor);
  robust::defineFunction(env, exports, "endProcess", robust::endProcess);
  robust::defineFunction(env, exports, "writeRecords", robust::writeRecordsOf);
  robust::defineFunction(env, exports, "writeChecksums", robust::writeChecksumsOf);
  robust::defineFunction(env, exports, "readCached", robust::readCached);
  robust::defineFunction(env, exports, "outlineEntry", robust::outlineEntry);
  robust::defineFunction(env, exports, "prefetch", robust::prefetch);
  robust::defineFunction(env, exports, "setThreadSlice", robust::threadSlice);
  robust::defineFunction(env, exports, "releaseFreeMemory", robust::releaseFreeMemory);
  robust::defineFunction(env, exports, "releaseLargeBlocksAtOnce", robust::releaseLargeBlocksAtOnce);
  robust::defineFunction(env, exports, "aliasOf", robust::aliasOf);
  robust::defineFunction(env, exports, "sendDatagram", robust::sendDatagram);
  robust::defineFunction(env, exports, "wakeCell", robust::wakeCell);
  return exports;
}

extern "C" __attribute__((visibility("default"))) int32_t node_api_module_get_api_version_v1() { return NAPI_VERSION; }
