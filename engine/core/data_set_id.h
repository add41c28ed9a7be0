// The identity of a data set, which a primary and all of its replicas share. It is the beginning of
// each replication ID that Holdfast chooses (formats.md, "Data set identity"). So it reaches the
// replicas with a partial or a full synchronization, even through servers that do not know it.
//
// These are plain functions. Any thread may call them, and nothing fails.
#pragma once

#include <string>
#include <string_view>

#include "holdfast/random.h"

namespace holdfast {

// This is the first character of an identity. It is stored on disk, and must never change.
enum class DataSetOrigin : char {
  kExistingData = 'd',  // The data may have come from a primary without an identity.
  kEmptyStore = 'e',
  kStoppedLink = 'f',  // No primary has such a data set.
};

// A store has this in place of an identity if it could not keep one across a restart.
inline constexpr std::string_view kAnonymousDataSet = "anonymous";

std::string NewDataSet(DataSetOrigin origin, RandomSource& random);
bool IsDataSet(std::string_view text);
bool HasOrigin(std::string_view data_set, DataSetOrigin origin);

// Returns a new replication ID. It names `data_set` if that is an identity.
std::string NewStreamId(RandomSource& random, std::string_view data_set = {});
// Returns an empty text if the ID names no data set, like those of Redis and of version 0.6.0.
std::string DataSetOf(std::string_view stream_id);

}  // namespace holdfast
