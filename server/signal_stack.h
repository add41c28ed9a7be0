// An alternate stack for signal handlers, without which a stack overflow cannot be reported.
//
// Each thread needs its own. The server program defines pthread_create to provide one to every new
// thread, including those of RocksDB and of modules; the main thread creates its own. A thread for
// which no memory can be mapped runs without one. With a sanitizer, none of this is done.
#pragma once

namespace holdfast::server {

// The calling thread has an alternate signal stack while this object lives.
class SignalStack {
 public:
  SignalStack();
  ~SignalStack();
  SignalStack(const SignalStack&) = delete;
  SignalStack& operator=(const SignalStack&) = delete;

 private:
  void* memory_ = nullptr;
};

}  // namespace holdfast::server
