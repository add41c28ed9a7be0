// Closes a data directory that other users can read, as those of versions up to 0.6.0 are.
//
// The thread that recovers the store calls it. It asks the kernel directly and reports no errors,
// so a file that belongs to somebody else stays as it is.
#pragma once

#include "engine/config/config.h"

namespace holdfast {

// Changes only the store's own entries of `dir`, because `dir` may be a home directory or /tmp.
// What is in the folders keeps its mode, which a table shares with every backup that links to it.
void CloseDataToOthers(const config::Config& config);

}  // namespace holdfast
