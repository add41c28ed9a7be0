// Remembers the last text that was printed to `stderr`, for the crash report. A failed HF_CHECK or
// assert, an uncaught exception and RocksDB all explain themselves there before they abort, and
// standard error is usually not the log file.
//
// While the object lives, `stderr` is a stream that records the text and passes it on. There is one
// in the server program, created before other threads start and destroyed after they have ended.
// If the stream cannot be created, nothing is recorded.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdio>
#include <string_view>

namespace holdfast::server {

class StderrTail {
 public:
  using Buffer = std::array<char, 1024>;

  StderrTail();
  ~StderrTail();
  StderrTail(const StderrTail&) = delete;
  StderrTail& operator=(const StderrTail&) = delete;

  // Copies the most recent text into `buffer`. It is async-signal-safe.
  std::string_view Read(Buffer& buffer) const;

 private:
  void Record(std::string_view text);
  void Forward(std::string_view text) const;

  std::FILE* const original_;
  std::FILE* stream_ = nullptr;
  // A circular buffer. The lock of the stream serializes its writers.
  std::array<std::atomic<char>, std::tuple_size_v<Buffer>> text_{};
  std::atomic<size_t> recorded_bytes_{0};
};

}  // namespace holdfast::server
