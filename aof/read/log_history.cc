#include "aof/read/log_history.h"

#include <string_view>

#include "aof/format/frame.h"
#include "holdfast/check.h"

namespace holdfast::aof {

Result<LogFileFacts> ReadLogFileFacts(FileSystem& fs, const std::string& path) {
  constexpr size_t kInspectedBytes = 4096;
  const auto file = HF_TRY(fs.Open(path, {}));
  LogFileFacts facts{.bytes = HF_TRY(file->Size())};
  std::string head(kInspectedBytes, '\0');
  head.resize(HF_TRY(file->ReadAt(0, head)));
  std::string_view rest = head;
  if (const auto header = ParseFileHeader(rest)) {
    facts.is_framed = true;
    rest.remove_prefix(header->line_bytes);
    while (const auto frame = ParseFrameHeader(rest, header->header.file_id)) {
      if (facts.first_frame_ms == 0) facts.first_frame_ms = frame->header.unix_ms;
      if (frame->header.bytes > 0) break;
      HF_CHECK(frame->line_bytes > 0 && frame->line_bytes <= rest.size());
      rest.remove_prefix(frame->line_bytes);
    }
  }
  facts.has_writes = rest.empty() ? facts.bytes > head.size() : rest.front() != '\0';
  return facts;
}

Result<UnixMs> TimeOfFirstFrame(FileSystem& fs, const std::string& path) {
  return HF_TRY(ReadLogFileFacts(fs, path)).first_frame_ms;
}

}  // namespace holdfast::aof
