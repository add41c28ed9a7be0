// Reads the files of a node for aof-check. It runs the code with which the node opens them, on a
// view of the disk that ignores all changes, so both judge the files in the same way.
//
// Any thread may call it, and the node may be running. The errors are those of the node's start.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>

#include "aof/check/node_source.h"
#include "holdfast/file_system.h"
#include "holdfast/result.h"

namespace holdfast::cluster {

// This is an aof::NodeOpener. `files` must outlive the result.
Result<std::unique_ptr<aof::NodeSource>> InspectNode(FileSystem& files,
                                                     const aof::LogLocation& location,
                                                     std::optional<uint64_t> cut_frame);

}  // namespace holdfast::cluster
