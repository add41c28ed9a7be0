// Implements hf_session_feed, hf_session_read and hf_session_wake of holdfast/c.h.
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "engine/embed/c_guard.h"
#include "engine/embed/c_handles.h"
#include "engine/embed/embedded_session.h"
#include "engine/embed/resp_stream.h"
#include "holdfast/c.h"

namespace {

using holdfast::RespStream;

static_assert(static_cast<int>(RespStream::Status::kClosed) == HF_STREAM_CLOSED);
static_assert(static_cast<int>(RespStream::Status::kOk) == HF_STREAM_OK);
static_assert(static_cast<int>(RespStream::Status::kWaiting) == HF_STREAM_WAITING);

constexpr RespStream::Received kNullArgument = {RespStream::Status::kClosed,
                                                "-ERR a required argument is NULL\r\n"};
constexpr RespStream::Received kAfterException = {
    RespStream::Status::kClosed, "-ERR the session ran out of memory or met an internal error\r\n"};

constexpr RespStream::Received kInCluster = {
    RespStream::Status::kClosed,
    "-ERR a session of a cluster node cannot exchange RESP, so use hf_cluster_connect\r\n"};

// Returns null for the session of a cluster's node.
holdfast::EmbeddedSession* AsEmbedded(hf_session& session) {
  return dynamic_cast<holdfast::EmbeddedSession*>(session.session.get());
}

// A call with a missing argument does not reach the session.
template <typename Work>
int CallStream(hf_session* session, const char** replies, size_t* replies_size, const Work& work) {
  RespStream::Received received = kNullArgument;
  if (session != nullptr && replies != nullptr && replies_size != nullptr) {
    holdfast::EmbeddedSession* embedded = AsEmbedded(*session);
    const auto abort = [embedded] {
      holdfast::CatchExceptions(nullptr, [embedded] { embedded->AbortStream(); }, [] {});
      return kAfterException;
    };
    received = embedded == nullptr ? kInCluster
                                   : holdfast::CatchExceptions(
                                         nullptr, [&] { return work(embedded->stream()); }, abort);
  }
  if (replies != nullptr) *replies = received.bytes.empty() ? "" : received.bytes.data();
  if (replies_size != nullptr) *replies_size = replies != nullptr ? received.bytes.size() : 0;
  return static_cast<int>(received.status);
}

}  // namespace

extern "C" {

int hf_session_feed(hf_session* session, const char* requests, size_t size, const char** replies,
                    size_t* replies_size) {
  if (requests == nullptr && size != 0) session = nullptr;
  return CallStream(session, replies, replies_size, [requests, size](RespStream& stream) {
    return stream.Feed(std::string_view(requests, size));
  });
}

int hf_session_read(hf_session* session, int64_t timeout_ms, const char** replies,
                    size_t* replies_size) {
  return CallStream(session, replies, replies_size,
                    [timeout_ms](RespStream& stream) { return stream.Read(timeout_ms); });
}

void hf_session_wake(hf_session* session) {
  if (session == nullptr) return;
  if (holdfast::EmbeddedSession* embedded = AsEmbedded(*session)) embedded->WakeReader();
}

}  // extern "C"
