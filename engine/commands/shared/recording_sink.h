// Keeps a reply that cannot be written to its sink yet, because that sink belongs to another thread
// or because the command may still fail. One thread uses a recording at a time.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <type_traits>

#include "holdfast/reply.h"

namespace holdfast::commands {

// Stores the calls that it gets, so that they can be repeated for any other sink.
class RecordingSink final : public ReplySink, public ReplyRecording {
 public:
  explicit RecordingSink(int protocol) : protocol_(protocol) {}
  ReplySink& sink() override { return *this; }
  void ReplayTo(ReplySink& reply) override;

  void SimpleString(std::string_view text) override { Add(Kind::kSimpleString, text); }
  void Integer(int64_t value) override { Add(Kind::kInteger, value); }
  void BulkString(std::string_view bytes) override { Add(Kind::kBulkString, bytes); }
  void Null() override { Add(Kind::kNull, {}); }
  void NullArray() override { Add(Kind::kNullArray, {}); }
  void Array(size_t length) override { Add(Kind::kArray, length); }
  void Map(size_t pairs) override { Add(Kind::kMap, pairs); }
  void Set(size_t length) override { Add(Kind::kSet, length); }
  void Push(size_t length) override { Add(Kind::kPush, length); }
  void Double(double value) override { Add(Kind::kDouble, value); }
  void Decimal(double value, std::string_view text) override;
  void Boolean(bool value) override { Add(Kind::kBoolean, value); }
  void BigNumber(std::string_view digits) override { Add(Kind::kBigNumber, digits); }
  void Verbatim(std::string_view format, std::string_view text) override;
  int Protocol() const override { return protocol_; }

 protected:
  void WriteError(std::string_view text) override { Add(Kind::kError, text); }

 private:
  enum class Kind : uint8_t {
    kSimpleString,
    kError,
    kInteger,
    kBulkString,
    kNull,
    kNullArray,
    kArray,
    kMap,
    kSet,
    kPush,
    kDouble,
    kDecimal,
    kBoolean,
    kBigNumber,
    kVerbatim,
  };
  static constexpr size_t kFormatBytes = 3;  // "txt" before a verbatim string
  void Add(Kind kind, std::string_view bytes);
  template <typename T>
    requires std::is_arithmetic_v<T>
  void Add(Kind kind, T value) {
    Add(kind, std::string_view(reinterpret_cast<const char*>(&value), sizeof(value)));
  }
  void ReplayPart(ReplySink& reply, Kind kind, std::string_view bytes) const;

  int protocol_;
  std::string parts_;  // of each: kind, length (8 bytes, the machine's), bytes
};

// Returns the sink's own kind of recording if it has one, and otherwise a RecordingSink.
std::unique_ptr<ReplyRecording> RecordingFor(const ReplySink& reply);

}  // namespace holdfast::commands
