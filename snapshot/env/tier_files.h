// The file system that RocksDB gets for the live tier. Tables are stored on the disk and are never
// synced, because the tier is rebuilt after a crash (R14). The code that makes a checkpoint syncs
// the checkpoint's files. RocksDB's metadata files are kept in memory
// (snapshot/env/memory_files.h). Where a hard link is impossible, the file is copied instead. No
// file is locked, because the data directory has a lock already.
//
// The tier's database owns it, and it outlives the rocksdb::DB. Any thread may use it. Errors of
// the disk are passed on. It is private to snapshot/.
#pragma once

#include <rocksdb/env.h>

#include <memory>
#include <string>

#include "holdfast/result.h"

namespace holdfast::snapshot {

class MemoryFiles;

std::unique_ptr<rocksdb::Env> TierEnv(const std::shared_ptr<rocksdb::FileSystem>& disk,
                                      std::shared_ptr<MemoryFiles> notes);

// Stored on disk. TableScrub keeps its progress in this file of the tier's directory.
inline constexpr char kScrubOrderFile[] = "SCRUB";
// Stored on disk. The files of NameLists have this ending.
inline constexpr char kNameListEnding[] = ".names";

// Makes the directory, or removes the files that lie there, also notes: 0.1.0 kept them on the
// disk. Only the file of the scrub and the name lists stay.
Status EmptyTierDirectory(rocksdb::FileSystem& disk, const std::string& directory);

// Puts into an empty tier what a checkpoint has of RocksDB's.
Status FillTierDirectory(rocksdb::Env& env, const std::string& directory,
                         const std::string& checkpoint);

// RocksDB's text log of its own ends the process if it writes to it after the disk was full (an
// assertion in Debian's build), and says nothing that its errors do not say.
std::shared_ptr<rocksdb::Logger> LogOfNothing();

}  // namespace holdfast::snapshot
