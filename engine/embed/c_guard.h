// Keeps exceptions from leaving the functions of the C interface.
#pragma once

#include <cstring>
#include <exception>
#include <new>

namespace holdfast {

// Gives the caller a copy of `text`, which hf_text_free frees. `error` may be null.
inline void CopyError(char** error, const char* text) noexcept {
  if (error != nullptr) *error = ::strdup(text);
}

// Returns the result of `work`. If that throws, it stores a message in `error`, which may be null,
// and returns the result of `recover`.
template <typename Work, typename Recover>
auto CatchExceptions(char** error, const Work& work, const Recover& recover) -> decltype(work()) {
  try {
    return work();
  } catch (const std::bad_alloc&) {
    CopyError(error, "out of memory");
  } catch (const std::exception& exception) {
    CopyError(error, exception.what());
  } catch (...) {
    // The cancellation of a thread is no C++ exception, and it must not be stopped.
    if (std::current_exception() == nullptr) throw;
    CopyError(error, "an unknown exception was thrown");
  }
  return recover();
}

}  // namespace holdfast
