#include "engine/execution/stages/cold_prefetcher.h"

#include <algorithm>
#include <memory>

#include "engine/core/core.h"
#include "holdfast/check.h"

namespace holdfast {
namespace {

// It gives up after so many windows in a row without a cold key.
constexpr int kMostHotWindows = 4;

}  // namespace

void ColdPrefetcher::BeginWindow(size_t commands) {
  HF_CHECK(window_.empty());
  next_commands_ = commands;
}

void ColdPrefetcher::Add(int64_t database, std::span<const std::string_view> args) {
  window_.push_back({.database = database, .args = args});
}

void ColdPrefetcher::AddFrom(const aof::LogBatch& batch, size_t first) {
  HF_CHECK(first <= batch.commands.size());
  for (size_t i = first; i < batch.commands.size() && WantsMore(); ++i)
    Add(batch.commands[i].database, batch.Args(batch.commands[i]));
}

void ColdPrefetcher::Read() {
  HF_CHECK(remainder_ < divisor_);
  KeyLoader& loader = thread_.loader;
  std::shared_ptr<keyspace::LoadSet> pins = loader.ReadAhead(window_.size(), [&](size_t i) {
    const auto [database, args] = window_[i];
    if (args.empty() || database < 0 || database >= thread_.keyspace.databases()) return;
    if (const commands::CommandEntry* entry = thread_.core.table().ResolveOriginal(args))
      loader.WantKeysAhead(static_cast<int>(database), *entry, args);
    for (KeyLoader::WantedKey& wanted : loader.wanted()) {
      if (wanted.key.shard->index % divisor_ != remainder_)
        wanted = {.key = wanted.key, .need = keyspace::Need::kNothing};
    }
  });
  loader.Release(pins);
  const bool has_read = loader.blocking_reads() != reads_seen_;
  reads_seen_ = loader.blocking_reads();
  windows_left_ = has_read ? kMostHotWindows : std::max(windows_left_ - 1, 0);
  covered_ = window_.size() - std::min(window_.size(), next_commands_);
  window_.clear();
}

}  // namespace holdfast
