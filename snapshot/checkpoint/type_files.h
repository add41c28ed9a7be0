// The files with which a checkpoint says that it has keys of a module type (formats.md,
// "Features"). It lists the type's feature exactly if it has the file. The file names the place of
// one such key, so that the next snapshot rarely has to search for one.
//
// Any thread may call these functions, one for each directory. Errors name the file.
#pragma once

#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "holdfast/file_system.h"
#include "holdfast/result.h"
#include "memtable/key.h"
#include "memtable/value_type.h"
#include "snapshot/checkpoint/checkpoint.h"

namespace holdfast::snapshot {

// A key of this type is, or once was, at this place.
struct TypeExample {
  memtable::ValueType type = memtable::ValueType::kString;
  SpaceId space = 0;
  memtable::KeyOrder order = 0;
};

// Returns the features of the module types that the checkpoint has keys of.
std::vector<std::string_view> TypeFeaturesOf(const CheckpointMetadata& metadata);
bool IsTypeFeature(std::string_view name);

// It is called between LinkCheckpoint and SealCheckpoint, with at most one example of each type.
Status PutTypeFiles(FileSystem& files, const std::string& checkpoint,
                    std::span<const TypeExample> examples);
Result<std::vector<TypeExample>> ReadTypeFiles(FileSystem& files, const std::string& checkpoint);

// Searches the rows of a linked checkpoint for a key of the type, beginning with the space of
// `last`. It asks `proceed` after every few thousand rows, and ends with its error.
Result<std::optional<TypeExample>> FindKeyOfType(const std::string& checkpoint,
                                                 const CheckpointMetadata& metadata,
                                                 const TypeExample& last,
                                                 const std::function<Status()>& proceed);

}  // namespace holdfast::snapshot
