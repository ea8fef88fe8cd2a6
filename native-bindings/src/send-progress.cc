#include "send-progress.h"

#include <linux/sockios.h>
#include <linux/tcp.h>
#include <netinet/in.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include <cstddef>
#include <cstdint>

#include "arguments.h"

namespace robust {

napi_value socketProgressOf(napi_env env, int fd) {
  tcp_info info{};
  socklen_t length = sizeof info;
  int queued = 0;
  if (fd < 0 || getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &length) != 0 || ioctl(fd, SIOCOUTQ, &queued) != 0) return nullptr;
  if (length < offsetof(tcp_info, tcpi_min_rtt) + sizeof info.tcpi_min_rtt) return nullptr;
  napi_value numbers = nullptr;
  napi_create_array_with_length(env, 3, &numbers);
  napi_set_element(env, numbers, 0, toNumber(env, queued));
  napi_set_element(env, numbers, 1, toNumber(env, static_cast<double>(info.tcpi_bytes_acked)));
  napi_set_element(env, numbers, 2, toNumber(env, info.tcpi_min_rtt == UINT32_MAX ? 0 : info.tcpi_min_rtt / 1000));
  return numbers;
}

}  // namespace robust
