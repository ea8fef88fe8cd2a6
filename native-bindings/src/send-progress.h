// How far the peer of a TCP socket has confirmed its output, for JS.
#pragma once

#include <node_api.h>

namespace robust {

// [bytes that the kernel still holds, bytes that the peer has ever confirmed, shortest round trip in ms]. Bytes are as on the wire.
// Undefined unless it is a TCP socket.
napi_value socketProgressOf(napi_env env, int fd);

}  // namespace robust
