#include "engine/execution/populate.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <string>

#include "engine/core/core.h"
#include "engine/core/map_keeper.h"
#include "engine/core/retry_waiter.h"
#include "engine/execution/execution.h"
#include "engine/execution/executor.h"
#include "engine/execution/offload.h"
#include "engine/execution/stages/reply_sinks.h"

namespace holdfast {
namespace {

constexpr int64_t kKeysPerTurn = 64;

// Redis makes names in a buffer of 128 bytes, one of them the zero at the end: what is longer is
// cut off.
std::string NameOf(std::string_view prefix, int64_t number) {
  constexpr size_t kLongestName = 127;
  std::string name = fmt::format("{}:{}", prefix, number);
  name.resize(std::min(name.size(), kLongestName));
  return name;
}

// Cut off or filled up with zeros.
std::string ValueOf(int64_t number, uint64_t bytes) {
  std::string value = fmt::format("value:{}", number);
  if (bytes != 0) value.resize(bytes);
  return value;
}

std::unexpected<Error> Closing() {
  return MakeError(ErrorCode::kUnavailable, "ERR the store is closing");
}

// Its own executor, as a command of the caller's is under way.
class Writer {
 public:
  Writer(Execution& execution, int database) : execution_(execution), executor_(execution) {
    session_.SetDatabase(database);
  }

  void BeginTurn() { executor_.BeginTurn(); }
  void EndTurn() { executor_.EndTurn(); }
  uint64_t log_position() const { return session_.log_position; }

  Status SetIfAbsent(std::string_view name, std::string_view value) {
    const std::string_view words[] = {"SETNX", name, value};
    PreparedCommand command{.args = words, .entry = nullptr, .key = {}};
    executor_.Prepare(session_, command);
    ErrorSink reply;
    std::optional<RetryWaiter> waiter;
    while (executor_.ExecuteUnseen(session_, command, reply) == Outcome::kParked) {
      if (execution_.offload().Stopping()) return Closing();
      if (BelongsToOtherGroup()) return {};
      EndTurn();  // what the log waits for may be ours
      if (!waiter) waiter.emplace(execution_.core());
      waiter->WaitBriefly(session_.wait);  // The store may begin to close meanwhile.
      BeginTurn();
    }
    if (reply.errors() == 0) return {};
    return MakeError(ErrorCode::kUnavailable, reply.text());
  }

 private:
  // Each group of a sharded cluster makes only the keys that it owns.
  bool BelongsToOtherGroup() const {
    if (session_.wait.reason != commands::WaitReason::kLeader) return false;
    const auto placement = execution_.core().map().placement();
    return placement != nullptr &&
           (!placement->is_listed() ||
            placement->OwnerOfSlot(session_.destination.slot).name != placement->name());
  }

  Execution& execution_;
  Executor executor_;
  commands::Session session_;
};

}  // namespace

Result<uint64_t> Populate(Execution& execution, const commands::PopulateRequest& request) {
  Writer writer(execution, request.database);
  for (int64_t next = 0; next < request.count;) {
    const int64_t end = next + std::min(kKeysPerTurn, request.count - next);
    writer.BeginTurn();
    Status written;
    for (; next < end && written; ++next)
      written =
          writer.SetIfAbsent(NameOf(request.prefix, next), ValueOf(next, request.value_bytes));
    writer.EndTurn();
    HF_TRY_STATUS(written);
    if (execution.offload().Stopping()) return Closing();
  }
  return writer.log_position();
}

}  // namespace holdfast
