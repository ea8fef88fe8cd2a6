// Hands the memory of a Buffer over to JavaScript without copying it.
#pragma once

#include <node_api.h>

#include <cstdlib>

#include "memory.h"

namespace robust {

// The garbage collector frees the memory from now on. Returns null if no ArrayBuffer could be made; the memory is given up all the same.
inline napi_value toArrayBuffer(napi_env env, Buffer bytes) {
  napi_value buffer = nullptr;
  napi_finalize freeMemory = [](napi_env, void*, void* memory) { std::free(memory); };
  napi_status status = napi_create_external_arraybuffer(env, bytes.data + bytes.head, bytes.length, freeMemory, bytes.data, &buffer);
  if (status == napi_ok) return buffer;
  // After any other failure Node may have called the finalizer already.
  if (status == napi_no_external_buffers_allowed) bytes.release();
  return nullptr;
}

}  // namespace robust
