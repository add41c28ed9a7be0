#include "engine/commands/shared/sources.h"

#include <algorithm>
#include <numeric>

#include "engine/commands/shared/collections.h"
#include "engine/commands/shared/windows.h"
#include "engine/keyspace/collection_change.h"
#include "engine/keyspace/shard_residency.h"
#include "holdfast/check.h"

namespace holdfast::commands {

using memtable::CollectionView;
using memtable::Entry;
using memtable::ValueType;

Sources::~Sources() {
  shares_.windows.clear();
  for (const auto& items : shares_.items) {
    if (auto object = items->TakeObject()) ctx_.access.keyspace().LetGo(std::move(object));
  }
}

void Sources::Add(const Entry* entry) {
  HF_CHECK(entries_.size() < keys_.size());
  entries_.push_back(entry);
  types_.push_back(entry != nullptr ? entry->type() : ValueType::kSet);
  views_.emplace_back(entry);
}

uint64_t Sources::AllItems() const {
  return std::accumulate(
      views_.begin(), views_.end(), uint64_t{0},
      [](uint64_t sum, const CollectionView& view) { return sum + view.size(); });
}

uint64_t Sources::LookupsOfSmallest() const {
  if (views_.empty()) return 0;
  return std::ranges::min(views_, {}, &CollectionView::size).size() * views_.size();
}

Sources::Shares Sources::Share() const {
  Shares shares;
  for (size_t i = 0; i < entries_.size(); ++i) {
    shares.items.push_back(std::make_unique<SharedItems>(entries_[i], OrderIn(ctx_, types_[i]),
                                                         SharedItems::Parts::kAll));
    shares.views.push_back(shares.items.back()->view());
  }
  return shares;
}

// What was found was not looked at: the command runs again.
void Sources::Uncount() const {
  for (size_t i = 0; i < entries_.size(); ++i)
    keyspace::KeyAccess::Uncount(keys_[i], entries_[i] != nullptr);
}

bool Sources::ReadyToAnswer(uint64_t items) {
  if (items <= kManyItems || ctx_.in_transaction || ctx_.access.replaying()) return true;
  if (!ShareAndUnlock()) return false;
  ctx_.reply.LetOthersGoFirst();
  return true;
}

// The plan has measured a dense sample, but neither a sparse one nor repetitions.
bool Sources::ReadyToDraw(uint64_t items, uint64_t others_looked_at) {
  const CollectionView& source = view();
  if (source.size() != 0 && items > 1) {
    const uint64_t bytes = source.object() != nullptr ? source.object()->pages.allocated_bytes()
                                                      : source.pack().size();
    if (!ReserveResult(ctx_, items * (bytes / source.size()), items)) return false;
  }
  return ReadyToAnswer(items + others_looked_at);
}

// Returns false if another thread is going to run the command.
bool Sources::ShareAndUnlock() {
  if (ctx_.LeaveToOthers()) {
    Uncount();
    return false;
  }
  shares_ = Share();
  views_ = shares_.views;
  ctx_.ReleaseLocks();
  return true;
}

bool Sources::HasColdParts() const {
  return std::ranges::any_of(views_, &CollectionView::HasColdParts);
}

// Returns false after replying with the error. The windows stay open for what they have kept.
bool Sources::ReadInWindows(Shares& shares, const std::function<void()>& read) {
  constexpr uint64_t kLeastBytes = uint64_t{32} << 10;
  const uint64_t bytes =
      std::max<uint64_t>(memtable::TreeWindow::kUsualBytes / shares.items.size(), kLeastBytes);
  const auto kept = std::make_shared<memtable::RangeSize>();
  const auto reserve = [&ctx = ctx_, kept](uint64_t new_bytes, uint64_t new_items) -> Status {
    kept->bytes += new_bytes;
    kept->items += new_items;
    if (TryReserveResult(ctx, kept->bytes, kept->items)) return {};
    return MakeError(ErrorCode::kDenied,
                     OverBudgetText(ctx.session, ctx.access.keyspace().requests()));
  };
  for (const auto& items : shares.items) {
    if (!items->view().HasColdParts()) continue;
    shares.windows.push_back(std::make_unique<memtable::TreeWindow>(
        *items->object(), memtable::TreeWindow::Options{.read_bytes = bytes, .on_kept = reserve}));
  }
  const Status done = memtable::RunInWindows(read);
  if (!done) FailInWindow(ctx_, done.error());
  return done.has_value();
}

bool Sources::SearchInWindows(const std::function<void()>& find) {
  return ShareAndUnlock() && ReadInWindows(shares_, find);
}

bool Sources::AreUnchangedSince(const Shares& shares) const {
  return std::ranges::equal(shares.items, entries_, [](const auto& share, const Entry* entry) {
    return share->StandsFor(entry);
  });
}

std::shared_ptr<PreparedWork> Sources::BeginPreparing() const {
  auto prepared = std::make_shared<PreparedValue>();
  prepared->shares = Share();
  Uncount();
  return prepared;
}

// A replay has to read the same pages, so they count towards its duration.
std::shared_ptr<void> Sources::TakeOutcome(const PreparedValue& prepared) const {
  if (ctx_.entry.spec->log_rule == LogRule::kVerbatim && ctx_.entry.Has(kWrite)) {
    for (const auto& window : prepared.shares.windows)
      keys_.front().shard->residency->NoteNeededBytes(window->all_read_bytes());
  }
  return prepared.outcome;
}

std::shared_ptr<void> Sources::PrepareInWindows(const MakeOfViews& make) {
  const auto prepare = [&](PreparedValue& prepared) {
    return ReadInWindows(prepared.shares, [&] { prepared.outcome = make(prepared.shares.views); });
  };
  const auto stands = [this](const PreparedWork& work) {
    const auto& prepared = static_cast<const PreparedValue&>(work);
    return prepared.outcome != nullptr && (RunsAsStep(ctx_) || AreUnchangedSince(prepared.shares));
  };
  const WorkStep step = NextStepInWindow(ctx_, stands, [this] { return BeginPreparing(); });
  if (step == WorkStep::kReturns) Uncount();
  if (step == WorkStep::kAside) prepare(static_cast<PreparedValue&>(**ctx_.prepared));
  if (step == WorkStep::kAside || step == WorkStep::kReturns) return nullptr;
  if (step == WorkStep::kDone) return TakeOutcome(static_cast<PreparedValue&>(**ctx_.prepared));
  PreparedValue prepared;
  prepared.shares = Share();
  return prepare(prepared) ? TakeOutcome(prepared) : nullptr;
}

WorkStep Sources::StepOf(uint64_t items) {
  if (items <= kManyItems) return WorkStep::kHere;
  const auto stands = [this](const PreparedWork& work) {
    const auto& prepared = static_cast<const PreparedValue&>(work);
    return prepared.outcome == nullptr && AreUnchangedSince(prepared.shares);
  };
  const WorkStep step = NextStep(ctx_, stands, [this] { return BeginPreparing(); });
  if (step == WorkStep::kReturns) Uncount();
  return step;
}

std::optional<Sources> ReadSource(CommandContext& ctx, ValueType type) {
  const Entry* entry = ctx.access.Read(ctx.keys[0]);
  if (!IsTypeOrAbsent(ctx, entry, type)) return std::nullopt;
  Sources source(ctx, ctx.keys.first(1));
  source.Add(entry);
  return source;
}

void EndExpired(CommandContext& ctx) {
  for (const keyspace::KeyHandle& key : ctx.keys) ctx.access.ForWrite(key);
}

void StoreValue(CommandContext& ctx, const keyspace::KeyHandle& key, ValueType type, NewValue made,
                std::string_view event) {
  Entry* existing = ctx.access.ForWrite(key);
  ctx.reply.Integer(static_cast<int64_t>(made.items));
  if (made.items != 0) {
    keyspace::CollectionChange::Replace(ctx.access, key, existing, type, std::move(made.value),
                                        memtable::kNoExpiry);
    ctx.Notify(type == ValueType::kSet ? EventClass::kSet : EventClass::kSortedSet, event, key);
  } else if (existing != nullptr) {
    ctx.access.Erase(key, existing);
    ctx.Notify(EventClass::kGeneric, "del", key);
  }
}

}  // namespace holdfast::commands
