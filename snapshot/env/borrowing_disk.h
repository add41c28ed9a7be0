// The machine's disk for a live tier whose writes may use the store's reserve while that is lent.
// Each write takes only what it needs, so the rest of the reserve stays safe from other programs.
// The free space that it reports includes what may still be borrowed.
//
// The tier and the caller share the reserve. Any thread may use the result, and the errors of the
// disk are passed on.
#pragma once

#include <memory>

namespace rocksdb {
class FileSystem;
}

namespace holdfast::aof {
class ReserveFile;
}

namespace holdfast::snapshot {

// Returns a value for LiveTierOptions::disk.
std::shared_ptr<rocksdb::FileSystem> DiskThatBorrowsFrom(std::shared_ptr<aof::ReserveFile> reserve);

}  // namespace holdfast::snapshot
