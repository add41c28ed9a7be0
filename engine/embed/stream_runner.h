// Runs the requests of a RespStream by the rules of a TCP connection: in prefetched groups, with
// cold keys read ahead, and within the limits on a client's buffers. It never waits. The stream's
// thread uses it while the store is open.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "aof/format/request_parser.h"
#include "engine/embed/stream_input.h"
#include "engine/embed/stream_output.h"
#include "engine/execution/executor.h"
#include "engine/execution/request_pipeline.h"
#include "engine/execution/state/prepared_command.h"
#include "engine/session/session.h"

namespace holdfast {

class Store;

class StreamRunner {
 public:
  enum class State : uint8_t {
    kAnswered,  // The input holds no complete request.
    kRunnable,  // The input may hold complete requests.
    kParked,    // The next request has to wait. Session::wait says why.
    kClosed,    // No more requests will run.
  };

  // No further request runs in a call that has produced this much output.
  static constexpr uint64_t kOutputPerCall = uint64_t{16} << 20;

  StreamRunner(Store& store, commands::Session& session, StreamInput& input, StreamOutput& output)
      : store_(store), session_(session), input_(input), output_(output) {}

  // Runs as many requests as belong in one turn.
  State RunTurn(Executor& executor);
  // These check the limits on the buffers. They write an error and return true if one is exceeded.
  bool RefuseInput(uint64_t bytes);
  bool RefuseOutput();

 private:
  struct Work {
    aof::Request request;
    size_t offset = 0;  // The position of the request in the input.
    size_t end = 0;
  };

  State RunGroup(Executor& executor, size_t most);
  State Run(Executor& executor, const Work& work, const PreparedCommand& command);
  bool RefuseLongArgument(const Work& work);
  uint64_t InputLimit() const;

  Store& store_;
  commands::Session& session_;
  StreamInput& input_;
  StreamOutput& output_;
  PipelineReadAhead read_ahead_;
  std::array<Work, Executor::kMaxBatch> group_;
  std::array<PreparedCommand, Executor::kMaxBatch> commands_;  // It runs parallel to group_.
};

}  // namespace holdfast
