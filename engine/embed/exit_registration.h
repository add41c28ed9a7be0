// Closes the embedded stores that are still open at the end of exit(), before the libraries that
// their threads use are destroyed (library_cleanup.h).
//
// The exit handler is registered when Holdfast is loaded. It therefore runs after the destructors
// and exit handlers of a program that is linked to Holdfast, and these can use a store as usual.
// Those that were registered before a dlopen of Holdfast find their stores closed and saved.
//
// Each store owns one registration, and destroys it before its other parts. Any thread may use it.
// A forked child must not destroy its parent's registrations, and does not close their stores.
#pragma once

#include <functional>
#include <memory>

#include "holdfast/result.h"

namespace holdfast {

class ExitRegistration {
 public:
  // The steps run in this order on a thread of their own, possibly while the program closes the
  // store too. They must not call the program's callbacks, whose objects may have been destroyed.
  struct Steps {
    // exit() waits only a few seconds for this step, because a command or a call of the logger may
    // never end. It may have called exit(), or wait for a lock that the exiting thread holds.
    std::function<void()> stop_clients;
    std::function<void()> save;
  };
  struct Entry;

  // Exists while a store is being opened, and until it is destroyed again if opening fails. exit()
  // waits a few seconds for that, because the store uses the libraries before it is registered.
  class Opening {
   public:
    Opening();
    ~Opening();
    Opening(const Opening&) = delete;
    Opening& operator=(const Opening&) = delete;
  };

  // Exists while the calling thread closes the store. If a signal handler calls exit() on that
  // thread, the store can never be closed, so exit() waits only a few seconds for it.
  class Closing {
   public:
    explicit Closing(const ExitRegistration& registration);
    ~Closing();
    Closing(const Closing&) = delete;
    Closing& operator=(const Closing&) = delete;

   private:
    const Entry* const outer_;
  };

  ExitRegistration() = default;
  // Waits for the steps if they have begun.
  ~ExitRegistration();
  ExitRegistration(const ExitRegistration&) = delete;
  ExitRegistration& operator=(const ExitRegistration&) = delete;

  // Fails with kUnavailable once the exit handler has begun. The libraries may be gone then.
  static Status CheckNotExiting();
  // It is called once, when the store is open. It fails as CheckNotExiting does.
  Status Register(Steps steps);

 private:
  std::shared_ptr<Entry> entry_;
};

}  // namespace holdfast
