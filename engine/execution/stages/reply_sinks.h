// Sinks that need no wire: typed values for embedded callers, nothing at all, the error alone.
// Each is used by one thread for one execution.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "engine/session/session.h"
#include "holdfast/reply.h"

namespace holdfast {

// Takes everything and keeps nothing (CLIENT REPLY OFF).
class DiscardSink : public ReplySink {
 public:
  explicit DiscardSink(int protocol = 2) : protocol_(protocol) {}
  void SimpleString(std::string_view) override {}
  void Integer(int64_t) override {}
  void BulkString(std::string_view) override {}
  void Null() override {}
  void NullArray() override {}
  void Array(size_t) override {}
  void Map(size_t) override {}
  void Set(size_t) override {}
  void Push(size_t) override {}
  void Double(double) override {}
  void Boolean(bool) override {}
  void BigNumber(std::string_view) override {}
  void Verbatim(std::string_view, std::string_view) override {}
  int Protocol() const override { return protocol_; }

 protected:
  void WriteError(std::string_view) override {}

 private:
  int protocol_;
};

// CLIENT REPLY OFF: the reply is not wanted, but pushes are none, and the command that turns
// replies on again (CLIENT REPLY ON, RESET) says so.
class PushesOnly final : public DiscardSink {
 public:
  PushesOnly(ReplySink& reply, const commands::ReplyMode& mode)
      : DiscardSink(reply.Protocol()), reply_(reply), mode_(mode) {}
  void SimpleString(std::string_view text) override {
    if (mode_ == commands::ReplyMode::kOn) reply_.SimpleString(text);
  }
  void Push(size_t length) override {
    parts_left_ = length;
    reply_.Push(length);
  }
  void Integer(int64_t value) override {
    if (IsPart()) reply_.Integer(value);
  }
  void BulkString(std::string_view bytes) override {
    if (IsPart()) reply_.BulkString(bytes);
  }
  void Null() override {
    if (IsPart()) reply_.Null();
  }

 private:
  bool IsPart() {
    if (parts_left_ == 0) return false;
    --parts_left_;
    return true;
  }
  ReplySink& reply_;
  const commands::ReplyMode& mode_;
  size_t parts_left_ = 0;
};

// Keeps the first error's text: log replay must see none.
class ErrorSink final : public DiscardSink {
 public:
  const std::string& text() const { return text_; }

 protected:
  void WriteError(std::string_view text) override {
    if (text_.empty()) text_ = text;
  }

 private:
  std::string text_;
};

// Builds a Reply.
class ValueSink final : public ReplySink {
 public:
  explicit ValueSink(int protocol = 3) : protocol_(protocol) {}
  // The finished reply; the sink may be used again. It is an OOM error if a text could not be
  // copied.
  Reply Take();

  void SimpleString(std::string_view text) override;
  void Integer(int64_t value) override;
  void BulkString(std::string_view bytes) override;
  void Null() override;
  void NullArray() override;
  void Array(size_t length) override { Open(Reply::Type::kArray, length); }
  void Map(size_t pairs) override { Open(Reply::Type::kMap, 2 * pairs); }
  void Set(size_t length) override { Open(Reply::Type::kSet, length); }
  void Push(size_t length) override { Open(Reply::Type::kPush, length); }
  void Double(double value) override;
  void Decimal(double value, std::string_view text) override;
  void Boolean(bool value) override;
  void BigNumber(std::string_view digits) override;
  void Verbatim(std::string_view format, std::string_view text) override;
  int Protocol() const override { return protocol_; }
  uint64_t WrittenBytes() const override { return written_bytes_; }

 protected:
  void WriteError(std::string_view text) override;

 private:
  struct Frame {
    Reply reply;
    size_t missing;
  };
  void Add(Reply reply);
  void AddText(Reply::Type type, std::string_view text);
  void Open(Reply::Type type, size_t length);

  int protocol_;
  std::vector<Frame> open_;
  Reply finished_;
  uint64_t written_bytes_ = 0;
  bool out_of_memory_ = false;
};

}  // namespace holdfast
