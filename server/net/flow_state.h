// What FlowControl (flow_control.h) keeps for one connection, and for all connections of a server.
//
// The Connection owns its state, which only its I/O thread uses. Any thread may use the totals.
#pragma once

#include <atomic>
#include <cstdint>

namespace holdfast::server {

struct FlowState {
  enum class Pause : uint8_t {
    kNone,
    kOwnOutput,  // Its next request waits until the client has read more.
    kAllOutput,  // Its next request waits until the clients together have read more.
  };
  enum class Upload : uint8_t {
    kNone,
    kWaiting,    // It is not read until there is memory for its long request.
    kAdmitted,   // The request counts with `upload_bytes`.
    kOversized,  // It has the one request that may exceed the limit on uploads.
  };

  Pause pause = Pause::kNone;
  Upload upload = Upload::kNone;
  bool reads = true;           // More of its input is wanted now.
  bool input_ended = false;    // The client has closed its side, but requests remain to be run.
  bool was_held_back = false;  // Some replies were delayed, so they survive the end of the input.
  bool is_stalled = false;     // The client has read nothing for a while.
  uint64_t upload_bytes = 0;
  uint64_t output_bytes = 0;    // So much of FlowTotals::output_bytes is its own.
  uint64_t retained_bytes = 0;  // See ReplyRest::RetainedBytes.
  // The position of the output when the client was last seen to read, and the time of that.
  uint64_t sent_position = 0;
  int64_t sent_ms = 0;
};

struct FlowTotals {
  std::atomic<int64_t> output_bytes{0};  // The replies that sockets have not taken.
  std::atomic<int64_t> upload_bytes{0};
  std::atomic<int32_t> waiting_uploads{0};
  std::atomic<bool> has_oversized_upload{false};
};

}  // namespace holdfast::server
