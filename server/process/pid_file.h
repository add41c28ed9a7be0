// Writes and removes the file with the server's process ID. A mistaken path may name a file with
// other data, so a file is overwritten or removed only if it holds nothing but a process ID. The
// main thread calls these functions, and errors are returned as values.
#pragma once

#include <string>

#include "engine/config/config.h"
#include "holdfast/logger.h"

namespace holdfast::server {

// It is empty if the server has no pid file.
std::string PidFilePath(const config::Config& config, bool supervised);
// It does nothing if the path is empty.
void WritePidFileOrWarn(const std::string& path, Logger& logger);
// False: it cannot be written, or holds something else.
bool WritePidFile(const std::string& path);
// Unless the next server has written its own.
void RemovePidFile(const std::string& path);

}  // namespace holdfast::server
