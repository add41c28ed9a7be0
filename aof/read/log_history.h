// Reads the facts about a base or a log file on which the history of a store depends.
//
// Any thread may call these functions. They read only the beginning of the file, and return the
// errors of the file system.
#pragma once

#include <cstdint>
#include <string>

#include "holdfast/clock.h"
#include "holdfast/file_system.h"
#include "holdfast/result.h"

namespace holdfast::aof {

struct LogFileFacts {
  uint64_t bytes = 0;
  // The first frame of a base is written after its snapshot point. The time is 0 if the file does
  // not begin with a frame, for example because Redis wrote it.
  UnixMs first_frame_ms = 0;
  bool has_writes = false;
  bool is_framed = false;  // It begins with the header line of Holdfast.
};

Result<LogFileFacts> ReadLogFileFacts(FileSystem& fs, const std::string& path);
Result<UnixMs> TimeOfFirstFrame(FileSystem& fs, const std::string& path);

}  // namespace holdfast::aof
