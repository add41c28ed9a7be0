#include "aof/check/key_export.h"

#include "holdfast/check.h"
#include "holdfast/number.h"

namespace holdfast::aof {
namespace {

// A longer string might exceed the server's memory or its limit for one request.
constexpr uint64_t kMostBytesOfExportedSet = uint64_t{1} << 20;

}  // namespace

Status KeyExport::Row(const CheckpointRow& row) {
  HF_CHECK(bytes_to_append_ == 0);
  ++keys_;
  database_ = row.database;
  if (row.type == "string") {
    if (row.payload_bytes <= kMostBytesOfExportedSet)
      return out_.AddString(database_, row.key, row.payload_bytes, row.expiry_ms);
    key_ = row.key;
    expiry_ms_ = row.expiry_ms;
    bytes_to_append_ = row.payload_bytes;
  }
  const std::string_view deletion[] = {"UNLINK", row.key};
  return Command(deletion);
}

Status KeyExport::Piece(std::string_view piece) {
  if (bytes_to_append_ == 0) return out_.AddPiece(piece);
  HF_CHECK(piece.size() <= bytes_to_append_);
  bytes_to_append_ -= piece.size();
  const std::string_view append[] = {"APPEND", key_, piece};
  HF_TRY_STATUS(Command(append));
  if (bytes_to_append_ > 0 || !expiry_ms_) return {};
  const IntegerText when(*expiry_ms_);
  const std::string_view expire[] = {"PEXPIREAT", key_, when.view()};
  return Command(expire);
}

Status KeyExport::Command(std::span<const std::string_view> args) {
  return out_.AddCommand(database_, args);
}

}  // namespace holdfast::aof
