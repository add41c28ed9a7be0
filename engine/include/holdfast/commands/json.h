// Typed commands for JSON documents. Each function only builds a Command, which owns its arguments,
// so any thread may call it. Errors are reported when a session runs the command
// (holdfast/command.h).
//
// tools/dev/typed-commands generates this file. Do not edit it by hand.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "holdfast/command.h"
#include "holdfast/command_arguments.h"
#include "holdfast/commands/types.h"

namespace holdfast::cmd {

// The white space of a JSON text.
struct JsonGetOptions {
  std::string indent = {};
  std::string newline = {};
  std::string space = {};  // It follows the colon of each member.

  void AppendTo(Words& words) const {
    words.Add(detail::Option{"INDENT", indent});
    words.Add(detail::Option{"NEWLINE", newline});
    words.Add(detail::Option{"SPACE", space});
  }
};

// A JSON text, and the key and path where JsonMSet stores it.
struct JsonAssignment {
  std::string key = {};
  std::string path = {};
  std::string json = {};

  void AppendTo(Words& words) const {
    words.Add(key);
    words.Add(path);
    words.Add(json);
  }
};

// The precision to which JsonSet rounds arrays of numbers.
enum class JsonPrecision {
  kBf16,
  kFp16,
  kFp32,
  kFp64,
};
inline std::string_view Keyword(JsonPrecision value) {
  constexpr std::string_view kKeywords[] = {"BF16", "FP16", "FP32", "FP64"};
  return kKeywords[static_cast<int>(value)];
}

// The condition of JsonSet, which applies to the path, and the precision of its arrays.
struct JsonSetOptions {
  When when = When::kAlways;
  std::optional<JsonPrecision> precision = {};

  void AppendTo(Words& words) const {
    words.Add(when);
    words.Add(detail::Option{"FPHA", precision});
  }
};

// JSON.ARRAPPEND: Appends values to the arrays at a path. Returns their new lengths.
// The path begins with `$`. A match that is not an array has no result.
inline Command<std::vector<std::optional<int64_t>>> JsonArrAppend(Text key, Text path,
                                                                  const Texts& values) {
  return {Words("JSON.ARRAPPEND", key, path, values)};
}

// JSON.ARRINDEX: Returns the index of the first element that equals a value in each array at a
// path.
// The path begins with `$`. The result is -1 for an array without the value. A `stop` of 0 means
// the end.
inline Command<std::vector<std::optional<int64_t>>> JsonArrIndex(Text key, Text path, Text json,
                                                                 int64_t start = 0,
                                                                 int64_t stop = 0) {
  return {Words("JSON.ARRINDEX", key, path, json, start, stop)};
}

// JSON.ARRINSERT: Inserts values before an index of the arrays at a path. Returns their new
// lengths.
// The path begins with `$`. A match that is not an array has no result.
inline Command<std::vector<std::optional<int64_t>>> JsonArrInsert(Text key, Text path,
                                                                  int64_t index,
                                                                  const Texts& values) {
  return {Words("JSON.ARRINSERT", key, path, index, values)};
}

// JSON.ARRLEN: Returns the lengths of the arrays at a path.
// The path begins with `$`. A match that is not an array has no result.
inline Command<std::vector<std::optional<int64_t>>> JsonArrLen(Text key, Text path) {
  return {Words("JSON.ARRLEN", key, path)};
}

// JSON.ARRPOP: Removes and returns one element of each array at a path, by default the last.
// The path begins with `$`. The results are JSON texts.
inline Command<std::vector<std::optional<std::string>>> JsonArrPop(Text key, Text path,
                                                                   int64_t index = -1) {
  return {Words("JSON.ARRPOP", key, path, index)};
}

// JSON.ARRTRIM: Keeps only a range of the elements of the arrays at a path. Returns their new
// lengths.
// The path begins with `$`. The range includes both ends.
inline Command<std::vector<std::optional<int64_t>>> JsonArrTrim(Text key, Text path, int64_t start,
                                                                int64_t stop) {
  return {Words("JSON.ARRTRIM", key, path, start, stop)};
}

// JSON.CLEAR: Empties the arrays and objects at a path, and sets the numbers to 0. Returns how many
// have changed.
inline Command<int64_t> JsonClear(Text key, Text path) { return {Words("JSON.CLEAR", key, path)}; }

// JSON.DEL: Deletes the values at a path, and the key if its document becomes empty. Returns how
// many values were deleted.
inline Command<int64_t> JsonDel(Text key, Text path) { return {Words("JSON.DEL", key, path)}; }

// JSON.GET: Returns the values at one or more paths as JSON text.
inline Command<std::optional<std::string>> JsonGet(Text key, const Texts& paths,
                                                   const JsonGetOptions& options = {}) {
  return {Words("JSON.GET", key, options, paths)};
}

// JSON.MERGE: Applies a JSON merge patch to the values at a path.
// Returns false if the path leads nowhere.
inline Command<bool> JsonMerge(Text key, Text path, Text patch) {
  return {Words("JSON.MERGE", key, path, patch)};
}

// JSON.MGET: Returns the values at one path in several documents.
inline Command<std::vector<std::optional<std::string>>> JsonMGet(const Texts& keys, Text path) {
  return {Words("JSON.MGET", keys, path)};
}

// JSON.MSET: Stores values at paths of one or more documents atomically.
inline Command<void> JsonMSet(const Items<JsonAssignment>& assignments) {
  return {Words("JSON.MSET", assignments)};
}

// JSON.NUMINCRBY: Adds to the numbers at a path. Returns the results.
// The number is JSON text. The reply is JSON text in RESP2, and an array of numbers in RESP3.
inline Command<Reply> JsonNumIncrBy(Text key, Text path, Text number) {
  return {Words("JSON.NUMINCRBY", key, path, number)};
}

// JSON.NUMMULTBY: Multiplies the numbers at a path. Returns the results.
// The number and the reply are those of JsonNumIncrBy.
inline Command<Reply> JsonNumMultBy(Text key, Text path, Text number) {
  return {Words("JSON.NUMMULTBY", key, path, number)};
}

// JSON.NUMPOWBY: Raises the numbers at a path to a power. Returns the results.
// The number and the reply are those of JsonNumIncrBy.
inline Command<Reply> JsonNumPowBy(Text key, Text path, Text number) {
  return {Words("JSON.NUMPOWBY", key, path, number)};
}

// JSON.OBJKEYS: Returns the member names of the objects at a path.
// The path begins with `$`. A match that is not an object has no result.
inline Command<std::vector<std::optional<std::vector<std::string>>>> JsonObjKeys(Text key,
                                                                                 Text path) {
  return {Words("JSON.OBJKEYS", key, path)};
}

// JSON.OBJLEN: Returns the numbers of members of the objects at a path.
// The path begins with `$`. A match that is not an object has no result.
inline Command<std::vector<std::optional<int64_t>>> JsonObjLen(Text key, Text path) {
  return {Words("JSON.OBJLEN", key, path)};
}

// JSON.RESP: Returns the values at a path as nested arrays.
inline Command<Reply> JsonResp(Text key, Text path) { return {Words("JSON.RESP", key, path)}; }

// JSON.SET: Replaces the values at a path, adds a member to an object, or creates a document.
// Returns false if `options.when` prevented the write, or if the path leads nowhere.
inline Command<bool> JsonSet(Text key, Text path, Text json, const JsonSetOptions& options = {}) {
  return {Words("JSON.SET", key, path, json, options)};
}

// JSON.STRAPPEND: Appends a JSON string to the strings at a path. Returns their new lengths in
// bytes.
// The path begins with `$`, and `json` is a string with its quotes.
inline Command<std::vector<std::optional<int64_t>>> JsonStrAppend(Text key, Text path, Text json) {
  return {Words("JSON.STRAPPEND", key, path, json)};
}

// JSON.STRLEN: Returns the lengths of the strings at a path in bytes.
// The path begins with `$`. A match that is not a string has no result.
inline Command<std::vector<std::optional<int64_t>>> JsonStrLen(Text key, Text path) {
  return {Words("JSON.STRLEN", key, path)};
}

// JSON.TOGGLE: Negates the booleans at a path. Returns their new values.
// The path begins with `$`. A match that is not a boolean has no result.
inline Command<std::vector<std::optional<bool>>> JsonToggle(Text key, Text path) {
  return {Words("JSON.TOGGLE", key, path)};
}

// JSON.TYPE: Returns the types of the values at a path.
// In RESP3, the reply is wrapped in one more array.
inline Command<Reply> JsonType(Text key, Text path) { return {Words("JSON.TYPE", key, path)}; }

}  // namespace holdfast::cmd
