#include "engine/commands/spec/name_index.h"

#include "engine/commands/spec/command_table.h"
#include "holdfast/check.h"

namespace holdfast::commands {
namespace {

constexpr size_t kFirstCells = 1024;

// FNV-1a over the lower-cased bytes: names are short and known, so its quality does not matter.
uint64_t NameHash(std::string_view name) {
  uint64_t hash = 0xcbf29ce484222325ULL;
  for (const char c : name) hash = (hash ^ static_cast<uint8_t>(c | 0x20)) * 0x100000001b3ULL;
  return hash ^ (hash >> 29);
}

constexpr char kLongName[NameIndex::kMaxNameLength + 1] = {};
constexpr CommandSpec kGoneSpec{.name = {kLongName, NameIndex::kMaxNameLength}};

// EqualIgnoringCase for a command's own name, which has no capitals: each command pays for this.
inline bool Spells(std::string_view name, std::string_view own) {
  if (name.size() != own.size()) return false;
  for (size_t i = 0; i < own.size(); ++i) {
    const int differs = name[i] ^ own[i];
    const bool is_capital = differs == ('a' ^ 'A') && own[i] >= 'a' && own[i] <= 'z';
    if (differs != 0 && !is_capital) return false;
  }
  return true;
}

std::unique_ptr<const CommandEntry> MakeGone() {
  auto gone = std::make_unique<CommandEntry>();
  gone->spec = &kGoneSpec;
  gone->name = kGoneSpec.name;
  return gone;
}

}  // namespace

NameIndex::NameIndex(By by)
    : by_(by),
      gone_(MakeGone()),
      cells_(all_.emplace_back(std::make_unique<Cells>(kFirstCells)).get()) {}

NameIndex::~NameIndex() = default;

inline std::string_view NameIndex::NameOf(const CommandEntry& entry) const {
  return by_ == By::kCalled ? entry.name : entry.spec->name;
}

const CommandEntry* NameIndex::Find(std::string_view name) const {
  if (name.size() >= kMaxNameLength) return nullptr;
  const uint64_t hash = NameHash(name);
  const Cells& cells = *cells_.load(std::memory_order_acquire);
  for (size_t i = hash & cells.mask;; i = (i + 1) & cells.mask) {
    const Cell& cell = cells.at[i];
    const CommandEntry* entry = cell.entry.load(std::memory_order_acquire);
    if (entry == nullptr) return nullptr;
    if (cell.hash.load(std::memory_order_relaxed) == hash && Spells(name, NameOf(*entry)))
      return entry;
  }
}

NameIndex::Cell* NameIndex::CellOf(std::string_view name) const {
  Cells& cells = *all_.back();
  for (size_t i = NameHash(name) & cells.mask;; i = (i + 1) & cells.mask) {
    const CommandEntry* entry = cells.at[i].entry.load(std::memory_order_relaxed);
    if (entry == nullptr) return nullptr;
    if (Spells(name, NameOf(*entry))) return &cells.at[i];
  }
}

// The first cell that is free, or whose command is gone. Who reads the old hash with the new entry,
// or the other way round, finds another name there and goes on.
void NameIndex::Take(Cells& cells, uint64_t hash, const CommandEntry& entry) const {
  size_t i = hash & cells.mask;
  for (const CommandEntry* there = nullptr;; i = (i + 1) & cells.mask) {
    there = cells.at[i].entry.load(std::memory_order_relaxed);
    if (there == nullptr) ++cells.taken;
    if (there == nullptr || there == gone_.get()) break;
  }
  cells.at[i].hash.store(hash, std::memory_order_relaxed);
  cells.at[i].entry.store(&entry, std::memory_order_release);
}

void NameIndex::Grow() {
  const Cells& full = *all_.back();
  auto larger = std::make_unique<Cells>((full.mask + 1) * 2);
  for (size_t i = 0; i <= full.mask; ++i) {
    const CommandEntry* entry = full.at[i].entry.load(std::memory_order_relaxed);
    if (entry != nullptr && entry != gone_.get())
      Take(*larger, full.at[i].hash.load(std::memory_order_relaxed), *entry);
  }
  cells_.store(all_.emplace_back(std::move(larger)).get(), std::memory_order_release);
}

void NameIndex::Put(const CommandEntry& entry) {
  const std::string_view name = NameOf(entry);
  HF_CHECK(name.size() < kMaxNameLength);
  const uint64_t hash = NameHash(name);
  if (Cell* known = CellOf(name)) return known->entry.store(&entry, std::memory_order_release);
  if (all_.back()->taken > all_.back()->mask / 2) Grow();
  Take(*all_.back(), hash, entry);
}

void NameIndex::Remove(std::string_view name) {
  if (Cell* known = CellOf(name)) known->entry.store(gone_.get(), std::memory_order_release);
}

}  // namespace holdfast::commands
