// Lets all fuzz targets be linked into the one program that replays their seeds (replay_main.cc).
//
// That program is compiled with LLVMFuzzerTestOneInput defined as HF_REPLAYED_TARGET, which gives
// each target's function a name of its own and adds it to a table before main runs. Nothing here
// fails.
#pragma once

#include <cstddef>
#include <cstdint>

namespace holdfast::fuzz {

using Target = int(const uint8_t* data, size_t size);

// `path` is the path of the target's source. The result is always true.
bool AddTarget(const char* path, Target* target);

}  // namespace holdfast::fuzz

// The macro follows `extern "C" int`, so it first completes that declaration.
#define HF_REPLAYED_TARGET(...) HF_EXPANDED_TARGET(__COUNTER__, __VA_ARGS__)
#define HF_EXPANDED_TARGET(number, ...) HF_NUMBERED_TARGET(number, __VA_ARGS__)
#define HF_NUMBERED_TARGET(number, ...)                        \
  hf_undefined_target##number();                               \
  static holdfast::fuzz::Target FuzzTarget##number;            \
  [[maybe_unused]] static const bool kHasFuzzTarget##number =  \
      holdfast::fuzz::AddTarget(__FILE__, FuzzTarget##number); \
  static int FuzzTarget##number(__VA_ARGS__)
