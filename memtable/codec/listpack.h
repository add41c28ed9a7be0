// The packed forms of Redis's small collections in DUMP payloads and RDB files, which hold all
// elements in one byte string. Listpacks are read and written. The ziplists and zipmaps of older
// versions, and the intsets of integer sets, are only read. formats.md has the layouts.
//
//   PackedReader reader = HF_TRY(PackedReader::Open(PackedForm::kListpack, run));
//   PackedElement element;
//   while (HF_TRY(reader.Next(element))) Take(element.view());
//
// Any thread may use these values, and nothing is allocated. A reader checks each length against
// the remaining bytes and against its copy after the element. It checks counts and offsets when it
// reaches the end. Any mismatch is kCorruption.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "holdfast/number.h"
#include "holdfast/result.h"

namespace holdfast::memtable {

enum class PackedForm : uint8_t {
  kListpack,
  kZiplist,
  kZipmap,  // fields and values in turn
  kIntset,
};

// A string in the run, or the text of an integer.
class PackedElement {
 public:
  std::string_view view() const { return is_integer_ ? integer_.view() : bytes_; }
  void Set(std::string_view bytes) {
    bytes_ = bytes;
    is_integer_ = false;
  }
  void Set(int64_t integer) {
    integer_ = IntegerText(integer);
    is_integer_ = true;
  }

 private:
  std::string_view bytes_;
  IntegerText integer_{0};
  bool is_integer_ = false;
};

class PackedReader {
 public:
  // `run` outlives the reader and what it gives.
  static Result<PackedReader> Open(PackedForm form, std::string_view run);
  // False: that was the last, and the run is whole. After that, or an error, not called again.
  Result<bool> Next(PackedElement& element);

 private:
  PackedReader(PackedForm form, std::string_view run) : form_(form), run_(run) {}

  Status OpenListpack();
  Status OpenZiplist();
  Status OpenZipmap();
  Status OpenIntset();
  Result<bool> NextOfListpack(PackedElement& element);
  Result<bool> NextOfZiplist(PackedElement& element);
  Result<bool> NextOfZipmap(PackedElement& element);
  Result<bool> NextOfIntset(PackedElement& element);
  Status ReadListpackElement(uint8_t first, PackedElement& element);
  Status ReadZiplistElement(uint8_t encoding, PackedElement& element);
  Status CheckBackLength(size_t element_bytes);
  Status CheckEnd(uint64_t said, uint64_t unknown, uint64_t found) const;

  Result<std::string_view> Take(uint64_t size);
  Result<uint8_t> TakeByte();
  Result<uint64_t> TakeLittleEndian(size_t bytes);
  Result<uint64_t> TakeBigEndian(size_t bytes);
  Result<int64_t> TakeInteger(size_t bytes);  // little-endian, two's complement
  Status SetString(uint64_t size, PackedElement& element);
  Status SetInteger(size_t bytes, PackedElement& element);

  PackedForm form_;
  std::string_view run_;
  size_t at_ = 0;            // of the next element
  uint64_t said_count_ = 0;  // by the run's head
  uint64_t count_ = 0;       // elements given
  // Ziplists: where the last element must begin, where the newest does, and its length.
  uint64_t said_last_ = 0;
  uint64_t last_ = 0;
  uint64_t last_bytes_ = 0;
  // Intsets: bytes of each integer, and the newest.
  size_t width_ = 0;
  int64_t last_integer_ = 0;
};

// What an element takes in a listpack, with its length behind it.
size_t ListpackBytesOfText(size_t length);
size_t ListpackBytesOfInteger(int64_t integer);
// Whether all versions of Redis and Valkey read a text of this length from a listpack. They
// disagree on the encoding of three lengths, of which the shortest is 16,378 bytes.
bool SuitsEveryListpack(size_t length);

// Byte for byte as Redis would have it after appending the same elements.
class ListpackWriter {
 public:
  // Redis makes no longer ones: a collection that would need it takes its large form.
  static constexpr size_t kMaxBytes = size_t{1} << 30;

  ListpackWriter() { Clear(); }
  void Append(std::string_view element);  // as an integer if it is the text of one
  void Append(int64_t integer);
  uint64_t count() const { return count_; }
  size_t size() const { return run_.size() + 1; }  // with its end
  // The whole listpack, until the writer is changed. Ended once, then cleared.
  std::string_view End();
  void Clear();

 private:
  void PutByte(uint64_t byte) { run_.push_back(static_cast<char>(byte)); }
  void PutBackLength(size_t element_bytes);

  std::string run_;
  uint64_t count_ = 0;
};

}  // namespace holdfast::memtable
