// The two copies of a checkpoint's dictionaries (snapshot/format/dictionary_file.h). The checkpoint
// is usable as long as one of them is sound.
//
// These are plain functions for any thread, and they block on the disk. The errors are those of
// checkpoint.h.
#pragma once

#include <string>

#include "holdfast/file_system.h"
#include "holdfast/result.h"
#include "snapshot/checkpoint/checkpoint.h"

namespace holdfast::snapshot {

// Removes the dictionaries of the spaces that no database of `metadata` has. The tier may not have
// dropped such a space yet when it is linked. The checkpoint is not sealed, and nothing is synced.
Status RemoveUnusedDictionaries(FileSystem& files, const std::string& path,
                                const CheckpointMetadata& metadata);

struct DictionaryCopies {
  std::string sound_name;  // It is empty if the checkpoint has no dictionaries.
  Status other;            // This says what is wrong with the other copy.
};

// Checks the copies that the metadata lists, and fails if none is sound.
Result<DictionaryCopies> CheckDictionaryCopies(FileSystem& files, const std::string& path,
                                               const CheckpointMetadata& metadata);

}  // namespace holdfast::snapshot
