// Datagrams to Unix sockets, which Node cannot send. systemd takes notifications that way.
#pragma once

#include <node_api.h>

namespace robust {

// (address, bytes): sends one datagram. An address that begins with '@' is in the abstract namespace. Returns 0 or -errno.
napi_value sendDatagram(napi_env env, napi_callback_info info);

}  // namespace robust
