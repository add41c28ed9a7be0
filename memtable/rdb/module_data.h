// Skips the auxiliary data and the key metadata that Redis's modules put into RDB files and DUMP
// payloads. Their values are read with module_fields.h.
//
// These are plain functions that any thread may call. Their errors are:
//   kUnsupported  The data must not be dropped. The message names it.
//   kCorruption   The bytes are invalid.
// Errors of the decoder's source are passed on.
#pragma once

#include <cstdint>

#include "holdfast/result.h"
#include "memtable/codec/rdb_encoding.h"

namespace holdfast::memtable {

// Stored on disk: never renumber. From this version of Redis's format on, the opcode may precede
// the type of a value. Valkey uses the same number for something else.
inline constexpr uint8_t kRdbKeyMetadata = 243;
inline constexpr int kFirstVersionWithKeyMetadata = 13;

// Skips the fields that follow the ID of a module's value, and their end mark.
Status SkipModuleFields(RdbDecoder& in);

// Skips the rest of an auxiliary record, which follows its ID and belongs to no key.
Status SkipModuleAux(RdbDecoder& in);

// Skips what follows kRdbKeyMetadata. Like a Redis that lacks the module, it refuses metadata
// unless the module has marked it as optional.
Status SkipKeyMetadata(RdbDecoder& in);

}  // namespace holdfast::memtable
