#include "engine/support/kernel_random.h"

#include <sys/random.h>
#include <sys/types.h>

#include <cerrno>

#include "holdfast/check.h"

namespace holdfast {

// The kernel returns so few bytes at once. The call waits only while the system is booting, and
// only then can a signal interrupt it.
uint64_t KernelRandomNumber() {
  uint64_t number = 0;
  ssize_t size = 0;
  do {
    size = getrandom(&number, sizeof(number), 0);
  } while (size < 0 && errno == EINTR);
  HF_CHECK(size == sizeof(number));
  return number;
}

}  // namespace holdfast
