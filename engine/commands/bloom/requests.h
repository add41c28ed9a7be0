// Parses the options of BF.RESERVE and BF.INSERT, with the errors and the leniency of Redis. A
// replica receives these commands as they were sent, so it has to read them as its primary did.
//
// These are plain functions for the thread that runs the command or its plan. If one returns
// nothing, the reader has been given the error.
#pragma once

#include <optional>
#include <span>
#include <string_view>

#include "engine/commands/shared/argument_reader.h"
#include "memtable/bloom/header.h"

namespace holdfast::commands {

// Reads bf-error-rate. That takes a lock, so it is done only when a filter is created.
double DefaultFilterErrorRate(const config::Config& config);
// Reads bf-initial-size and bf-expansion-factor. The error rate is 0, which stands for the default.
memtable::bloom::Settings DefaultFilterSettings(const config::Config& config);

std::optional<memtable::bloom::Settings> ParseReserve(const ArgumentReader& in);

struct InsertRequest {
  memtable::bloom::Settings settings;
  bool creates = true;
  std::span<const std::string_view> items = {};
};
// Redis before version 8 has no limit for the capacity, so a replay accepts any.
std::optional<InsertRequest> ParseInsert(const ArgumentReader& in, bool any_capacity);

}  // namespace holdfast::commands
