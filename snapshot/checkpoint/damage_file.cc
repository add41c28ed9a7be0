#include "snapshot/checkpoint/damage_file.h"

#include <fmt/core.h>

#include "holdfast/check.h"
#include "snapshot/checkpoint/text_file.h"

namespace holdfast::snapshot {

Status PutDamage(FileSystem& files, const std::string& checkpoint, const DamageRecord& record) {
  if (record.empty()) return {};
  const std::string bytes = EncodeDamage(record);
  HF_CHECK(DecodeDamage(bytes) == record);  // A start would refuse the checkpoint otherwise.
  return PutTextFile(files, checkpoint, kDamageFile, bytes);
}

Result<DamageRecord> ReadDamage(FileSystem& files, const std::string& checkpoint,
                                const CheckpointMetadata& metadata) {
  if (!HasDamagedKeys(metadata)) return DamageRecord();
  const std::string bytes = HF_TRY(ReadTextFile(files, checkpoint, metadata, kDamageFile));
  Result<DamageRecord> record = DecodeDamage(bytes);
  if (record) return record;
  const std::string path = aof::JoinPath(checkpoint, kDamageFile);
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
