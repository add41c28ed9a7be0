#include "aof/read/unknown_format.h"

#include <fmt/core.h>

#include <algorithm>

#include "aof/read/preamble.h"
#include "holdfast/check.h"

namespace holdfast::aof {
namespace {

constexpr std::string_view kNotReadable = "is not a log or an RDB file that Holdfast can read";

struct FileSignature {
  std::string_view bytes;
  std::string_view finding;
  size_t offset = 0;
};

constexpr std::string_view kSavedByEditor =
    "it begins with a byte order mark, so a text editor has saved it and may have changed its "
    "values; use a copy of the original file";
constexpr std::string_view kCompressedWithZlib = "it is compressed with zlib; unpack it first";
constexpr std::string_view kEncrypted = "it is encrypted; decrypt it first";

// The first member's name stands at the beginning of a tar archive, so its signature comes first.
constexpr FileSignature kFileSignatures[] = {
    {"ustar", "it is a tar archive; unpack it with 'tar -xf' first", 257},
    {"\x1f\x8b", "it is compressed with gzip; unpack it with 'gunzip' first"},
    {"\x28\xb5\x2f\xfd", "it is compressed with zstd; unpack it with 'zstd -d' first"},
    {"\x04\x22\x4d\x18", "it is compressed with LZ4; unpack it with 'lz4 -d' first"},
    {"\x02\x21\x4c\x18", "it is compressed with LZ4; unpack it with 'lz4 -d' first"},
    {"\x78\x01", kCompressedWithZlib},
    {"\x78\x9c", kCompressedWithZlib},
    {"\x78\xda", kCompressedWithZlib},
    {"sNaPpY", "it is compressed with Snappy; unpack it first", 4},
    {"\x89LZO", "it is compressed with lzop; unpack it with 'lzop -d' first"},
    {"07070", "it is a cpio archive; unpack it with 'cpio -i' first"},
    {"\xfd\x37\x7a\x58\x5a", "it is compressed with xz; unpack it with 'unxz' first"},
    {"BZh", "it is compressed with bzip2; unpack it with 'bunzip2' first"},
    {"PK\x03\x04", "it is a zip archive; unpack it with 'unzip' first"},
    {"7z\xbc\xaf", "it is a 7-Zip archive; unpack it first"},
    {"VCS\x01\x01",
     "Valkey has compressed it with 'rdbcompression lz4'; set 'rdbcompression yes' there and run "
     "SAVE or BGREWRITEAOF, or unpack it with 'tail -c +8 FILE | lz4 -d > UNPACKED'"},
    {"VCS\x01\x02",
     "Valkey has compressed it with 'rdbcompression zstd'; set 'rdbcompression yes' there and run "
     "SAVE or BGREWRITEAOF, or unpack it with 'tail -c +8 FILE | zstd -d > UNPACKED'"},
    {"Salted__", kEncrypted},
    {"age-encryption.org/", kEncrypted},
    {"-----BEGIN PGP MESSAGE", kEncrypted},
    {"\xef\xbb\xbf", kSavedByEditor},
    {"\xff\xfe", kSavedByEditor},
    {"\xfe\xff", kSavedByEditor},
};

bool IsControlByte(char c) {
  return static_cast<unsigned char>(c) < ' ' && c != '\t' && c != '\n' && c != '\r';
}

// Returns what follows "*" and the number of a command's arguments.
std::string_view AfterArgumentCount(std::string_view text) {
  HF_CHECK(text.starts_with('*'));
  return text.substr(std::min(text.find_first_not_of("0123456789", 1), text.size()));
}

Error FormatRefusal(const std::string& path, std::string_view finding) {
  return {ErrorCode::kUnsupported, fmt::format("{} {}: {}", path, kNotReadable, finding)};
}

}  // namespace

Status RefuseWrappedFile(const std::string& path, std::string_view head) {
  for (const FileSignature& signature : kFileSignatures) {
    if (head.substr(std::min(signature.offset, head.size())).starts_with(signature.bytes))
      return std::unexpected(FormatRefusal(path, signature.finding));
  }
  return {};
}

// A crash can leave zeros in the place of the rest.
bool BeginsLikeLog(std::string_view text) {
  text = text.substr(0, text.find_last_not_of('\0') + 1);
  if (text.starts_with('#'))
    return std::ranges::none_of(text.substr(0, text.find('\n')), IsControlByte);
  if (!text.starts_with('*')) return false;
  return std::string_view("\r\n").starts_with(AfterArgumentCount(text).substr(0, 2));
}

// A compressor keeps the first occurrence of a text, but neither its place nor its repetitions.
bool HasPartsOfLog(std::string_view head) {
  constexpr size_t kFirstAuxName = 11;
  const std::string_view aux = head.substr(std::min(kFirstAuxName, head.size()));
  if (aux.starts_with("redis-ver") || aux.starts_with("valkey-ver")) return true;
  if (head.starts_with("#TS:") || head.find_first_not_of('\0') == std::string_view::npos)
    return true;
  if (BeginsPreamble(head) || head.contains("#HF:i=")) return true;
  const bool has_arguments = head.find("\r\n$") != head.rfind("\r\n$");
  return has_arguments && (head.contains("\r\n*") || std::ranges::none_of(head, IsControlByte));
}

Error UnknownFormatError(const std::string& path, std::string_view head) {
  if (head.starts_with('*') && AfterArgumentCount(head).starts_with("\n$")) {
    return FormatRefusal(path,
                         "its line endings have been converted; copy the original file in binary "
                         "mode");
  }
  if (std::ranges::none_of(head, IsControlByte)) {
    return FormatRefusal(path,
                         "it is a text file of another kind; give the path of the data directory "
                         "or of its files, or move the file away if it is in that directory");
  }
  return FormatRefusal(path,
                       "its format is unknown, and it may be compressed or encrypted; unpack it "
                       "first, restore another copy, or move it away to start without its data");
}

bool IsFormatRefusal(const Error& error) {
  return error.code == ErrorCode::kUnsupported && error.message.contains(kNotReadable);
}

}  // namespace holdfast::aof
