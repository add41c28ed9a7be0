// Measures GET and SET in an embedded Holdfast beside RocksDB, LMDB, SQLite and a locked hash map.
// bench/compare_embedded.py runs this program and makes a table of its output.
//
//   compare_embedded_bench [Google Benchmark's options] EMPTY_DIRECTORY KEYS...
//
// For each number of keys it loads every store once, measures all GETs, and then measures all SETs.
// Each of these phases prints one JSON document. A case is named COMMAND/KEYS/BATCH/CLIENT.
#include <benchmark/benchmark.h>
#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "bench/stores/compared_store.h"
#include "bench/stores/hash_map_store.h"
#include "bench/stores/holdfast_store.h"
#include "bench/stores/lmdb_store.h"
#include "bench/stores/rocksdb_store.h"
#include "bench/stores/sqlite_store.h"
#include "holdfast/check.h"
#include "holdfast/random.h"

namespace holdfast::bench {
namespace {

constexpr int kMaxThreads = 2;
// Reading every 16th key touches every page and block of the stores that keep their keys sorted.
constexpr uint64_t kWarmUpStride = 16;

// One row of the results: a store, and a client of it for each thread.
struct Contestant {
  std::string name;
  std::shared_ptr<ComparedStore> store;
  std::array<std::unique_ptr<StoreClient>, kMaxThreads> clients = {};
};

struct Workload {
  bool writes;
  uint64_t keys;
  size_t batch_size;
};

void GetAndVerify(StoreClient& client, std::span<const Record> records,
                  std::span<std::string> values) {
  client.Get(records, values);
  for (size_t i = 0; i < records.size(); ++i) HF_CHECK(records[i].Matches(values[i]));
}

// An iteration is one key, also in a batch.
void Measure(benchmark::State& state, const Contestant& contestant, Workload workload) {
  // A repetition with the same keys would find them in the processor's caches.
  static std::atomic<uint64_t> next_seed{0};
  SeededRandom random(next_seed.fetch_add(1));
  StoreClient& client = *contestant.clients[static_cast<size_t>(state.thread_index())];
  std::vector<Record> records(workload.batch_size);
  std::vector<std::string> values(workload.batch_size);
  while (state.KeepRunningBatch(static_cast<benchmark::IterationCount>(workload.batch_size))) {
    for (Record& record : records) {
      const uint64_t number = random.Below(workload.keys);
      record = Record(number, random.Next());
    }
    if (workload.writes) {
      client.Set(records);
    } else {
      GetAndVerify(client, records, values);
    }
  }
  if (state.thread_index() != 0) return;
  contestant.store->Settle();
  state.SetLabel(std::string(contestant.store->durability()));
}

class Case final : public benchmark::Fixture {
 public:
  Case(const Contestant& contestant, Workload workload)
      : contestant_(contestant), workload_(workload) {
    const std::string name = (workload.writes ? "SET/" : "GET/") + std::to_string(workload.keys) +
                             "/" + std::to_string(workload.batch_size) + "/" + contestant.name;
    SetName(name.c_str());
    DenseThreadRange(1, kMaxThreads)->MeasureProcessCPUTime()->UseRealTime();
  }

 private:
  void BenchmarkCase(benchmark::State& state) override { Measure(state, contestant_, workload_); }

  const Contestant& contestant_;
  const Workload workload_;
};

void RunPhase(const std::vector<Contestant>& contestants, bool writes, uint64_t keys) {
  // NOLINTBEGIN(clang-analyzer-cplusplus.NewDeleteLeaks): the library owns what it registers
  for (const size_t batch_size : {size_t{1}, kBatchSize}) {
    const Workload workload{.writes = writes, .keys = keys, .batch_size = batch_size};
    for (const Contestant& contestant : contestants)
      benchmark::internal::RegisterBenchmarkInternal(new Case(contestant, workload));
  }
  // NOLINTEND(clang-analyzer-cplusplus.NewDeleteLeaks)
  benchmark::JSONReporter reporter;
  benchmark::RunSpecifiedBenchmarks(&reporter);
  benchmark::ClearRegisteredBenchmarks();
}

std::vector<Contestant> LoadStores(const std::filesystem::path& directory, uint64_t keys) {
  const auto folder = [&](const char* name) {
    std::filesystem::create_directories(directory / name);
    return (directory / name).string();
  };
  const auto ours = std::make_shared<HoldfastStore>(folder("holdfast"), keys);
  std::vector<Contestant> contestants;
  contestants.push_back({"Holdfast", ours});
  contestants.push_back({"RocksDB", std::make_shared<RocksDbStore>(folder("rocksdb"), keys)});
  contestants.push_back({"LMDB", std::make_shared<LmdbStore>(folder("lmdb"), keys)});
  contestants.push_back({"SQLite", std::make_shared<SqliteStore>(folder("sqlite"), keys)});
  contestants.push_back({"Hash map", std::make_shared<HashMapStore>(keys)});
  for (Contestant& contestant : contestants) {
    for (auto& client : contestant.clients) client = contestant.store->NewClient();
  }
  contestants.push_back({"Holdfast, typed", ours});
  for (auto& client : contestants.back().clients) client = ours->NewTypedClient();
  return contestants;
}

void WarmUp(StoreClient& client, uint64_t keys) {
  std::string value;
  for (uint64_t i = 0; i < keys; i += kWarmUpStride) {
    const Record record(i);
    GetAndVerify(client, {&record, 1}, {&value, 1});
  }
}

// Otherwise the kernel would write the loaded data to disk during the measurements.
void SyncFileSystem(const std::filesystem::path& directory) {
  const int descriptor = ::open(directory.c_str(), O_RDONLY | O_DIRECTORY);
  HF_CHECK(descriptor >= 0 && ::syncfs(descriptor) == 0);
  ::close(descriptor);
}

void Compare(const std::filesystem::path& directory, uint64_t keys) {
  const auto started = std::chrono::steady_clock::now();
  const auto report = [&](const char* progress) {
    const std::chrono::duration<double> spent = std::chrono::steady_clock::now() - started;
    std::fprintf(stderr, "%s keys: %s after %.0f s\n", std::to_string(keys).c_str(), progress,
                 spent.count());
  };
  HF_CHECK(std::filesystem::create_directory(directory));
  std::vector<Contestant> contestants = LoadStores(directory, keys);
  for (const Contestant& contestant : contestants) {
    for (const auto& client : contestant.clients) WarmUp(*client, keys);
  }
  SyncFileSystem(directory);
  report("loaded");
  // Reads come first, because RocksDB and SQLite read fastest before they have been written to.
  RunPhase(contestants, /*writes=*/false, keys);
  report("GET is measured");
  RunPhase(contestants, /*writes=*/true, keys);
  report("SET is measured");
  contestants.clear();
  std::filesystem::remove_all(directory);
  report("closed");
}

}  // namespace
}  // namespace holdfast::bench

int main(int argc, char** argv) {
  benchmark::Initialize(&argc, argv);
  std::vector<uint64_t> sizes;
  for (int i = 2; i < argc; ++i) sizes.push_back(std::strtoull(argv[i], nullptr, 10));
  if (sizes.empty() || std::ranges::min(sizes) == 0 || std::ranges::max(sizes) > UINT32_MAX) {
    std::fputs("usage: compare_embedded_bench [--benchmark_...] EMPTY_DIRECTORY KEYS...\n", stderr);
    return 2;
  }
  holdfast::bench::SqliteStore::ConfigureLibrary();
  for (const uint64_t keys : sizes)
    holdfast::bench::Compare(std::filesystem::path(argv[1]) / std::to_string(keys), keys);
  benchmark::Shutdown();
  return 0;
}
