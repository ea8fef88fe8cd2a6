// The zlib functions that the addon uses, declared by hand. Node exports its own zlib to addons, and the binary interface is the same in
// all versions 1.x. The symbols are weak: the addon also loads into a runtime that lacks them, and then declines compression.
#pragma once

#include <cstdint>

extern "C" {
struct z_stream {
  const uint8_t* next_in;
  unsigned avail_in;
  unsigned long total_in;
  uint8_t* next_out;
  unsigned avail_out;
  unsigned long total_out;
  const char* msg;
  void* state;
  void* (*zalloc)(void* opaque, unsigned items, unsigned size);
  void (*zfree)(void* opaque, void* address);
  void* opaque;
  int data_type;
  unsigned long adler;
  unsigned long reserved;
};

#define ROBUST_ZLIB(X) \
  X(deflateInit2_, (z_stream*, int level, int method, int windowBits, int memLevel, int strategy, const char* version, int size)) \
  X(deflate, (z_stream*, int flush)) \
  X(deflateEnd, (z_stream*)) \
  X(inflateInit2_, (z_stream*, int windowBits, const char* version, int size)) \
  X(inflate, (z_stream*, int flush)) \
  X(inflateResetKeep, (z_stream*)) \
  X(inflateEnd, (z_stream*))

#define X(name, parameters) __attribute__((weak, visibility("default"))) int name parameters;
ROBUST_ZLIB(X)
#undef X
}

namespace robust {

// zlib compares only the first character with its own version.
constexpr const char* ZLIB_VERSION = "1";
constexpr int Z_OK = 0;
constexpr int Z_STREAM_END = 1;
constexpr int Z_MEM_ERROR = -4;
constexpr int Z_BUF_ERROR = -5;
constexpr int Z_SYNC_FLUSH = 2;
constexpr int Z_FULL_FLUSH = 3;
constexpr int Z_DEFLATED = 8;
constexpr int Z_DEFAULT_STRATEGY = 0;

inline bool hasZlib() {
#define X(name, parameters) \
  if (name == nullptr) return false;
  ROBUST_ZLIB(X)
#undef X
  return true;
}

}  // namespace robust
