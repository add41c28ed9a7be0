#include "aof/check/header_repair.h"

#include <string_view>

#include "aof/format/frame.h"
#include "aof/read/log_recovery.h"
#include "holdfast/check.h"

namespace holdfast::aof {

Result<bool> HasRestorableHeader(FileSystem& fs, const LogSource& source) {
  if (!source.id || !HF_TRY(fs.Exists(source.path))) return false;
  const auto file = HF_TRY(fs.Open(source.path, {}));
  std::string head(kFileHeaderBytes + kMaxAnnotationBytes, '\0');
  head.resize(HF_TRY(file->ReadAt(0, head)));
  const auto parsed = ParseFileHeader(head);
  if (parsed || head.size() < kFileHeaderBytes) return false;
  const AnnotationLine wanted = FormatFileHeader({.file_id = *source.id});
  HF_CHECK(wanted.size == kFileHeaderBytes);
  size_t different = 0;
  for (size_t i = 0; i < kFileHeaderBytes; ++i) different += head[i] != wanted.text[i] ? 1 : 0;
  if (different == 1) return true;
  // The header of a later format has another checksum as well as another version.
  if (parsed.error().code == ErrorCode::kUnsupported) return false;
  return ParseFrameHeader(std::string_view(head).substr(kFileHeaderBytes), *source.id).has_value();
}

Result<std::string> RestoreHeader(FileSystem& fs, const LogSource& source) {
  HF_CHECK(source.id.has_value());
  std::string kept = HF_TRY(SaveSideFile(fs, source.path, "cut", 0, kFileHeaderBytes));
  const auto file = HF_TRY(fs.Open(source.path, {.write = true}));
  const AnnotationLine line = FormatFileHeader({.file_id = *source.id});
  const std::string_view part = line.view();
  HF_TRY_STATUS(file->WriteAt(0, {&part, 1}));
  HF_TRY_STATUS(file->Sync());
  return kept;
}

}  // namespace holdfast::aof
