// Finds a command by name in a few nanoseconds, even while commands come and go. The command table
// owns it and lets one thread at a time change it. Any thread may read it without a lock.
//
// It uses open addressing. A used cell never becomes empty, so that lookups still reach the names
// after it. A full array is replaced by a larger copy, and is kept for threads that still read it.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>
#include <vector>

namespace holdfast::commands {

struct CommandEntry;

class NameIndex {
 public:
  static constexpr size_t kMaxNameLength = 64;  // of a name, and one more

  // Which of an entry's names counts: the one by which clients call it, or its row's.
  enum class By : uint8_t { kCalled, kOriginal };
  explicit NameIndex(By by);
  ~NameIndex();
  NameIndex(const NameIndex&) = delete;
  NameIndex& operator=(const NameIndex&) = delete;

  // Any letter case; null if there is none.
  const CommandEntry* Find(std::string_view name) const;

  // In the place of the one that has the same name, if there is one.
  void Put(const CommandEntry& entry);
  void Remove(std::string_view name);

 private:
  struct Cell {
    std::atomic<uint64_t> hash{0};
    std::atomic<const CommandEntry*> entry{nullptr};
  };
  struct Cells {
    explicit Cells(size_t count) : mask(count - 1), at(new Cell[count]) {}
    const size_t mask;
    const std::unique_ptr<Cell[]> at;
    size_t taken = 0;
  };

  std::string_view NameOf(const CommandEntry& entry) const;
  Cell* CellOf(std::string_view name) const;
  void Take(Cells& cells, uint64_t hash, const CommandEntry& entry) const;
  void Grow();

  const By by_;
  // Stands where a command was. Its name is longer than any that is looked for.
  const std::unique_ptr<const CommandEntry> gone_;
  std::vector<std::unique_ptr<Cells>> all_;  // the last one is in use
  std::atomic<const Cells*> cells_;
};

}  // namespace holdfast::commands
