// Writes replies as RESP2 or RESP3 bytes at the end of a connection's output.
// https://redis.io/docs/reference/protocol-spec. Owned by a connection, used by its I/O thread.
//
// A reply that another thread makes for a connection is RESP already when it is handed over: that
// takes no longer for a million elements than for one.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "engine/keyspace/breather.h"
#include "engine/resp/output_queue.h"
#include "engine/session/session.h"
#include "holdfast/reply.h"

namespace holdfast::server {

class RespReply final : public ReplySink, public commands::StringPartSink {
 public:
  // `session` says which protocol is spoken; HELLO may change it between two replies.
  RespReply(OutputQueue& queue, const commands::Session& session)
      : RespReply(queue, session.protocol) {}

  void SimpleString(std::string_view text) override;
  void Integer(int64_t value) override { Number(':', value); }
  void BulkString(std::string_view bytes) override;
  void BulkBlock(BlockRef block, std::string_view bytes) override;
  void BeginString(uint64_t length) override { Header('$', length); }
  void AppendToString(std::string_view bytes, bool is_last) override;
  void Null() override { out_ += Resp3() ? "_\r\n" : "$-1\r\n"; }
  void NullArray() override { out_ += Resp3() ? "_\r\n" : "*-1\r\n"; }
  void Array(size_t length) override { Header('*', length); }
  void Map(size_t pairs) override;
  void Set(size_t length) override { Header(Resp3() ? '~' : '*', length); }
  void Push(size_t length) override { Header(Resp3() ? '>' : '*', length); }
  void Double(double value) override;
  void Decimal(double value, std::string_view text) override;
  void Boolean(bool value) override;
  void BigNumber(std::string_view digits) override;
  void Verbatim(std::string_view format, std::string_view text) override;
  int Protocol() const override { return protocol_; }
  std::unique_ptr<ReplyRecording> NewRecording() const override;
  void LetOthersGoFirst() override { breather_.emplace(); }
  uint64_t WrittenBytes() const override { return queue_.end(); }

 protected:
  void WriteError(std::string_view text) override;

 private:
  class Recording;
  RespReply(OutputQueue& queue, const int& protocol)
      : queue_(queue), out_(queue.text()), protocol_(protocol) {}
  void TakeOver(Recording& recording);
  bool Resp3() const { return protocol_ == 3; }
  void CloseLongText();
  void Number(char kind, int64_t value);
  void Header(char kind, size_t length) { Number(kind, static_cast<int64_t>(length)); }

  OutputQueue& queue_;
  std::string& out_;     // the queue's text
  const int& protocol_;  // the session's
  std::optional<keyspace::Breather> breather_;
};

}  // namespace holdfast::server
