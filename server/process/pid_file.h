// The file that tells others which process serves. A path given by mistake may be that of
// somebody's data: nothing but a process id is written over or removed. The main thread's; errors
// are results.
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
