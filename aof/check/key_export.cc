#include "aof/check/key_export.h"

#include <fmt/core.h>

#include "holdfast/check.h"
#include "holdfast/number.h"

namespace holdfast::aof {
namespace {

// A longer string might exceed the server's memory or its limit for one request.
constexpr uint64_t kMostBytesOfExportedSet = uint64_t{1} << 20;

}  // namespace

std::string ExpiredSinceText(const KeyExport::Counts& counts, bool are_kept) {
  std::string what;
  const auto add = [&what](uint64_t count, std::string_view noun) {
    if (count > 0)
      what +=
          fmt::format("{}{} {}{}", what.empty() ? "" : " and ", count, noun, count > 1 ? "s" : "");
  };
  add(counts.expired_keys, "key");
  add(counts.expired_fields, "hash field");
  if (what.empty()) return "";
  return are_kept ? fmt::format("the export has {} that expired since, without a TTL", what)
                  : fmt::format(
                        "the export leaves out {} that expired since; --keep-expired "
                        "restores such data without a TTL",
                        what);
}

bool KeyExport::HasExpiredSince(UnixMs expiry_ms) const {
  return expiry_.restored_ms < expiry_ms && expiry_ms <= expiry_.now_ms;
}

Status KeyExport::AddLibraries(std::span<const std::string> codes) {
  for (const std::string& code : codes) {
    const std::string_view load[] = {"FUNCTION", "LOAD", "REPLACE", code};
    HF_TRY_STATUS(out_.AddCommand(database_, load));
  }
  return {};
}

Status KeyExport::Row(const CheckpointRow& row) {
  HF_CHECK(bytes_to_append_ == 0);
  const bool has_expired = row.expiry_ms && HasExpiredSince(*row.expiry_ms);
  counts_.expired_keys += has_expired ? 1 : 0;
  is_left_out_ = has_expired && !expiry_.keeps_expired;
  if (is_left_out_) return {};
  ++counts_.keys;
  database_ = row.database;
  expiry_ms_ = has_expired ? std::nullopt : row.expiry_ms;
  if (row.type == "string") {
    if (row.payload_bytes <= kMostBytesOfExportedSet)
      return out_.AddString(database_, row.key, row.payload_bytes, expiry_ms_);
    key_ = row.key;
    bytes_to_append_ = row.payload_bytes;
  }
  const std::string_view deletion[] = {"UNLINK", row.key};
  return Command(deletion);
}

Status KeyExport::Piece(std::string_view piece) {
  if (is_left_out_) return {};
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
  constexpr size_t kArgsBeforeFields = 5;  // They are HPEXPIREAT key time FIELDS count.
  if (is_left_out_) return {};
  const bool of_fields = args[0] == "HPEXPIREAT";
  if ((of_fields || args[0] == "PEXPIREAT") && HasExpiredSince(ParseInteger(args[2]).value_or(0))) {
    HF_CHECK(!of_fields || args.size() > kArgsBeforeFields);
    if (of_fields) counts_.expired_fields += args.size() - kArgsBeforeFields;
    if (expiry_.keeps_expired) return {};
  }
  return out_.AddCommand(database_, args);
}

}  // namespace holdfast::aof
