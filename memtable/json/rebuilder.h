// Turns the records of a JSON value into commands of a bounded size that create it (formats.md,
// "Commands of a JSON document").
//
// It takes the records in their order and never looks back, so the value may be larger than memory.
// When a command is full, its text is closed, and further commands add the remaining children of
// the containers that were open. A rebuilder belongs to one thread. It passes on the errors of
// `take`, and must not be used after an error.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "holdfast/result.h"
#include "memtable/json/record.h"
#include "memtable/rdb/type_codec.h"

namespace holdfast::memtable::json {

// Returns the argument of the option FPHA.
std::string_view NameOfPrecision(Precision precision);

// Whether a path of AppendNameStep has a name that Redis's paths cannot express.
bool IsBeyondRedis(std::string_view plain_path);

class Rebuilder {
 public:
  // The first command replaces the value at `path`. The key must outlive the rebuilder.
  Rebuilder(std::string_view key, std::string path, TakeCommand take);

  Status Add(const Record& record);
  bool IsComplete() const { return complete_; }

 private:
  enum class Verb : uint8_t { kNone, kReplace, kAddMember, kAppend };
  struct Open {
    uint64_t remaining;
    uint64_t next_index;
    size_t path_bytes;
    bool is_object;
    bool has_precision;
  };
  // Text cannot give an inner array a precision, so a command of its own fills that array.
  struct FloatArray {
    std::string path;
    std::string text;
    Precision precision;
  };

  std::string& Text() { return in_float_array_ ? float_arrays_.back().text : text_; }
  uint64_t Bytes() const;
  void BeginArgument(const Record& record);
  Status BeginChild(const Record& record);
  Status AddScalar(const Record& record);
  void OpenContainer(const Record& record, bool is_argument);
  void CloseText(const Open& container);
  void Leave();
  Status EndRecord();
  Status CutCommand();
  Status Flush();

  const std::string_view key_;
  const TakeCommand take_;
  std::string path_;  // It leads to the innermost open container.
  std::vector<Open> open_;
  size_t created_ = 0;  // Earlier commands have created this many of the open containers.
  bool complete_ = false;

  // These describe the command that is being filled.
  Verb verb_ = Verb::kNone;
  std::string target_;
  std::string text_;
  std::vector<size_t> argument_ends_;
  Precision precision_ = Precision::kNone;
  std::vector<FloatArray> float_arrays_;
  uint64_t float_array_bytes_ = 0;  // It counts those that are closed.
  bool in_float_array_ = false;
};

}  // namespace holdfast::memtable::json
