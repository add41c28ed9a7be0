// Waits until another thread makes a condition true. A test that asserts the result fails at the
// right line after a minute, instead of spinning until ctest's timeout. Any thread may call it.
#pragma once

#include <chrono>
#include <functional>
#include <thread>

namespace holdfast::sim {

[[nodiscard]] inline bool Eventually(const std::function<bool()>& holds) {
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::minutes(1);
  while (!holds()) {
    if (std::chrono::steady_clock::now() > deadline) return holds();
    std::this_thread::sleep_for(std::chrono::microseconds(200));
  }
  return true;
}

}  // namespace holdfast::sim
