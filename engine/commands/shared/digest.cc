#include "engine/commands/shared/digest.h"

#include <fmt/format.h>

#include <span>
#include <vector>

#include "engine/keyspace/names_walk.h"
#include "memtable/rdb/type_codec.h"
#include "memtable/stream/stream_items.h"
#include "memtable/tree/paged_string.h"
#include "memtable/tree/tree_residency.h"
#include "memtable/types/field_expiry.h"

namespace holdfast::commands {
namespace {

constexpr size_t kEntriesPerStep = 64;  // some 100 us under the lock
constexpr size_t kNamesPerStep = 256;   // of the tier
constexpr uint64_t kBytesPerStep = uint64_t{1} << 20;

void Xor(Digest& digest, const Digest& other) {
  for (size_t i = 0; i < digest.size(); ++i) digest[i] ^= other[i];
}

std::string_view View(const Digest& digest) {
  return {reinterpret_cast<const char*>(digest.data()), digest.size()};
}

// Adds something whose order does not matter.
void Combine(Host& host, Digest& digest, std::string_view bytes) { Xor(digest, host.Sha1(bytes)); }

// Adds something whose order does matter.
void Mix(Host& host, Digest& digest, std::string_view bytes) {
  Combine(host, digest, bytes);
  digest = host.Sha1(View(digest));
}

void MixNumber(Host& host, Digest& digest, uint32_t number) {
  const char bytes[] = {static_cast<char>(number >> 24), static_cast<char>(number >> 16),
                        static_cast<char>(number >> 8), static_cast<char>(number)};
  Mix(host, digest, {bytes, sizeof(bytes)});
}

// As Redis does it: the order counts for lists alone.
void MixItem(Host& host, Digest& digest, memtable::ValueType type, const char* item) {
  const memtable::ItemKind kind = memtable::KindOf(type);
  const char* name = memtable::NameOfItem(item, kind);
  const auto text = [](const char* code) {
    return std::string(memtable::ElementText(memtable::ReadElement(code)).view());
  };
  if (type == memtable::ValueType::kList) return Mix(host, digest, text(name));
  if (type == memtable::ValueType::kSet) return Combine(host, digest, text(name));
  Digest of_item{};
  Mix(host, of_item, text(name));
  Mix(host, of_item,
      kind.scored ? fmt::format("{:.17g}", memtable::ReadScore(item))
                  : text(name + memtable::ElementBytes(name)));
  if (kind.expires && memtable::ExpiryOfField(item) != memtable::kNoExpiry)
    Combine(host, of_item, "!!hexpire!!");
  Combine(host, digest, View(of_item));
}

// The entries alone.
void MixStream(Host& host, Digest& digest, const memtable::CollectionView& stream) {
  const auto mix = [&](const char* code) {
    Mix(host, digest, memtable::ElementText(memtable::ReadElement(code)).view());
  };
  memtable::EntryWalk entries(stream, {}, memtable::kLastStreamId);
  for (memtable::StreamEntry entry; entries.Next(entry);) {
    Mix(host, digest, fmt::format("{}.{}", entry.id.ms, entry.id.seq));
    memtable::ForEachField(entry, [&](const char* name, const char* value) {
      mix(name);
      mix(value);
    });
  }
}

void MixCollection(Host& host, Digest& digest, memtable::ValueType type,
                   const memtable::CollectionView& view, UnixMs due_ms) {
  if (type == memtable::ValueType::kStream) return MixStream(host, digest, view);
  const memtable::ItemKind kind = memtable::KindOf(type);
  view.ForEachRun([&](std::string_view run) {
    for (const char* item : memtable::ItemsIn(run, kind)) {
      if (!kind.expires || !memtable::IsDue(item, due_ms)) MixItem(host, digest, type, item);
    }
  });
}

Status MixModuleValue(Host& host, Digest& digest, const memtable::TypeCodec& codec,
                      const memtable::CollectionView& value) {
  return codec.digest(value, [&](std::string_view part) {
    Mix(host, digest, part);
    return Status();
  });
}

// Cold pages are read a few at a time. Returns false for a hash whose fields have all expired.
Result<bool> MixValue(Host& host, Digest& digest, const keyspace::ColdValue& value, bool expires,
                      UnixMs due_ms) {
  const memtable::ValueType type = value.facts.type;
  MixNumber(host, digest, RowOf(type).digest_code);
  bool exists = type != memtable::ValueType::kHash;
  const auto mix_run = [&](std::string_view run) {
    const memtable::CollectionView items(run);
    exists = exists || !memtable::AllAreDue(items, due_ms);
    MixCollection(host, digest, type, items, due_ms);
    return Status();
  };
  const std::string_view bytes = value.block ? value.block->view() : value.bytes;
  if (IsPlainBytes(type) && value.collection != nullptr) {
    Mix(host, digest, HF_TRY(memtable::ReadWholeString(value.collection->pages))->view());
  } else if (IsPlainBytes(type)) {
    Mix(host, digest, bytes);
  } else if (const memtable::TypeCodec* codec = memtable::CodecOf(type)) {
    HF_TRY_STATUS(MixModuleValue(host, digest, *codec, value.View()));
  } else {
    HF_TRY_STATUS(value.collection != nullptr
                      ? memtable::ForEachPage(value.collection->pages, mix_run)
                      : mix_run(bytes));
  }
  if (expires) Combine(host, digest, "!!expire!!");
  return exists;
}

void MixValue(Host& host, Digest& digest, const memtable::Entry& entry, UnixMs due_ms) {
  MixNumber(host, digest, RowOf(entry.type()).digest_code);
  if (IsPlainBytes(entry.type())) {
    memtable::Entry::Scratch scratch;
    Mix(host, digest, entry.StringBytes(scratch));
  } else if (const memtable::TypeCodec* codec = memtable::CodecOf(entry.type())) {
    // All pages are in memory, so nothing can fail.
    static_cast<void>(MixModuleValue(host, digest, *codec, memtable::CollectionView(&entry)));
  } else {
    MixCollection(host, digest, entry.type(), memtable::CollectionView(&entry), due_ms);
  }
  if (entry.Has(memtable::kHasExpiry)) Combine(host, digest, "!!expire!!");
}

// The sum over one database, as it grows.
class Sum {
 public:
  Sum(Host& host, keyspace::Keyspace& keyspace, keyspace::LockedShards& locks, int database,
      UnixMs due_ms)
      : host_(host), keyspace_(keyspace), locks_(locks), database_(database), due_ms_(due_ms) {}

  Status Add() {
    memtable::KeyOrder next = 0;
    keyspace::MemoryStretch stretch;
    std::vector<Partial> partial;
    while (next < memtable::kOrderEnd) {
      stretch.Take(keyspace_, locks_, database_, next, kEntriesPerStep,
                   [&](const memtable::Entry& entry) {
                     if (entry.IsPartial()) return partial.push_back(Partial::Of(entry));
                     if (memtable::AllFieldsDue(entry, due_ms_)) return;
                     Digest digest{};
                     Mix(host_, digest, entry.key());
                     MixValue(host_, digest, entry, due_ms_);
                     Count(digest);
                   });
      HF_TRY_STATUS(AddPartial(partial));
      if (stretch.cold()) HF_TRY_STATUS(AddCold(stretch, next));
      next = stretch.end();
    }
    return {};
  }
  const Digest& digest() const { return digest_; }
  uint64_t keys() const { return keys_; }

 private:
  struct ColdName {
    keyspace::SpaceId space;
    memtable::KeyOrder order;
    std::string name;
    uint64_t size;
  };

  // The key is in memory, but its value is a reference or has cold pages.
  struct Partial {
    std::string name;
    bool expires;
    keyspace::ColdValue value;

    static Partial Of(const memtable::Entry& entry) {
      Partial key{std::string(entry.key()), entry.Has(memtable::kHasExpiry), {}};
      key.value.facts.type = entry.type();
      if (const memtable::Collection* object = entry.object()) {
        key.value.collection = std::make_shared<memtable::Collection>(object->shape, object->pages);
      } else {
        key.value.reference = BlockRef::Share(entry.reference());
      }
      return key;
    }
  };

  Status AddPartial(std::vector<Partial>& keys) {
    for (Partial& key : keys) {
      keyspace::ColdValue value = std::move(key.value);
      if (value.reference)
        value = HF_TRY(keyspace_.cold_store()->ReadReferenced(*value.reference.get()));
      HF_TRY_STATUS(AddValue(key.name, value, key.expires));
    }
    keys.clear();
    return {};
  }

  Status AddValue(std::string_view name, const keyspace::ColdValue& value, bool expires) {
    Digest digest{};
    Mix(host_, digest, name);
    if (HF_TRY(MixValue(host_, digest, value, expires, due_ms_))) Count(digest);
    return {};
  }

  void Count(const Digest& of_key) {
    Combine(host_, digest_, View(of_key));
    ++keys_;
  }

  Status AddCold(const keyspace::MemoryStretch& stretch, memtable::KeyOrder from) {
    while (from < stretch.end()) {
      std::vector<ColdName> names;
      from = HF_TRY(keyspace_.cold_store()->List(
          stretch.space(), from, stretch.end(), kNamesPerStep,
          [&](const keyspace::ColdAddress& key, const keyspace::ColdFacts& facts) {
            if (stretch.Masks(key)) return;
            names.push_back({key.space, key.order, std::string(key.name), facts.size});
          }));
      HF_TRY_STATUS(AddValues(names));
    }
    return {};
  }

  // In pieces that memory can hold.
  Status AddValues(std::span<const ColdName> names) {
    for (size_t i = 0; i < names.size();) {
      std::vector<keyspace::ColdAddress> piece;
      for (uint64_t bytes = 0; i < names.size() && bytes < kBytesPerStep; ++i) {
        piece.push_back({names[i].space, names[i].order, names[i].name});
        bytes += names[i].size;
      }
      Status added;
      HF_TRY_STATUS(keyspace_.cold_store()->ReadEach(
          piece, [&](const keyspace::ColdAddress& key, const keyspace::ColdValue& value) {
            const bool expires = value.facts.expiry_ms != memtable::kNoExpiry;
            if (added) added = AddValue(key.name, value, expires);
          }));
      HF_TRY_STATUS(added);
    }
    return {};
  }

  Host& host_;
  keyspace::Keyspace& keyspace_;
  keyspace::LockedShards& locks_;
  const int database_;
  const UnixMs due_ms_;
  Digest digest_{};
  uint64_t keys_ = 0;
};

}  // namespace

Digest ValueDigest(Host& host, const memtable::Entry& entry, UnixMs due_ms) {
  Digest digest{};
  MixValue(host, digest, entry, due_ms);
  return digest;
}

Result<Digest> DatasetDigest(Host& host, keyspace::Keyspace& keyspace,
                             keyspace::LockedShards& locks, UnixMs due_ms) {
  Digest total{};
  for (int database = 0; database < keyspace.databases(); ++database) {
    Sum sum(host, keyspace, locks, database, due_ms);
    HF_TRY_STATUS(sum.Add());
    if (sum.keys() == 0) continue;
    MixNumber(host, total, static_cast<uint32_t>(database));
    Xor(total, sum.digest());
  }
  return total;
}

}  // namespace holdfast::commands
