// Loads spilled keys that are hot in another store (hot_key_ranker.h), and spills other keys to
// make room for them. It loads only a limited amount in each second, and nothing with `warmup no`.
//
// One thread uses this class, and the store outlives it. Its calls read the disk. After an error
// the keys stay in the tier, which reports damage by itself.
#pragma once

#include <cstdint>
#include <memory>
#include <span>

#include "engine/execution/memory/hot_key_ranks.h"

namespace holdfast {

class Execution;
class WarmUp;
struct BackgroundWriter;

class HotKeyLoader {
 public:
  explicit HotKeyLoader(Execution& execution);
  ~HotKeyLoader();
  HotKeyLoader(const HotKeyLoader&) = delete;
  HotKeyLoader& operator=(const HotKeyLoader&) = delete;

  void Load(HotKeyRanks ranks);

 private:
  bool MayLoad() const;
  void RenewAllowance();
  bool LoadKeys(int database, std::span<const uint64_t> keys);
  bool MakeRoom();
  uint64_t RoomBytes() const;

  Execution& execution_;
  const WarmUp* warm_up_ = nullptr;
  std::unique_ptr<BackgroundWriter> writer_;  // It is created when room is first needed.
  // So much more may be loaded until that time.
  uint64_t allowed_keys_ = 0;
  uint64_t allowed_bytes_ = 0;
  int64_t allowed_until_ms_ = INT64_MIN;
};

}  // namespace holdfast
