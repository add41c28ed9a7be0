// The functions of one `cjson` table share these settings as an upvalue, which the Lua state owns.
#pragma once

#include <string>

namespace holdfast::script {

// Of numbers that JSON cannot write.
enum class InvalidNumbers { kRefuse, kWrite, kWriteNull };

struct JsonSettings {
  // An array with many holes (its last index is over `sparse_safe`, and over `sparse_ratio` times
  // the number of its items, if that is not 0) is written as an object, or refused.
  int sparse_convert = 0;
  int sparse_ratio = 2;
  int sparse_safe = 10;

  int max_write_depth = 1000;
  int max_read_depth = 1000;
  int invalid_written = static_cast<int>(InvalidNumbers::kRefuse);
  int invalid_read = 1;
  int precision = 14;  // digits of a number
  int keep_buffer = 1;
  std::string buffer = {};  // kept for the next text
};

}  // namespace holdfast::script
