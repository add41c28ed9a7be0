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
  // Keys and hash fields that expire after `restored_ms` and by `now_ms` are counted. They are left
  // out, or lose their expiration time if `keeps_expired` is true.
  struct Expiry {
    UnixMs restored_ms = 0;
    UnixMs now_ms = 0;
    bool keeps_expired = false;
  };
  struct Counts {
    uint64_t keys = 0;  // These were written.
    uint64_t expired_keys = 0;
    uint64_t expired_fields = 0;
  };

  KeyExport(LogExporter& out, const Expiry& expiry) : out_(out), expiry_(expiry) {}

  // Writes commands that replace the function libraries of the same names.
  Status AddLibraries(std::span<const std::string> codes);

  Status Row(const CheckpointRow& row) override;
  Status Piece(std::string_view piece) override;
  Status Command(std::span<const std::string_view> args) override;

  const Counts& counts() const { return counts_; }

 private:
  bool HasExpiredSince(UnixMs expiry_ms) const;

  LogExporter& out_;
  const Expiry expiry_;
  Counts counts_;

  // These members describe the current key.
  bool is_left_out_ = false;
  uint32_t database_ = 0;
  std::string key_;
  std::optional<UnixMs> expiry_ms_;
  uint64_t bytes_to_append_ = 0;  // It is 0 unless the key is a string that is written in pieces.
};

// Says what an export has done with expired data. The text is empty if there was none.
std::string ExpiredSinceText(const KeyExport::Counts& counts, bool are_kept);

}  // namespace holdfast::aof
