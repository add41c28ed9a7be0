#include "server/net/flow_control.h"

#include <algorithm>
#include <functional>

#include "engine/execution/stages/deferred_command.h"
#include "engine/execution/state/command_traits.h"
#include "holdfast/check.h"
#include "server/net/forward/client_links.h"

namespace holdfast::server {

using commands::WaitReason;
using Pause = FlowState::Pause;
using Upload = FlowState::Upload;

namespace {

// A connection may hold this much input or output whatever the state of the budget.
constexpr uint64_t kOrdinaryBytes = 64 << 10;
// Closing a client that holds less than this is not worth it.
constexpr uint64_t kLittleBytes = 8 << 10;
// No event tells a connection that other threads have freed memory.
constexpr int64_t kFlowRetryNs = 10'000'000;
constexpr int64_t kStalledAfterMs = 500;
// While the budget is exceeded, a client is closed after it has stalled for so long.
constexpr int64_t kLongestReadStallMs = 1000;
constexpr int64_t kLongestUploadStallMs = 10'000;

bool MayHaveLongReply(const PreparedCommand& command) {
  const commands::CommandEntry* entry = command.entry;
  return entry != nullptr &&
         (entry->Has(commands::kReadonly) || entry->Has(commands::kLargeResult) ||
          NeedsScriptLock(*entry) || IsExec(*entry));
}

// Other threads or nodes may be working on its request, and refer to its place in the input.
// A read of cold keys does not count, because hundreds may end together, each with a long reply.
bool HasBegun(Connection& connection) {
  const ClientLinks* links = connection.forwarding().links.get();
  const commands::Session& session = connection.session();
  return (connection.held.holds() && session.wait.reason != WaitReason::kColdKeys) ||
         session.deferred != nullptr ||
         (links != nullptr && (links->pipeline != nullptr || links->fan_out != nullptr));
}

bool WaitsForReader(Connection& connection) {
  return connection.parked && connection.session().wait.reason == WaitReason::kReader;
}

// Such a wait may last for hours.
bool IsBlocked(Connection& connection) {
  const commands::Session& session = connection.session();
  const WaitReason reason = session.wait.reason;
  return connection.parked && session.shared.blocked.load(std::memory_order_relaxed) &&
         (reason == WaitReason::kKeys || reason == WaitReason::kReplicas ||
          reason == WaitReason::kLogSync || reason == WaitReason::kForwarded);
}

// Otherwise the long request has run and a later one is parked, or the wait has no foreseeable end.
bool RunsUploadSoon(Connection& connection) {
  return connection.input().Pending().size() > kOrdinaryBytes && !IsBlocked(connection) &&
         !connection.output().InPartialReply();
}

uint64_t BytesHeldBy(Connection& connection) {
  return connection.BytesHeldByClient() + connection.input().capacity() +
         connection.flow.retained_bytes;
}

}  // namespace

bool FlowControl::BeginIteration() {
  window_ = connections_.ReplyWindow();
  output_left_ = IsOutputExhausted() ? 0 : static_cast<int64_t>(budget_.limit() / 8);
  return std::exchange(has_postponed_, false);
}

bool FlowControl::IsOutputExhausted() const {
  return std::cmp_greater(totals_.output_bytes.load(std::memory_order_relaxed),
                          budget_.limit() / 2) &&
         budget_.IsExceeded();
}

// A client may send all its requests before it reads. If they are longer than their replies, as
// those of SET are, running them takes less memory than holding them.
bool FlowControl::IsBehind(Connection& connection, uint64_t input_bytes) const {
  return connection.UnsentBytes() > std::max(window_, input_bytes);
}

bool FlowControl::PausesForOutput(Connection& connection, const PreparedCommand& command,
                                  size_t offset) {
  // A replica's acknowledgements have no replies, and its output is limited elsewhere.
  const commands::Session& session = connection.session();
  if (session.shared.IsReplica() || HasBegun(connection)) return false;
  if (!connection.held.holds() && IsBehind(connection, connection.input().From(offset).size())) {
    connection.flow.pause = Pause::kOwnOutput;
  } else if (output_left_ <= 0 && MayHaveLongReply(command)) {
    connection.flow.pause = Pause::kAllOutput;
    has_postponed_ = true;
  } else {
    return false;
  }
  connection.flow.was_held_back = true;
  return true;
}

bool FlowControl::HasTooMuchInput(Connection& connection) const {
  const commands::Session& session = connection.session();
  const uint64_t of_names = session.shared.watch_bytes.load(std::memory_order_relaxed) +
                            session.shared.prefix_bytes.load(std::memory_order_relaxed) +
                            session.subscriber->bytes();
  if (of_names > budget_.limit()) [[unlikely]]
    return true;
  const bool is_held_back = connection.flow.pause == Pause::kOwnOutput ||
                            connection.output().InPartialReply() || connection.BuffersRequests();
  const uint64_t bytes = connection.input().capacity();
  if (!is_held_back || bytes <= std::max(kOrdinaryBytes, budget_.NegligibleBytes())) [[likely]]
    return false;
  // The buffer and its successor exist together when it grows.
  return budget_.used() + bytes / 2 > budget_.limit() && connection.flow.is_stalled;
}

bool FlowControl::PausesBriefly(const Connection& connection) const {
  return connection.flow.pause == Pause::kAllOutput && !IsOutputExhausted();
}

// No single client may stop the commands of all others. A long value is sent without a copy, and
// has had its own reservation if it was cold.
void FlowControl::CountOutput(Connection& connection, uint64_t bytes) {
  if (bytes != 0) [[unlikely]] {
    const uint64_t of_value = connection.output().UnsentBytesOfBlock();
    if (of_value > budget_.NegligibleBytes()) bytes -= std::min(bytes, of_value);
    bytes = std::min(bytes, budget_.limit() / 8);
  }
  const uint64_t before = std::exchange(connection.flow.output_bytes, bytes);
  if (bytes != before)
    totals_.output_bytes.fetch_add(static_cast<int64_t>(bytes - before), std::memory_order_relaxed);
}

void FlowControl::AfterSending(Connection& connection) {
  FlowState& flow = connection.flow;
  if (connection.output().sent() != flow.sent_position) flow.is_stalled = false;
  CountOutput(connection, connection.WantsWrite() ? connection.BytesHeldByClient() : 0);
  connections_.CountUnreadMessages(connection);
  if (flow.upload != Upload::kNone && connection.parked && !RunsUploadSoon(connection))
      [[unlikely]] {
    EndUpload(connection);
    connection.ShrinkBuffers();
  }
  const bool is_held_back = flow.pause != Pause::kNone || connection.output().InPartialReply();
  if (is_held_back) [[unlikely]] {
    flow.was_held_back = true;
    ResumeIfDue(connection);
  } else if (flow.input_ended && !connection.parked && !connection.resumed) {
    connection.closing = true;
  }
  flow.reads = !flow.input_ended && (is_held_back ? WantsPipeline(connection)
                                                  : connection.parked || AdmitUpload(connection));
  if (IsBlocked(connection) || (budget_.IsTight() && !connection.parked)) [[unlikely]]
    connection.ShrinkBuffers();
}

void FlowControl::ResumeIfDue(Connection& connection) {
  const Pause pause = connection.flow.pause;
  if (pause == Pause::kAllOutput && IsOutputExhausted())
    return parked_.ResumeAfter(connection, kFlowRetryNs);
  const bool is_due = pause == Pause::kNone
                          ? WaitsForReader(connection) && connection.AcceptsReplyPart()
                          : pause == Pause::kAllOutput ||
                                !IsBehind(connection, connection.input().Pending().size());
  if (is_due) parked_.Resume(connection);
}

// A client that reads its replies is slowed by its socket. One that does not may be waiting until
// it has sent everything.
bool FlowControl::WantsPipeline(Connection& connection) const {
  constexpr uint64_t kMostAheadBytes = uint64_t{16} << 20;
  const uint64_t ahead =
      budget_.IsTight() ? kLittleBytes : std::min(budget_.NegligibleBytes(), kMostAheadBytes);
  return (connection.flow.is_stalled && !budget_.IsExceeded()) ||
         connection.input().Pending().size() < ahead;
}

// A request is admitted with its declared size, so that those which have begun can end. One that
// does not fit may be the oversized one, so some request always goes on.
bool FlowControl::AdmitUpload(Connection& connection) {
  constexpr uint64_t kLeastUploadBytes = uint64_t{4} << 20;
  FlowState& flow = connection.flow;
  const uint64_t bytes = connection.input().BytesOfIncompleteRequest();
  if (bytes <= kOrdinaryBytes || flow.upload == Upload::kOversized) [[likely]]
    return true;
  // The origin of a twin has received the request already, and its tunnel serves others too.
  if (connection.addresses().twin || budget_.limit() == eviction::RequestBudget::kUnlimited)
    return true;
  if (flow.upload == Upload::kAdmitted && bytes <= flow.upload_bytes) return true;
  const bool is_next = flow.upload != Upload::kNone || totals_.waiting_uploads.load() == 0;
  const auto of_others = static_cast<uint64_t>(totals_.upload_bytes.load()) - flow.upload_bytes;
  if (is_next && of_others + bytes <= std::max(budget_.share() / 2, kLeastUploadBytes)) {
    SetUpload(connection, Upload::kAdmitted, bytes);
  } else if (is_next && !totals_.has_oversized_upload.exchange(true)) {
    SetUpload(connection, Upload::kOversized, 0);
  } else {
    SetUpload(connection, Upload::kWaiting, flow.upload_bytes);
    parked_.ResumeAfter(connection, kFlowRetryNs);
  }
  return flow.upload != Upload::kWaiting;
}

void FlowControl::SetUpload(Connection& connection, Upload upload, uint64_t bytes) {
  FlowState& flow = connection.flow;
  const Upload before = std::exchange(flow.upload, upload);
  totals_.upload_bytes.fetch_add(
      static_cast<int64_t>(bytes - std::exchange(flow.upload_bytes, bytes)));
  if (before == upload) return;
  if (before == Upload::kOversized) HF_CHECK(totals_.has_oversized_upload.exchange(false));
  if (before == Upload::kWaiting || upload == Upload::kWaiting) {
    totals_.waiting_uploads.fetch_add(upload == Upload::kWaiting ? 1 : -1);
    connection.session().shared.last_interaction_ms.store(store_.clock().MonotonicMs(),
                                                          std::memory_order_relaxed);
  }
  connection.PublishSizes();
}

void FlowControl::EndUpload(Connection& connection) {
  if (connection.flow.upload != Upload::kNone) [[unlikely]]
    SetUpload(connection, Upload::kNone, 0);
}

void FlowControl::Forget(Connection& connection) {
  EndUpload(connection);
  CountOutput(connection, 0);
}

// Returns true if the client has stalled for long enough to be closed when memory is lacking.
bool FlowControl::HasStalled(Connection& connection, int64_t now_ms) {
  FlowState& flow = connection.flow;
  const uint64_t sent = connection.output().sent();
  if (std::exchange(flow.sent_position, sent) != sent || !connection.WantsWrite())
    flow.sent_ms = now_ms;
  if (flow.sent_ms == 0) flow.sent_ms = now_ms;
  const bool is_stalled = now_ms - flow.sent_ms >= kStalledAfterMs;
  if (std::exchange(flow.is_stalled, is_stalled) != is_stalled ||
      (is_stalled && !flow.reads && !flow.input_ended && !budget_.IsExceeded()))
    connections_.Touch(connection);
  if (now_ms - flow.sent_ms >= kLongestReadStallMs) return !connection.session().shared.IsReplica();
  if (connection.parked || flow.pause != Pause::kNone || flow.upload == Upload::kNone ||
      flow.upload == Upload::kWaiting)
    return false;
  const int64_t idle_ms =
      now_ms - connection.session().shared.last_interaction_ms.load(std::memory_order_relaxed);
  // Its declared size must not keep others waiting.
  const uint64_t held = connection.input().capacity();
  if (idle_ms >= kStalledAfterMs &&
      (flow.upload == Upload::kAdmitted || budget_.used() + held <= budget_.limit()))
    SetUpload(connection, Upload::kAdmitted, held);
  return idle_ms >= kLongestUploadStallMs;
}

std::vector<Connection*> FlowControl::Sweep() {
  const int64_t now_ms = store_.clock().MonotonicMs();
  std::vector<Connection*> stalled;
  uint64_t used = budget_.used();
  for (Connection* connection : connections_.All()) {
    if (WaitsForReader(*connection)) {
      connection->flow.retained_bytes =
          connection->session().deferred->session().reply_rest->RetainedBytes();
      connection->PublishSizes();
    }
    if (!HasStalled(*connection, now_ms) || BytesHeldBy(*connection) <= kLittleBytes) continue;
    stalled.push_back(connection);
    if (connection->flow.upload == Upload::kOversized) used += connection->input().capacity();
  }
  std::ranges::sort(stalled, std::greater(), [](Connection* each) { return BytesHeldBy(*each); });
  size_t count = 0;
  for (; count < stalled.size() && used > budget_.limit(); ++count)
    used -= std::min(used, BytesHeldBy(*stalled[count]));
  stalled.resize(count);
  return stalled;
}

}  // namespace holdfast::server
