// Wraps the sink that a custom command's handler writes to. Whatever the handler does, the client
// gets exactly one complete, valid reply. One thread uses it for one call.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <string_view>
#include <utility>
#include <vector>

#include "holdfast/reply.h"

namespace holdfast {

class WholeReply final : public ReplySink {
 public:
  explicit WholeReply(ReplySink& to) : to_(to) {}

  // Nothing was replied so far.
  bool Empty() const { return !begun_; }
  // What is missing is null.
  void Finish() {
    while (missing_ > 0) Null();
  }

  void SimpleString(std::string_view text) override {
    if (text.find_first_of("\r\n") != text.npos) return BulkString(text);
    if (Takes()) to_.SimpleString(text);
  }
  void Integer(int64_t value) override {
    if (Takes()) to_.Integer(value);
  }
  void BulkString(std::string_view bytes) override {
    if (Takes()) to_.BulkString(bytes);
  }
  void BulkBlock(BlockRef block, std::string_view bytes) override {
    if (Takes()) to_.BulkBlock(std::move(block), bytes);
  }
  void Null() override {
    if (Takes()) to_.Null();
  }
  void NullArray() override {
    if (Takes()) to_.NullArray();
  }
  void Array(size_t length) override {
    if (MayBegin(length) && Takes(length)) to_.Array(length);
  }
  void Map(size_t pairs) override {
    if (MayBegin(pairs) && Takes(2 * pairs)) to_.Map(pairs);
  }
  void Set(size_t length) override {
    if (MayBegin(length) && Takes(length)) to_.Set(length);
  }
  // A push is no reply.
  void Push(size_t length) override { Array(length); }
  void Double(double value) override {
    if (Takes()) to_.Double(value);
  }
  void Decimal(double value, std::string_view text) override {
    if (Takes()) to_.Decimal(value, text);
  }
  void Boolean(bool value) override {
    if (Takes()) to_.Boolean(value);
  }
  void BigNumber(std::string_view digits) override {
    const std::string_view number = digits.substr(digits.starts_with('-') ? 1 : 0);
    const bool is_number =
        !number.empty() && std::ranges::all_of(number, [](char c) { return c >= '0' && c <= '9'; });
    if (!is_number) return BulkString(digits);
    if (Takes()) to_.BigNumber(digits);
  }
  void Verbatim(std::string_view format, std::string_view text) override {
    const bool is_format = format.size() == 3 && format.find_first_of("\r\n:") == format.npos;
    if (Takes()) to_.Verbatim(is_format ? format : "txt", text);
  }
  int Protocol() const override { return to_.Protocol(); }

 protected:
  void WriteError(std::string_view text) override {
    if (Takes()) to_.Error(text.empty() ? "ERR" : text);
  }

 private:
  // Nobody waits for more elements: a negative number, say. And no script takes a deeper reply.
  bool MayBegin(size_t length) {
    constexpr size_t kMost = std::numeric_limits<int32_t>::max();
    constexpr size_t kDeepest = 1000;
    const bool may = length <= kMost && outer_.size() < kDeepest;
    if (!may) Error("ERR The command announced a reply that is too long, or too deep");
    return may;
  }
  // One of the parts that are missing, which has parts of its own. False: it is too much.
  bool Takes(size_t parts = 0) {
    if (missing_ == 0) return false;
    begun_ = true;
    --missing_;
    if (parts > 0) outer_.push_back(std::exchange(missing_, parts));
    for (; missing_ == 0 && !outer_.empty(); outer_.pop_back()) missing_ = outer_.back();
    return true;
  }

  ReplySink& to_;
  size_t missing_ = 1;         // of the innermost array that has begun, or of the reply
  std::vector<size_t> outer_;  // the same of those around it
  bool begun_ = false;
};

}  // namespace holdfast
