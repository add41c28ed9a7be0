// Lets the disk begin to write a file that is about to be synced.
//
// Any thread may call it. It bypasses FileSystem and reports no error, because it only saves time:
// it neither changes the file nor makes it durable.
#pragma once

#include <cstdint>
#include <string>

namespace holdfast::aof {

// Returns the size of the file, or 0 if it cannot be opened. The later sync reports a write that
// has failed.
uint64_t StartWritingFile(const std::string& path);

}  // namespace holdfast::aof
