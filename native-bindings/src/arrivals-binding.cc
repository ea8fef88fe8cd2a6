#include "arrivals-binding.h"

#include "arrivals.h"
#include "connection-peer.h"
#include "owned.h"
#include "tls-binding.h"

namespace robust {

namespace {

constexpr napi_type_tag arrivalsTag = {0x8d24f1b6a07c59e3ull, 0x1f6e94c2d3b870a5ull};

class ArrivalsBinding final : public Owned {
 public:
  static napi_value construct(napi_env env, napi_callback_info info);
  // Returns null if it is closed. Another kind of object also raises an exception in JS.
  static ArrivalsBinding* of(Arguments& arguments, napi_value value) {
    auto* binding = static_cast<ArrivalsBinding*>(static_cast<Owned*>(arguments.unwrap(value, arrivalsTag, "this is not an Arrivals")));
    return binding == nullptr || binding->isClosing() ? nullptr : binding;
  }

  Arrivals arrivals;

 private:
  ArrivalsBinding(napi_env env, uv_loop_s* loop, int32_t* ready) : Owned(env), arrivals(loop, ready, [this](uint32_t count) { onReady(count); }) {}

  void onReady(uint32_t count) {
    Scope scope(env());
    napi_value argument = toNumber(env(), count);
    call(callback_, 1, &argument);
  }

  void closeHandles() override {
    arrivals.close([this] {
      if (callback_ != nullptr) napi_delete_reference(env(), callback_);
      onReleased();
    });
  }

  napi_ref callback_ = nullptr;
};

napi_value ArrivalsBinding::construct(napi_env env, napi_callback_info info) {
  Arguments arguments(env, info);
  size_t room = 0;
  int32_t* ready = arguments.array<int32_t>(0, napi_int32_array, room);
  napi_valuetype type = napi_undefined;
  uv_loop_s* loop = nullptr;
  arguments.require(room >= Arrivals::batchMax, "a shared array is too short");
  arguments.require(arguments.has(1) && napi_typeof(env, arguments.value(1), &type) == napi_ok && type == napi_function, "the callback is not a function");
  arguments.require(napi_get_uv_event_loop(env, &loop) == napi_ok, "the event loop of this thread is not reachable");
  if (!arguments.isGood()) return nullptr;
  ArrivalsBinding* binding = new ArrivalsBinding(env, loop, ready);
  if (!binding->bind(arguments.self(), arrivalsTag)) {
    delete binding;
    napi_throw_error(env, nullptr, "the arrivals cannot be bound");
    return nullptr;
  }
  binding->keep(arguments.value(0));
  napi_create_reference(env, arguments.value(1), 1, &binding->callback_);
  int error = binding->arrivals.open();
  if (error == 0) return arguments.self();
  binding->close();
  napi_throw_error(env, nullptr, std::strerror(error));
  return nullptr;
}

Stream* streamAt(Arguments& arguments, Arrivals& arrivals, size_t at) {
  Stream* stream = arrivals.find(static_cast<int>(arguments.integer(at, 0, INT32_MAX)));
  arguments.require(stream != nullptr, "the socket is unknown or in its handshake");
  return arguments.isGood() ? stream : nullptr;
}

template <napi_value (*run)(Arguments&, ArrivalsBinding&)>
napi_value method(napi_env env, napi_callback_info info) {
  Arguments arguments(env, info);
  ArrivalsBinding* binding = ArrivalsBinding::of(arguments, arguments.self());
  return binding == nullptr ? nullptr : run(arguments, *binding);
}

// Makes a method whose first argument is the descriptor of a socket.
template <napi_value (*run)(Arguments&, Arrivals&, Stream&)>
napi_value withStream(Arguments& arguments, ArrivalsBinding& binding) {
  Stream* stream = streamAt(arguments, binding.arrivals, 0);
  return stream == nullptr ? nullptr : run(arguments, binding.arrivals, *stream);
}

napi_value closeAll(Arguments&, ArrivalsBinding& binding) {
  binding.close();
  return nullptr;
}

napi_value add(Arguments& arguments, ArrivalsBinding& binding) {
  int fd = static_cast<int>(arguments.integer(0, 0, INT32_MAX));
  if (arguments.isGood()) arguments.require(binding.arrivals.add(fd), "the socket was added already");
  return arguments.isGood() ? peerAddressOf(arguments.env(), fd) : nullptr;
}

napi_value interrupt(Arguments& arguments, ArrivalsBinding& binding) {
  int fd = static_cast<int>(arguments.integer(0, 0, INT32_MAX));
  if (arguments.isGood()) binding.arrivals.interrupt(fd);
  return nullptr;
}

napi_value watch(Arguments& arguments, Arrivals& arrivals, Stream& stream) { return toBoolean(arguments.env(), arrivals.watch(stream)); }

napi_value toReadResult(napi_env env, ssize_t received) {
  if (received > 0) return toNumber(env, static_cast<double>(received));
  return toNumber(env, received < 0 && (errno == EAGAIN || errno == EINTR || errno == EINPROGRESS) ? 0 : -1);
}

napi_value peek(Arguments& arguments, Arrivals&, Stream& stream) {
  size_t room = 0;
  uint8_t* to = arguments.array<uint8_t>(1, napi_uint8_array, room);
  return arguments.isGood() ? toReadResult(arguments.env(), ::recv(stream.fd(), to, room, MSG_PEEK | MSG_DONTWAIT)) : nullptr;
}

napi_value readBytes(Arguments& arguments, Arrivals&, Stream& stream) {
  size_t room = 0;
  uint8_t* to = arguments.array<uint8_t>(1, napi_uint8_array, room);
  arguments.require(room <= INT32_MAX && room > (stream.tls() == nullptr ? 0 : tlsRecordBytes), "the buffer has the wrong length");
  return arguments.isGood() ? toReadResult(arguments.env(), stream.read(to, static_cast<uint32_t>(room))) : nullptr;
}

napi_value respond(Arguments& arguments, Arrivals&, Stream& stream) {
  size_t length = 0;
  const uint8_t* bytes = arguments.array<const uint8_t>(1, napi_uint8_array, length);
  bool isLast = arguments.boolean(2);
  arguments.require(length > 0 && length <= tlsRecordBytes, "the response has the wrong length");
  if (!arguments.isGood()) return nullptr;
  stream.send(bytes, static_cast<uint32_t>(length));
  if (isLast) {
    stream.finish();
    ::shutdown(stream.fd(), SHUT_WR);
  }
  return nullptr;
}

napi_value startTls(Arguments& arguments, Arrivals& arrivals, Stream& stream) {
  std::shared_ptr<const TlsContext> context = tlsContextAt(arguments, 1);
  arguments.require(stream.tls() == nullptr, "TLS was started already");
  return arguments.isGood() ? toBoolean(arguments.env(), arrivals.startTls(stream, std::move(context))) : nullptr;
}

// (descriptor, serverWindowBits, clientWindowBits, keepsContext, messageBytesMax, memoryBytesMax)
napi_value startDeflate(Arguments& arguments, Arrivals& arrivals, Stream& stream) {
  DeflateOptions options{
      .serverWindowBits = static_cast<int>(arguments.integer(1, 9, WebSocketDeflate::serverWindowBitsMax)),
      .clientWindowBits = static_cast<int>(arguments.integer(2, 9, 15)),
      .keepsContext = arguments.boolean(3),
      .messageBytesMax = static_cast<uint32_t>(arguments.integer(4, 1, UINT32_MAX)),
  };
  uint64_t memoryBytesMax = static_cast<uint64_t>(arguments.integer(5, 0, int64_t{1} << 53));
  arguments.require(!stream.isCompressed(), "compression was started already");
  return arguments.isGood() ? toBoolean(arguments.env(), arrivals.startDeflate(stream, options, memoryBytesMax)) : nullptr;
}

napi_value handshakeOf(Arguments& arguments, Arrivals&, Stream& stream) {
  arguments.require(stream.tls() != nullptr, "TLS was not started");
  return arguments.isGood() ? describeHandshake(arguments.env(), *stream.tls()) : nullptr;
}

// Closing with unread input sends a reset, which could destroy the alert that tells the client why its handshake failed.
napi_value drop(Arguments&, Arrivals& arrivals, Stream& stream) {
  ::recv(stream.fd(), nullptr, 1 << 20, MSG_TRUNC | MSG_DONTWAIT);
  ::close(arrivals.take(stream)->fd());
  return nullptr;
}

napi_property_descriptor describe(const char* name, napi_callback callback) {
  return {name, nullptr, callback, nullptr, nullptr, nullptr, napi_default_method, nullptr};
}

}  // namespace

std::unique_ptr<Stream> takeArrival(Arguments& arguments, size_t at) {
  ArrivalsBinding* binding = ArrivalsBinding::of(arguments, arguments.value(at));
  Stream* stream = binding == nullptr ? nullptr : streamAt(arguments, binding->arrivals, at + 1);
  return stream == nullptr ? nullptr : binding->arrivals.take(*stream);
}

napi_value defineArrivals(napi_env env) {
  const napi_property_descriptor properties[] = {
      describe("add", method<add>),
      describe("watch", method<withStream<watch>>),
      describe("peek", method<withStream<peek>>),
      describe("read", method<withStream<readBytes>>),
      describe("respond", method<withStream<respond>>),
      describe("startTls", method<withStream<startTls>>),
      describe("startDeflate", method<withStream<startDeflate>>),
      describe("interrupt", method<interrupt>),
      describe("handshakeOf", method<withStream<handshakeOf>>),
      describe("drop", method<withStream<drop>>),
      describe("close", method<closeAll>),
  };
  napi_value constructor = nullptr;
  napi_define_class(env, "Arrivals", NAPI_AUTO_LENGTH, ArrivalsBinding::construct, nullptr, std::size(properties), properties, &constructor);
  return constructor;
}

}  // namespace robust
