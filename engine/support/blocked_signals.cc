#include <pthread.h>

#include <csignal>
#include <initializer_list>

#include "holdfast/check.h"
#include "holdfast/start_thread.h"

namespace holdfast {

BlockedSignals::BlockedSignals() : previous_() {
  sigset_t blocked;
  sigfillset(&blocked);
  for (const int crash : {SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGABRT, SIGTRAP, SIGSYS})
    sigdelset(&blocked, crash);
  HF_CHECK(pthread_sigmask(SIG_BLOCK, &blocked, &previous_) == 0);
}

BlockedSignals::~BlockedSignals() {
  HF_CHECK(pthread_sigmask(SIG_SETMASK, &previous_, nullptr) == 0);
}

}  // namespace holdfast
