#include "aof/check/partial_data.h"

#include <array>

#include "aof/format/manifest.h"

namespace holdfast::aof {

void PartialData::ObserveNote(std::string_view note) {
  if (note.starts_with("holdfast-position-1 partial ")) found_ = true;
  if (note.starts_with("holdfast-position-1 whole ")) found_ = false;
}

Status PartialData::StartFrom(FileSystem& files, const std::string& checkpoint) {
  found_ = false;
  const std::string path = JoinPath(checkpoint, "POSITION");
  if (!HF_TRY(files.Exists(path))) return {};
  const auto file = HF_TRY(files.Open(path, {}));
  std::array<char, 64> head{};
  ObserveNote({head.data(), HF_TRY(file->ReadAt(0, head))});
  return {};
}

void PartialData::Observe(const LogBatch& batch) {
  for (const LogCommand& command : batch.commands) {
    const auto args = batch.Args(command);
    if (args.size() == 2 && args[0] == "PING") ObserveNote(args[1]);
  }
}

}  // namespace holdfast::aof
