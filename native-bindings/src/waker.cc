// Wakes the event loop of another thread. Atomics.waitAsync does that too, but it takes a promise, a task and a lock of the whole process each time.
#include "waker.h"

#include <iterator>
#include <mutex>

#include "libuv.h"
#include "owned.h"

namespace robust {

namespace {

constexpr napi_type_tag wakerTag = {0x3c91a6e07b5d4f28ull, 0x8e47d2b19f0a65c3ull};

class Waker;

// The wakers of all threads are found by the address of their cell. The lock keeps a waker's handle open while another thread uses it.
struct Bucket {
  std::mutex lock;
  Waker* first = nullptr;
};
Bucket buckets[509];

Bucket& bucketOf(const int32_t* cell) { return buckets[reinterpret_cast<uintptr_t>(cell) / sizeof *cell % std::size(buckets)]; }

// Reads the arguments (cells, cell). Returns null after an error.
const int32_t* cellOf(Arguments& arguments) {
  size_t length = 0;
  const int32_t* cells = arguments.array<const int32_t>(0, napi_int32_array, length);
  int64_t cell = arguments.integer(1, 0, static_cast<int64_t>(length) - 1);
  return arguments.isGood() ? cells + cell : nullptr;
}

class Waker final : public Owned {
 public:
  static napi_value construct(napi_env env, napi_callback_info info) {
    Arguments arguments(env, info);
    const int32_t* cell = cellOf(arguments);
    napi_valuetype type = napi_undefined;
    arguments.require(arguments.has(2) && napi_typeof(env, arguments.value(2), &type) == napi_ok && type == napi_function, "the callback is not a function");
    uv_loop_s* loop = nullptr;
    arguments.require(arguments.isGood() && napi_get_uv_event_loop(env, &loop) == napi_ok, "the thread has no event loop");
    if (!arguments.isGood()) return nullptr;
    Waker* waker = new Waker(env, loop, cell);
    if (!waker->bind(arguments.self(), wakerTag)) {
      delete waker;
      napi_throw_error(env, nullptr, "the waker cannot be bound");
      return nullptr;
    }
    waker->keep(arguments.value(0));
    napi_create_reference(env, arguments.value(2), 1, &waker->callback_);
    waker->listen();
    return arguments.self();
  }

  static napi_value closeFromJs(napi_env env, napi_callback_info info) {
    Arguments arguments(env, info);
    void* found = arguments.unwrap(arguments.self(), wakerTag, "this is not a Waker");
    if (found != nullptr) static_cast<Owned*>(found)->close();
    return nullptr;
  }

  static void wakeAll(const int32_t* cell) {
    Bucket& bucket = bucketOf(cell);
    std::lock_guard<std::mutex> guard(bucket.lock);
    for (Waker* waker = bucket.first; waker != nullptr; waker = waker->next_) {
      if (waker->cell_ == cell) uv_async_send(waker->async_);
    }
  }

 private:
  Waker(napi_env env, uv_loop_s* loop, const int32_t* cell) : Owned(env), handles_(loop), cell_(cell) {}

  void listen() {
    async_ = handles_.addAsync(this, onWoken);
    Bucket& bucket = bucketOf(cell_);
    std::lock_guard<std::mutex> guard(bucket.lock);
    next_ = bucket.first;
    bucket.first = this;
  }

  void stopListening() {
    Bucket& bucket = bucketOf(cell_);
    std::lock_guard<std::mutex> guard(bucket.lock);
    Waker** link = &bucket.first;
    while (*link != this) link = &(*link)->next_;
    *link = next_;
  }

  void closeHandles() override {
    stopListening();
    napi_delete_reference(env(), callback_);
    handles_.close([this] { onReleased(); });
  }

  static void onWoken(uv_handle_s* handle) {
    Waker& waker = *static_cast<Waker*>(LoopHandles::ownerOf(handle));
    if (waker.isClosing()) return;
    Scope scope(waker.env());
    waker.call(waker.callback_, 0, nullptr);
  }

  LoopHandles handles_;
  const int32_t* cell_;
  uv_handle_s* async_ = nullptr;
  napi_ref callback_ = nullptr;
  Waker* next_ = nullptr;
};

}  // namespace

napi_value defineWaker(napi_env env) {
  const napi_property_descriptor properties[] = {{"close", nullptr, Waker::closeFromJs, nullptr, nullptr, nullptr, napi_default_method, nullptr}};
  napi_value constructor = nullptr;
  napi_define_class(env, "Waker", NAPI_AUTO_LENGTH, Waker::construct, nullptr, std::size(properties), properties, &constructor);
  return constructor;
}

napi_value wakeCell(napi_env env, napi_callback_info info) {
  Arguments arguments(env, info);
  const int32_t* cell = cellOf(arguments);
  if (cell != nullptr) Waker::wakeAll(cell);
  return nullptr;
}

}  // namespace robust
