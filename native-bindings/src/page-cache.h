#pragma once

#include <node_api.h>

namespace robust {

// (descriptor, target, from): bytes that were read from the page cache; null if it has not got all. After an error, or where the kernel cannot tell: 0.
napi_value readCached(napi_env env, napi_callback_info info);

// (descriptor, ranges: Float64Array of from, to, from, to, ...): a promise, resolved when the page cache has them or they cannot be read.
napi_value prefetch(napi_env env, napi_callback_info info);

}  // namespace robust
