#include "snapshot/checkpoint/damage_file.h"

#include <fmt/core.h>

#include <string_view>

#include "holdfast/check.h"

namespace holdfast::snapshot {

Status PutDamage(FileSystem& files, const std::string& checkpoint, const DamageRecord& record) {
  if (record.empty()) return {};
  const auto file =
      HF_TRY(files.Open(aof::JoinPath(checkpoint, kDamageFile), {.write = true, .create = true}));
  HF_TRY_STATUS(file->Truncate(0));
  const std::string bytes = EncodeDamage(record);
  HF_CHECK(DecodeDamage(bytes) == record);  // A start would refuse the checkpoint otherwise.
  const std::string_view part = bytes;
  return file->WriteAt(0, {&part, 1});
}

Result<DamageRecord> ReadDamage(FileSystem& files, const std::string& checkpoint,
                                const CheckpointMetadata& metadata) {
  if (!HasDamagedKeys(metadata)) return DamageRecord();
  const std::string path = aof::JoinPath(checkpoint, kDamageFile);
  const auto file = HF_TRY(files.Open(path, {}));
  std::string bytes(HF_TRY(file->Size()), '\0');
  bytes.resize(HF_TRY(file->ReadAt(0, bytes)));
  Result<DamageRecord> record = DecodeDamage(bytes);
  if (record) return record;
  return MakeError(record.error().code, fmt::format("{}: {}", path, record.error().message));
}

Status RefuseDamagedKeys(const CheckpointMetadata& metadata) {
  if (!HasDamagedKeys(metadata)) return {};
  return MakeError(ErrorCode::kUnavailable,
                   "the data set has damaged keys, so a copy would be incomplete. On a running "
                   "server, delete or overwrite the keys that DAMAGE LIST names, or give them up "
                   "with DAMAGE DISCARD. On a stopped one, run aof-check --fix");
}

}  // namespace holdfast::snapshot
