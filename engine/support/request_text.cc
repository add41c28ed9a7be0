#include "engine/support/request_text.h"

#include <array>
#include <bit>
#include <charconv>
#include <cstdint>
#include <cstring>
#include <limits>

#include "holdfast/check.h"
#include "holdfast/number.h"

namespace holdfast {
namespace {

// Few and wide stores: a record of byte stores fills the processor's store buffer, behind stores
// that wait for memory (measured: 0.17 us of a logged SET).

char* WriteDecimal(char* out, size_t value) {
  if (value < 10) [[likely]] {
    *out = static_cast<char>('0' + value);
    return out + 1;
  }
  return std::to_chars(out, out + std::numeric_limits<size_t>::digits10 + 1, value).ptr;
}

// The end of what comes before, and the length of an argument: CR LF $ <length> CR LF. May write 8
// bytes, which the argument and its own CR LF overwrite.
char* WriteBulkHeader(char* out, size_t length) {
  const auto digit = [](size_t value, int at) { return uint64_t{'0' + value} << (8 * at); };
  constexpr uint64_t kStart = '\r' | uint64_t{'\n'} << 8 | uint64_t{'$'} << 16;
  constexpr uint64_t kEnd = '\r' | uint64_t{'\n'} << 8;
  static_assert(std::endian::native == std::endian::little);
  uint64_t header;
  size_t bytes;
  if (length < 10) {
    header = kStart | digit(length, 3) | kEnd << 32;
    bytes = 6;
  } else if (length < 100) {
    header = kStart | digit(length / 10, 3) | digit(length % 10, 4) | kEnd << 40;
    bytes = 7;
  } else {
    std::memcpy(out, &kStart, 3);
    out = WriteDecimal(out + 3, length);
    std::memcpy(out, &kEnd, 2);
    return out + 2;
  }
  std::memcpy(out, &header, sizeof(header));
  return out + bytes;
}

// Short ones as two overlapping halves, without a call.
char* WriteBytes(char* out, std::string_view bytes) {
  const size_t size = bytes.size();
  const auto halves = [&]<typename Half>(Half) {
    Half first;
    Half second;
    std::memcpy(&first, bytes.data(), sizeof(Half));
    std::memcpy(&second, bytes.data() + size - sizeof(Half), sizeof(Half));
    std::memcpy(out, &first, sizeof(Half));
    std::memcpy(out + size - sizeof(Half), &second, sizeof(Half));
  };
  using Sixteen = std::array<uint64_t, 2>;
  if (size > 32 || size < 4) {
    bytes.copy(out, size);
  } else if (size >= 16) {
    halves(Sixteen{});
  } else if (size >= 8) {
    halves(uint64_t{});
  } else {
    halves(uint32_t{});
  }
  return out + size;
}

}  // namespace

size_t RequestBytes(std::span<const std::string_view> args) {
  constexpr size_t kMarks = 3;  // '*' or '$', CR, LF
  size_t bytes = kMarks + DecimalDigits(args.size());
  for (const std::string_view arg : args) {
    bytes += kMarks + DecimalDigits(arg.size()) + arg.size() + 2;
  }
  return bytes;
}

char* WriteRequest(char* out, std::span<const std::string_view> args) {
  HF_CHECK(!args.empty());
  *out++ = '*';
  out = WriteDecimal(out, args.size());
  for (const std::string_view arg : args) {
    out = WriteBulkHeader(out, arg.size());
    out = WriteBytes(out, arg);
  }
  *out++ = '\r';
  *out++ = '\n';
  return out;
}

void AppendRequest(std::string& out, std::span<const std::string_view> args) {
  const size_t before = out.size();
  const size_t bytes = RequestBytes(args);
  out.resize(before + bytes);
  const char* end = WriteRequest(out.data() + before, args);
  HF_CHECK(end == out.data() + out.size());
}

}  // namespace holdfast
