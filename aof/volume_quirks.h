// The rules for volumes that differ from a local disk, such as network shares and FUSE mounts. They
// may lack a call, report no size, or have folders of their own.
//
// These are plain functions, and any thread may call them.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

struct statvfs;

namespace holdfast::aof {

// A volume that reports no size counts as having so much free space. Only a write shows that it is
// full. A few of these values can be added without an overflow.
inline constexpr uint64_t kUnknownFreeBytes = uint64_t{1} << 60;

// Returns whether this errno says that the file system lacks the call, and not that the call
// failed.
bool IsUnsupportedCall(int error);

// Calls fallocate, and returns 0 or its errno. That is EOPNOTSUPP if the volume lacks the call, or
// if the call has only changed the size of the file, as it does on OpenZFS.
int AllocateSpace(int descriptor, uint64_t offset, uint64_t bytes);

// Calls statvfs, and returns 0 or its errno. A volume that lacks the call gets a size of zero.
int MeasureVolume(const std::string& path, struct statvfs& volume);

// Returns whether the path exists on a volume that reports no size. An I/O error does not count.
bool HasUnknownSize(const std::string& path);

// Returns whether a folder or file with this name belongs to the volume or to another program, as
// lost+found, .snapshot and .DS_Store do. The store leaves it alone, and does not count it as its
// own.
bool IsForeignFolder(std::string_view name);

// Returns a sentence for each shortcoming of the directory's volume that an operator should know.
std::vector<std::string> WarningsOfVolume(const std::string& directory);

}  // namespace holdfast::aof
