// Holds large collections that no key refers to, until they are freed outside the shard locks: ten
// million items take a tenth of a second to free. The Keyspace owns it, and any thread may call it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <vector>

namespace holdfast::memtable {

struct Collection;

class Discards {
 public:
  // `count` hears of bytes that come and go.
  explicit Discards(std::function<void(int64_t bytes)> count);
  ~Discards();
  Discards(const Discards&) = delete;
  Discards& operator=(const Discards&) = delete;

  // Whether one of that size is worth it.
  static bool Wants(const Collection& object);
  void Take(std::unique_ptr<Collection> object);
  // The same of a share, if nothing else has its pages by now.
  void LetGo(std::unique_ptr<Collection> share);
  // Frees what is there, some dozen pages at a time; `breathe` is called in between. No lock is
  // held.
  void Free(const std::function<void()>& breathe);

 private:
  const std::function<void(int64_t bytes)> count_;
  std::mutex mutex_;
  std::vector<std::unique_ptr<Collection>> objects_;  // under mutex_
};

}  // namespace holdfast::memtable
