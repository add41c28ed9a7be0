// Writes the keys that it receives as commands for a server that has other data. The
// commands replace each of these keys, and touch nothing else.
//
// One thread owns and uses it. Its errors are those of the exporter.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "aof/check/checkpoint_source.h"
#include "aof/check/log_export.h"

namespace holdfast::aof {

class KeyExport final : public CheckpointVisitor {
 public:
  explicit KeyExport(LogExporter& out) : out_(out) {}

  Status Row(const CheckpointRow& row) override;
  Status Piece(std::string_view piece) override;
  Status Command(std::span<const std::string_view> args) override;

  uint64_t keys() const { return keys_; }

 private:
  LogExporter& out_;
  uint64_t keys_ = 0;

  // These members describe the current key.
  uint32_t database_ = 0;
  std::string key_;
  std::optional<UnixMs> expiry_ms_;
  uint64_t bytes_to_append_ = 0;  // It is 0 unless the key is a string that is written in pieces.
};

}  // namespace holdfast::aof
