// The live tier's files as RocksDB gets them. Tables lie on the disk and are never synced: the tier
// is made again after a crash (R14), so whoever makes a checkpoint of it syncs that. What RocksDB
// notes about them lies in memory (snapshot/env/memory_files.h). And where there can be no hard
// link a copy takes its place. Nothing is locked: the data directory is.
//
// Owned by the tier's Database, outlives its rocksdb::DB. Any thread. Errors of the disk are passed
// on. Private to snapshot/.
#pragma once

#include <rocksdb/env.h>

#include <memory>
#include <string>

#include "holdfast/result.h"

namespace holdfast::snapshot {

class MemoryFiles;

std::unique_ptr<rocksdb::Env> TierEnv(const std::shared_ptr<rocksdb::FileSystem>& disk,
                                      std::shared_ptr<MemoryFiles> notes);

// Makes the directory, or removes the files that lie there, also notes: 0.1.0 kept them on the
// disk.
Status EmptyTierDirectory(rocksdb::FileSystem& disk, const std::string& directory);

// Puts into an empty tier what a checkpoint has of RocksDB's.
Status FillTierDirectory(rocksdb::Env& env, const std::string& directory,
                         const std::string& checkpoint);

// RocksDB's text log of its own ends the process if it writes to it after the disk was full (an
// assertion in Debian's build), and says nothing that its errors do not say.
std::shared_ptr<rocksdb::Logger> LogOfNothing();

}  // namespace holdfast::snapshot
