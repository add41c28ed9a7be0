// Says what a server does with a data directory, from what aof-check has found there. The exit
// status does not say that: a server starts in spite of some damage, and it refuses sound data that
// needs another configuration.
//
// These are plain values and a plain function for any thread.
#pragma once

#include <cstdint>
#include <string>

#include "aof/read/log_reader.h"

namespace holdfast::aof {

inline constexpr int64_t kDefaultServerDatabases = 16;

struct StartFindings {
  enum class Checkpoint {
    kSound,
    kHasDamagedKeys,  // The server opens it, and some keys may answer with an error.
    kUnusable,
  };
  Checkpoint checkpoint = Checkpoint::kSound;  // This is about the newest one.
  LogVerdict log = {};                         // This is about the log that follows it.
  bool has_only_abandoned_file = false;        // See FindAbandonedSingleFile.
  int64_t needed_databases = 1;
  int64_t server_databases = kDefaultServerDatabases;
};

struct StartForecast {
  bool starts = false;  // It assumes `server_databases`, and the defaults of all other parameters.
  int64_t needed_databases = 1;
  std::string text;
};

StartForecast ForecastStart(const StartFindings& findings);

}  // namespace holdfast::aof
