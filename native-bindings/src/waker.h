#pragma once

#include <node_api.h>

namespace robust {

// The class Waker: (cells, cell, onWoken). It calls `onWoken` on its thread after `wakeCell` of any thread, until `close()`.
napi_value defineWaker(napi_env env);

// (cells, cell)
napi_value wakeCell(napi_env env, napi_callback_info info);

}  // namespace robust
