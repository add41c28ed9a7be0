// The file that tells others which process serves. A path given by mistake may be that of
// somebody's data: nothing but a process id is written over or removed. The main thread's; errors
// are results.
#pragma once

#include <string>

namespace holdfast::server {

// False: it cannot be written, or holds something else.
bool WritePidFile(const std::string& path);
// Unless the next server has written its own.
void RemovePidFile(const std::string& path);

}  // namespace holdfast::server
