// Reactor as a JS class.
#include "reactor-binding.h"

#include <sys/random.h>

#include <cstdio>

#include "arrivals-binding.h"
#include "connection-peer.h"
#include "external-buffer.h"
#include "output-parts.h"
#include "owned.h"
#include "moved-connections.h"
#include "reactor.h"
#include "send-progress.h"
#include "topic-binding.h"

namespace robust {

namespace {

constexpr napi_type_tag reactorTag = {0x6f1d0b5a2c9e4d17ull, 0x9a3e7c51b8f04e62ull};

class ReactorBinding final : public Owned, public ReactorHost {
 public:
  static napi_value construct(napi_env env, napi_callback_info info);
  static ReactorBinding* of(Arguments& arguments);

  Reactor* reactor() { return reactor_; }
  // Throws in JS if `bad` is the number of a command.
  void checkCommands(int32_t bad);
  int32_t registerSpace(napi_value value, const uint8_t* bytes, uint64_t length);
  bool unregisterSpace(int32_t space);

  int32_t onTurn(uint32_t rowCount) override;
  void onVirtual(uint32_t rowCount) override;
  void onBadCommand(int32_t index) override;

 private:
  explicit ReactorBinding(napi_env env) : Owned(env) {}
  ~ReactorBinding() override { delete reactor_; }
  void closeHandles() override;

  Reactor* reactor_ = nullptr;
  const int32_t* commands_ = nullptr;
  napi_ref onTurn_ = nullptr;
  napi_ref onVirtual_ = nullptr;
  std::vector<napi_ref> spaces_;
};

template <typename T>
T* shared(Arguments& arguments, napi_value config, const char* name, napi_typedarray_type type, size_t least, uint32_t& length, std::vector<napi_value>& kept) {
  napi_value value = arguments.property(config, name);
  if (!arguments.isGood()) return nullptr;
  size_t elements = 0;
  T* data = arguments.arrayOf<T>(value, type, elements);
  arguments.require(elements >= least && elements <= INT32_MAX, "a shared array has the wrong length");
  length = static_cast<uint32_t>(elements);
  kept.push_back(value);
  return data;
}

void ReactorBinding::closeHandles() {
  for (napi_ref reference : spaces_) {
    if (reference != nullptr) napi_delete_reference(env(), reference);
  }
  spaces_.clear();
  reactor_->close([this] {
    if (onTurn_ != nullptr) napi_delete_reference(env(), onTurn_);
    if (onVirtual_ != nullptr) napi_delete_reference(env(), onVirtual_);
    onReleased();
  });
}

napi_value ReactorBinding::construct(napi_env env, napi_callback_info info) {
  Arguments arguments(env, info);
  napi_valuetype type = napi_undefined;
  arguments.require(arguments.has(0) && napi_typeof(env, arguments.value(0), &type) == napi_ok && type == napi_object, "a configuration object is needed");
  if (!arguments.isGood()) return nullptr;
  napi_value config = arguments.value(0);
  ReactorMemory memory{};
  std::vector<napi_value> kept;
  uint32_t length = 0;
  memory.arena = shared<uint8_t>(arguments, config, "arena", napi_uint8_array, Reactor::arenaBytesBeyondFrame + 16, memory.arenaBytes, kept);
  memory.rows = shared<int32_t>(arguments, config, "rows", napi_int32_array, 16 * ROW_INTS, memory.rowsMax, kept);
  memory.activity = shared<int32_t>(arguments, config, "activity", napi_int32_array, 1, memory.connectionsMax, kept);
  memory.traffic = shared<double>(arguments, config, "traffic", napi_float64_array, static_cast<size_t>(memory.connectionsMax) * TRAFFIC_CELLS, length, kept);
  memory.counters = shared<double>(arguments, config, "counters", napi_float64_array, COUNTERS_COUNT, length, kept);
  memory.generations = shared<int32_t>(arguments, config, "generations", napi_int32_array, 2, memory.topicsMax, kept);
  memory.commands = shared<int32_t>(arguments, config, "commands", napi_int32_array, COMMAND_INTS, memory.commandsMax, kept);
  memory.scratch = shared<uint8_t>(arguments, config, "scratch", napi_uint8_array, 1024, memory.scratchBytes, kept);
  memory.window = shared<uint8_t>(arguments, config, "window", napi_uint8_array, 1024, memory.windowBytes, kept);
  memory.virtualRows = shared<int32_t>(arguments, config, "virtualRows", napi_int32_array, VIRTUAL_INTS, memory.virtualRowsMax, kept);
  memory.rowsMax /= ROW_INTS;
  memory.commandsMax /= COMMAND_INTS;
  memory.virtualRowsMax /= VIRTUAL_INTS;
  napi_value onTurn = arguments.property(config, "onTurn");
  napi_value onVirtual = arguments.property(config, "onVirtual");
  for (napi_value callback : {onTurn, onVirtual}) {
    arguments.require(callback != nullptr && napi_typeof(env, callback, &type) == napi_ok && type == napi_function, "a callback is not a function");
  }
  arguments.require(memory.topicsMax <= 1u << 24, "too many topics");
  if (!arguments.isGood()) return nullptr;
  uv_loop_s* loop = nullptr;
  uint64_t seed = 0;
  if (napi_get_uv_event_loop(env, &loop) != napi_ok || getrandom(&seed, sizeof seed, 0) != sizeof seed) {
    napi_throw_error(env, nullptr, "the event loop of this thread is not reachable");
    return nullptr;
  }
  ReactorBinding* binding = new ReactorBinding(env);
  binding->commands_ = memory.commands;
  binding->reactor_ = new Reactor(memory, *binding, loop, seed);
  if (!binding->bind(arguments.self(), reactorTag)) {
    delete binding;
    napi_throw_error(env, nullptr, "the reactor cannot be bound");
    return nullptr;
  }
  for (napi_value value : kept) binding->keep(value);
  napi_create_reference(env, onTurn, 1, &binding->onTurn_);
  napi_create_reference(env, onVirtual, 1, &binding->onVirtual_);
  int error = binding->reactor_->open();
  if (error != 0) {
    binding->close();
    napi_throw_error(env, nullptr, std::strerror(error));
    return nullptr;
  }
  return arguments.self();
}

// Null, with an exception in JS, for an object that is no Reactor; null alone if it is closed.
ReactorBinding* ReactorBinding::of(Arguments& arguments) {
  void* found = arguments.unwrap(arguments.self(), reactorTag, "this is not a Reactor");
  if (found == nullptr) return nullptr;
  ReactorBinding* binding = static_cast<ReactorBinding*>(static_cast<Owned*>(found));
  return binding->isClosing() ? nullptr : binding;
}

int32_t ReactorBinding::onTurn(uint32_t rowCount) {
  Scope scope(env());
  napi_value argument = nullptr;
  int32_t commands = -1;
  napi_create_uint32(env(), rowCount, &argument);
  napi_value result = call(onTurn_, 1, &argument);
  if (result == nullptr || napi_get_value_int32(env(), result, &commands) != napi_ok) return -1;
  return commands;
}

void ReactorBinding::onVirtual(uint32_t rowCount) {
  Scope scope(env());
  napi_value argument = nullptr;
  napi_create_uint32(env(), rowCount, &argument);
  call(onVirtual_, 1, &argument);
}

void ReactorBinding::onBadCommand(int32_t index) {
  Scope scope(env());
  checkCommands(index);
  napi_value error = nullptr;
  if (napi_get_and_clear_last_exception(env(), &error) == napi_ok) napi_fatal_exception(env(), error);
}

void ReactorBinding::checkCommands(int32_t bad) {
  if (bad < 0) return;
  const int32_t* command = commands_ + static_cast<size_t>(bad) * COMMAND_INTS;
  char message[192];
  std::snprintf(message, sizeof message, "command %d is not valid: %d %d %d %d %d %d %d %d", bad, command[0], command[1], command[2], command[3], command[4],
                command[5], command[6], command[7]);
  napi_throw_range_error(env(), "ERR_INVALID_COMMAND", message);
}

int32_t ReactorBinding::registerSpace(napi_value value, const uint8_t* bytes, uint64_t length) {
  napi_ref reference = nullptr;
  if (napi_create_reference(env(), value, 1, &reference) != napi_ok) return -1;
  size_t at = 0;
  while (at < spaces_.size() && spaces_[at] != nullptr) at++;
  std::vector<Space>& spaces = reactor_->spaces();
  if (at == spaces_.size()) {
    spaces_.push_back(nullptr);
    spaces.push_back(Space{nullptr, 0});
  }
  spaces_[at] = reference;
  spaces[SPACE_REGISTERED_FIRST + at] = Space{bytes, length};
  return static_cast<int32_t>(SPACE_REGISTERED_FIRST + at);
}

bool ReactorBinding::unregisterSpace(int32_t space) {
  size_t at = static_cast<size_t>(space - SPACE_REGISTERED_FIRST);
  if (at >= spaces_.size() || spaces_[at] == nullptr) return false;
  napi_delete_reference(env(), spaces_[at]);
  spaces_[at] = nullptr;
  reactor_->spaces()[static_cast<size_t>(space)] = Space{nullptr, 0};
  return true;
}

// Methods. After `close` each does nothing and returns undefined.

ConnectionOptions optionsAt(Arguments& arguments, size_t at, uint32_t arenaBytesMax) {
  ConnectionOptions options{};
  options.framing = static_cast<uint8_t>(arguments.integer(at, FRAMING_RAW, FRAMING_AMQP));
  options.gated = arguments.boolean(at + 1);
  options.frameBytesMax = static_cast<uint32_t>(arguments.integer(at + 2, 1, arenaBytesMax));
  options.highMarkBytes = static_cast<uint32_t>(arguments.integer(at + 3, 0, INT32_MAX));
  options.lowMarkBytes = static_cast<uint32_t>(arguments.integer(at + 4, 0, options.highMarkBytes));
  options.outputBytesMax = static_cast<uint32_t>(arguments.integer(at + 5, 1, INT32_MAX));
  return options;
}

Connection* connectionAt(Arguments& arguments, ReactorBinding* binding, size_t at) {
  Connection* connection = binding->reactor()->connections().find(static_cast<uint32_t>(arguments.integer(at, 0, INT32_MAX)));
  arguments.require(connection != nullptr, "there is no such connection");
  return arguments.isGood() ? connection : nullptr;
}

#define ROBUST_METHOD(name)                                              \
  napi_value name(napi_env env, napi_callback_info info) {               \
    Arguments arguments(env, info);                                      \
    ReactorBinding* binding = ReactorBinding::of(arguments);             \
    return binding == nullptr ? nullptr : name##Of(arguments, binding);  \
  }

napi_value startOf(Arguments& arguments, ReactorBinding* binding) {
  if (binding->reactor()->start() != 0) napi_throw_error(arguments.env(), nullptr, "the loop does not watch the reactor");
  return nullptr;
}

napi_value closeOf(Arguments&, ReactorBinding* binding) {
  binding->close();
  return nullptr;
}

napi_value submitOf(Arguments& arguments, ReactorBinding* binding) {
  int64_t count = arguments.integer(0, 0, binding->reactor()->commandsMax());
  if (!arguments.isGood()) return nullptr;
  int32_t bad = binding->reactor()->execute(static_cast<uint32_t>(count));
  binding->reactor()->finishCommands();
  binding->checkCommands(bad);
  return nullptr;
}

// Executes in the middle of a batch. With `flush` nothing refers to the scratch afterwards.
napi_value drainOf(Arguments& arguments, ReactorBinding* binding) {
  int64_t count = arguments.integer(0, 0, binding->reactor()->commandsMax());
  bool flush = arguments.boolean(1);
  if (!arguments.isGood()) return nullptr;
  int32_t bad = binding->reactor()->execute(static_cast<uint32_t>(count));
  if (flush) binding->reactor()->flushAll();
  binding->checkCommands(bad);
  return nullptr;
}

napi_value adoptOf(Arguments& arguments, ReactorBinding* binding) {
  int fd = static_cast<int>(arguments.integer(0, 0, INT32_MAX));
  ConnectionOptions options = optionsAt(arguments, 1, binding->reactor()->frameBytesMax());
  return arguments.isGood() ? toNumber(arguments.env(), static_cast<double>(binding->reactor()->adopt(fd, options))) : nullptr;
}

// (arrivals, descriptor, isWebSocket, early, ...options)
napi_value adoptArrivalOf(Arguments& arguments, ReactorBinding* binding) {
  bool isWebSocket = arguments.boolean(2);
  size_t length = 0;
  uint8_t* early = arguments.array<uint8_t>(3, napi_uint8_array, length);
  arguments.require(length <= Reactor::readBytesMax, "too many bytes at once");
  ConnectionOptions options = optionsAt(arguments, 4, binding->reactor()->frameBytesMax());
  std::unique_ptr<Stream> stream = arguments.isGood() ? takeArrival(arguments, 0) : nullptr;
  if (stream == nullptr) return nullptr;
  uint32_t payload = isWebSocket ? stream->startWebSocket(early, static_cast<uint32_t>(length)) : static_cast<uint32_t>(length);
  return toNumber(arguments.env(), static_cast<double>(binding->reactor()->adoptStream(std::move(stream), early, payload, options)));
}

// (connection, frame) => a token, or 0
napi_value detachOf(Arguments& arguments, ReactorBinding* binding) {
  Connection* connection = connectionAt(arguments, binding, 0);
  size_t length = 0;
  const uint8_t* frame = arguments.array<const uint8_t>(1, napi_uint8_array, length);
  arguments.require(length > 0 && length <= Reactor::readBytesMax, "a first frame is empty or too long");
  if (!arguments.isGood()) return nullptr;
  return toNumber(arguments.env(), static_cast<double>(binding->reactor()->detach(*connection, frame, static_cast<uint32_t>(length))));
}

// (token, ...options)
napi_value attachOf(Arguments& arguments, ReactorBinding* binding) {
  uint64_t token = static_cast<uint64_t>(arguments.integer(0, 1, int64_t{1} << 53));
  ConnectionOptions options = optionsAt(arguments, 1, binding->reactor()->frameBytesMax());
  return arguments.isGood() ? toNumber(arguments.env(), static_cast<double>(binding->reactor()->attach(token, options))) : nullptr;
}

// (token)
napi_value closeDetachedOf(Arguments& arguments, ReactorBinding*) {
  uint64_t token = static_cast<uint64_t>(arguments.integer(0, 1, int64_t{1} << 53));
  if (arguments.isGood()) closeParkedConnection(token);
  return nullptr;
}

napi_value connectOf(Arguments& arguments, ReactorBinding* binding) {
  std::string address = arguments.text(0);
  bool isV6 = arguments.boolean(1);
  uint16_t port = static_cast<uint16_t>(arguments.integer(2, 1, 65535));
  std::string local = arguments.text(3);
  ConnectionOptions options = optionsAt(arguments, 4, binding->reactor()->frameBytesMax());
  if (!arguments.isGood()) return nullptr;
  return toNumber(arguments.env(), static_cast<double>(binding->reactor()->connect(address.c_str(), isV6, port, local.c_str(), options)));
}

napi_value openVirtualOf(Arguments& arguments, ReactorBinding* binding) {
  ConnectionOptions options = optionsAt(arguments, 0, binding->reactor()->frameBytesMax());
  return arguments.isGood() ? toNumber(arguments.env(), static_cast<double>(binding->reactor()->openVirtual(options))) : nullptr;
}

napi_value pushVirtualOf(Arguments& arguments, ReactorBinding* binding) {
  Connection* connection = connectionAt(arguments, binding, 0);
  size_t length = 0;
  const uint8_t* bytes = arguments.array<const uint8_t>(1, napi_uint8_array, length);
  arguments.require(length <= INT32_MAX, "too many bytes at once");
  if (!arguments.isGood()) return nullptr;
  arguments.require(connection->isVirtual, "the connection is not virtual");
  if (!arguments.isGood()) return nullptr;
  return toBoolean(arguments.env(), binding->reactor()->pushVirtual(*connection, bytes, static_cast<uint32_t>(length)));
}

napi_value acknowledgeOutputOf(Arguments& arguments, ReactorBinding* binding) {
  Connection* connection = connectionAt(arguments, binding, 0);
  int64_t bytes = arguments.integer(1, 0, INT32_MAX);
  if (arguments.isGood()) binding->reactor()->acknowledgeOutput(*connection, static_cast<uint32_t>(bytes));
  return nullptr;
}

napi_value closeVirtualOf(Arguments& arguments, ReactorBinding* binding) {
  Connection* connection = connectionAt(arguments, binding, 0);
  int64_t reason = arguments.integer(1, CLOSE_BY_PEER, CLOSE_BUDGET);
  if (arguments.isGood()) binding->reactor()->closeVirtual(*connection, static_cast<int32_t>(reason));
  return nullptr;
}

napi_value setListOf(Arguments& arguments, ReactorBinding* binding) {
  int64_t list = arguments.integer(0, 0, Reactor::listsMax - 1);
  size_t length = 0;
  const int32_t* connections = arguments.array<const int32_t>(1, napi_int32_array, length);
  int64_t count = arguments.integer(2, 0, static_cast<int64_t>(length));
  if (arguments.isGood()) binding->reactor()->setList(static_cast<uint32_t>(list), connections, static_cast<uint32_t>(count));
  return nullptr;
}

napi_value registerSpaceOf(Arguments& arguments, ReactorBinding* binding) {
  size_t length = 0;
  const uint8_t* bytes = arguments.array<const uint8_t>(0, napi_uint8_array, length);
  if (!arguments.isGood()) return nullptr;
  return toNumber(arguments.env(), binding->registerSpace(arguments.value(0), bytes, length));
}

napi_value unregisterSpaceOf(Arguments& arguments, ReactorBinding* binding) {
  int64_t space = arguments.integer(0, SPACE_REGISTERED_FIRST, INT32_MAX);
  if (arguments.isGood()) arguments.require(binding->unregisterSpace(static_cast<int32_t>(space)), "there is no such space");
  return nullptr;
}

napi_value internTopicOf(Arguments& arguments, ReactorBinding* binding) { return internTopic(arguments, *binding->reactor()); }

napi_value topicNameOf(Arguments& arguments, ReactorBinding* binding) { return topicName(arguments, binding->reactor()->topics()); }

napi_value topicTicksOf(Arguments& arguments, ReactorBinding* binding) { return topicTicks(arguments, binding->reactor()->topics()); }

napi_value peerOfOf(Arguments& arguments, ReactorBinding* binding) {
  Connection* connection = connectionAt(arguments, binding, 0);
  return connection == nullptr ? nullptr : peerAddressOf(arguments.env(), connection->fd);
}

// The bytes are the argument at `at`, and their key is the next one.
Payload payloadAt(Arguments& arguments, size_t at) {
  size_t length = 0;
  const uint8_t* bytes = arguments.array<const uint8_t>(at, napi_uint8_array, length);
  uint64_t key = static_cast<uint64_t>(arguments.integer(at + 1, 1, int64_t{1} << 53));
  if (arguments.isGood()) arguments.require(length > 0 && length <= INT32_MAX, "a payload is empty or too long");
  return Payload{bytes, static_cast<uint32_t>(length), key};
}

napi_value takesPayloadOf(Arguments& arguments, ReactorBinding* binding) {
  Connection* connection = connectionAt(arguments, binding, 0);
  Payload payload = payloadAt(arguments, 1);
  return arguments.isGood() ? toBoolean(arguments.env(), binding->reactor()->takesPayload(*connection, payload)) : nullptr;
}

napi_value sendPayloadOf(Arguments& arguments, ReactorBinding* binding) {
  Connection* connection = connectionAt(arguments, binding, 0);
  Payload payload = payloadAt(arguments, 1);
  if (arguments.isGood()) binding->reactor()->sendPayload(*connection, payload);
  return nullptr;
}

napi_value sendWithFilesOf(Arguments& arguments, ReactorBinding* binding) {
  Connection* connection = connectionAt(arguments, binding, 0);
  std::vector<OutputPart> parts = outputPartsAt(arguments, 1);
  if (arguments.isGood()) binding->reactor()->sendWithFiles(*connection, parts);
  return nullptr;
}

napi_value outputBytesOfOf(Arguments& arguments, ReactorBinding* binding) {
  Connection* connection = connectionAt(arguments, binding, 0);
  return connection == nullptr ? nullptr : toNumber(arguments.env(), connection->waiting);
}

napi_value sendProgressOfOf(Arguments& arguments, ReactorBinding* binding) {
  Connection* connection = connectionAt(arguments, binding, 0);
  return connection == nullptr ? nullptr : socketProgressOf(arguments.env(), connection->fd);
}

napi_value setFrameLimitOf(Arguments& arguments, ReactorBinding* binding) {
  Connection* connection = connectionAt(arguments, binding, 0);
  int64_t bytes = arguments.integer(1, 1, binding->reactor()->frameBytesMax());
  if (arguments.isGood()) connection->frameBytesMax = static_cast<uint32_t>(bytes);
  return nullptr;
}

napi_value grantInputOf(Arguments& arguments, ReactorBinding* binding) {
  Connection* connection = connectionAt(arguments, binding, 0);
  if (connection != nullptr) binding->reactor()->grantInput(*connection);
  return nullptr;
}

// (from, to): an ArrayBuffer with these bytes of the arena, or undefined.
napi_value takeHugeFrameOf(Arguments& arguments, ReactorBinding* binding) {
  uint32_t to = static_cast<uint32_t>(arguments.integer(1, 0, UINT32_MAX));
  uint32_t from = static_cast<uint32_t>(arguments.integer(0, 0, to));
  if (!arguments.isGood()) return nullptr;
  Buffer frame = binding->reactor()->takeHugeFrame(from, to);
  return frame.data == nullptr ? nullptr : toArrayBuffer(arguments.env(), frame);
}

napi_value isPausedOf(Arguments& arguments, ReactorBinding* binding) {
  Connection* connection = connectionAt(arguments, binding, 0);
  return connection == nullptr ? nullptr : toBoolean(arguments.env(), connection->isPaused);
}

napi_value setOutputBudgetOf(Arguments& arguments, ReactorBinding* binding) {
  int64_t bytes = arguments.integer(0, 1, int64_t{1} << 52);
  if (arguments.isGood()) binding->reactor()->setOutputBudget(static_cast<uint64_t>(bytes));
  return nullptr;
}

napi_value maintainOf(Arguments&, ReactorBinding* binding) { return binding->reactor()->maintain(), nullptr; }

napi_value serveVirtualOf(Arguments&, ReactorBinding* binding) { return binding->reactor()->turn(), nullptr; }

napi_value tickOf(Arguments& arguments, ReactorBinding* binding) { return toNumber(arguments.env(), binding->reactor()->tick()); }

#define ROBUST_METHODS(X) \
  X(start) X(close) X(submit) X(drain) X(adopt) X(adoptArrival) X(connect) X(openVirtual) X(pushVirtual) X(serveVirtual) X(acknowledgeOutput) X(closeVirtual) X(setList) \
  X(registerSpace) X(unregisterSpace) X(internTopic) X(topicName) X(topicTicks) X(peerOf) X(outputBytesOf) X(takesPayload) X(sendPayload) \
  X(sendWithFiles) X(sendProgressOf) X(tick) \
  X(detach) X(attach) X(closeDetached) X(setFrameLimit) X(grantInput) X(takeHugeFrame) X(isPaused) X(setOutputBudget) X(maintain)

namespace methods {
#define X(name) ROBUST_METHOD(name)
ROBUST_METHODS(X)
#undef X
}  // namespace methods

}  // namespace

napi_value defineReactor(napi_env env) {
  const napi_property_descriptor properties[] = {
#define X(name) {#name, nullptr, methods::name, nullptr, nullptr, nullptr, napi_default_method, nullptr},
      ROBUST_METHODS(X)
#undef X
  };
  napi_value constructor = nullptr;
  napi_define_class(env, "Reactor", NAPI_AUTO_LENGTH, ReactorBinding::construct, nullptr, sizeof properties / sizeof properties[0], properties, &constructor);
  return constructor;
}

}  // namespace robust
