// Remembers why a start has failed, so that the advice does not depend on the words of a message.
// `Error` is public and has no room for a cause, so the code that knows it notes it here.
//
// All copies of a StoreParts share one object, which outlives a store that could not be created.
// Any thread may call it.
#pragma once

#include <atomic>
#include <string>
#include <utility>
#include <vector>

#include "engine/support/mutex.h"
#include "holdfast/result.h"

namespace holdfast {

// A cause refines one error code, and means nothing for an error that has another code.
enum class FailureCause {
  kUnknown,
  kAdvised,  // WithAdvice has returned the error, whatever its code is.
  // These refine kCorruption.
  kDamageWithAdvice,  // The message already says what to do.
  kDamagedCheckpoint,
  // These refine kUnsupported.
  kRefusalWithAdvice,  // The message already says what to do.
  kLibrary,
  kCommand,
  kRdbContents,
  kLogVersion,  // A log file or the manifest has an unknown version number.
  // This refines kIoError.
  kUnixSocket,
};

// Where the data is that a start is reading.
enum class DataSource {
  kManifest,
  kSingleFile,       // It is a log without a manifest, in the data directory.
  kMovedSingleFile,  // It is such a log in the directory of the manifest.
  kImport,
};

class FailureCauses {
 public:
  // Both return their first argument.
  Error Note(Error error, FailureCause cause);
  template <typename T>
  Result<T> Note(Result<T> result, FailureCause cause) {
    if (!result) Note(result.error(), cause);
    return result;
  }
  // Makes the error, as MakeError does, and notes it.
  std::unexpected<Error> Refuse(ErrorCode code, std::string message, FailureCause cause) {
    return std::unexpected(Note({code, std::move(message)}, cause));
  }
  // Returns the latest cause of this error. Callers may have added text around its message.
  FailureCause Of(const Error& error) const;

  DataSource source() const { return source_.load(); }
  void set_source(DataSource source) { source_.store(source); }

 private:
  mutable Mutex mutex_;
  // Several threads may fail at once, and only one of their errors is reported.
  std::vector<std::pair<std::string, FailureCause>> newest_first_ HF_GUARDED_BY(mutex_);
  std::atomic<DataSource> source_{DataSource::kManifest};
};

}  // namespace holdfast
