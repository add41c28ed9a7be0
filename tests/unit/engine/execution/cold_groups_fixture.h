// A store with a real cold tier and `max-disk-policy drop-coldest`, but without a disk limit, so
// that only the test deletes keys. The keys belong to groups that share a prefix. One thread uses
// it, and an error fails the test.
#pragma once

#include <fmt/core.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <filesystem>
#include <optional>
#include <string>
#include <string_view>

#include "engine/keyspace/locked_shards.h"
#include "eviction/access_rule.h"
#include "holdfast/random.h"
#include "tests/unit/engine/persistence/hooked_disk.h"

namespace holdfast::engine_test {

class ColdGroupsTest : public testing::Test {
 protected:
  static constexpr int kKeys = 200;
  // So many keys of a group may be misjudged, because they share a slot of the history.
  static constexpr int kNoise = 6;

  void TearDown() override {
    store_.reset();
    std::filesystem::remove_all(folder_);
  }
  // With lz4, rows are not compressed one by one, so their sizes are predictable.
  void Open(const std::string& policy, const std::string& compression = "lz4") {
    store_.emplace(disk_, folder_,
                   Settings{{"maxmemory", "64mb"},
                            {"maxmemory-policy", policy},
                            {"max-disk-policy", "drop-coldest"},
                            {"lfu-log-factor", "0"},
                            {"lfu-decay-time", "0"},
                            {"cold-compression", compression},
                            {"appendonly", "no"}},
                   /*dialer=*/nullptr, random_source_);
    Run("DEBUG SET-ACTIVE-EXPIRE 0");
  }
  std::string Run(std::string_view line) { return store_->Run(line); }
  void ForEach(std::string_view command, std::string_view group, std::string_view rest = "") {
    for (int n = 0; n < kKeys; ++n) Run(fmt::format("{} {}:{}{}", command, group, n, rest));
  }
  void Fill(std::string_view group, std::string_view options = "", size_t bytes = 100) {
    ForEach("SET", group, fmt::format(" {}{}", Noise(bytes), options));
  }
  // These bytes hardly compress, and need no quotes.
  static std::string Noise(size_t bytes) {
    SeededRandom random(bytes);
    std::string noise(bytes, 'v');
    for (char& byte : noise) byte = static_cast<char>(128 + random.Below(128));
    return noise;
  }
  void Spill() { ASSERT_EQ(Run("DEBUG SPILL"), "OK"); }
  template <typename Change>
  void ChangeEntries(std::string_view group, int keys, const Change& change) {
    keyspace::Keyspace& keyspace = store_->store().keyspace();
    for (int n = 0; n < keys; ++n) {
      const std::string name = fmt::format("{}:{}", group, n);
      const keyspace::KeyHandle key = keyspace.Handle(0, name);
      keyspace::LockedShards locks(keyspace);
      locks.LockOne(*key.shard);
      change(key, *key.shard->table(0)->Find(key.ref));
    }
  }
  void MakeIdle(std::string_view group, uint32_t seconds, int keys = kKeys) {
    ChangeEntries(group, keys, [&](const keyspace::KeyHandle&, memtable::Entry& entry) {
      entry.set_eviction_state((entry.eviction_state() - seconds) & eviction::kStateMask);
    });
  }
  int Left(std::string_view group, int keys = kKeys) {
    int left = 0;
    for (int first = 0; first < keys; first += kKeys) {
      std::string command = "EXISTS";
      for (int n = first; n < first + kKeys; ++n) command += fmt::format(" {}:{}", group, n);
      left += std::stoi(Run(command));
    }
    return left;
  }

  HookedDisk disk_;
  const std::filesystem::path folder_ =
      std::filesystem::temp_directory_path() / fmt::format("holdfast-dropper-{}", getpid());
  RandomSource* random_source_ = nullptr;  // Without one, the store gets real random numbers.
  std::optional<DrivenStore> store_;
};

}  // namespace holdfast::engine_test
