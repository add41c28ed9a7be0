#include "engine/commands/sort/named_values.h"

#include "engine/commands/shared/tier_error.h"
#include "engine/keyspace/load.h"
#include "memtable/tree/paged_string.h"
#include "memtable/tree/tree_residency.h"
#include "memtable/types/field_expiry.h"
#include "memtable/types/field_plans.h"
#include "memtable/types/hashed_items.h"

namespace holdfast::commands {

using keyspace::KeyHandle;
using memtable::Element;
using memtable::ElementText;
using memtable::Entry;
using memtable::ValueType;

std::vector<NamedValues::Value> NamedValues::Read(const KeyPattern& pattern,
                                                  std::span<const Element* const> elements) {
  std::vector<Value> values(elements.size());
  if (!pattern.NamesKeys()) return values;
  keyspace::Keyspace& keyspace = ctx_.access.keyspace();
  ColdKeys cold;
  std::string name;
  for (size_t i = 0; i < elements.size(); ++i) {
    pattern.PutName(ElementText(*elements[i]).view(), name);
    const KeyHandle key = keyspace.Handle(ctx_.session.database, name);
    const auto standing = keyspace::LoadSet::StandingOf(keyspace, key);
    const bool there = standing.there || HasPagesOfHash(key, pattern);
    if (there) [[likely]]
      values[i] = ValueIn(ctx_.access.Read(key), pattern);
    if (reads_in_place_) {
      if (!there) cold[name].places.push_back(i);
    } else if (standing.loaded || !standing.there) {
      held_.push_back(name);
      missing_ = missing_ || !there;
    }
  }
  if (cold.empty()) return values;
  for (auto& [cold_name, key] : cold) key.key = keyspace.Handle(ctx_.session.database, cold_name);
  if (const Status read = ReadInPlace(pattern, cold, values); !read && !failed_) {
    failed_ = true;
    ReplyTierError(ctx_, read.error());
  }
  return values;
}

bool NamedValues::Complete() {
  if (missing_) {
    for (std::string& name : held_) {
      ctx_.unknown_keys.push_back({.database = ctx_.session.database,
                                   .name = std::move(name),
                                   .need = keyspace::Need::kValue});
    }
  }
  return !missing_ && !failed_;
}

// PlanSort asks for the same pages. Any access to a hash checks whether all fields have expired.
bool NamedValues::HasPagesOfHash(const KeyHandle& key, const KeyPattern& pattern) const {
  const memtable::Table* table = key.shard->table(key.database);
  const Entry* found = table != nullptr ? table->Find(key.ref) : nullptr;
  if (found == nullptr || found->type() != ValueType::kHash || found->object() == nullptr)
    return false;
  keyspace::Keyspace& keyspace = ctx_.access.keyspace();
  return keyspace::LoadSet::HasPages(
      keyspace, key, [&](memtable::PageWants& wants, const Entry& hash) {
        memtable::WantDueCount(wants, memtable::CollectionView(&hash), ctx_.access.due_ms());
        if (pattern.field()) memtable::WantNames(wants, keyspace.seed(), {&*pattern.field(), 1});
      });
}

NamedValues::Value NamedValues::FieldIn(const memtable::CollectionView& hash,
                                        std::string_view field) const {
  return memtable::ValueOfField(hash, ctx_.access.keyspace().seed(), field, ctx_.access.due_ms());
}

NamedValues::Value NamedValues::ValueIn(const Entry* entry, const KeyPattern& pattern) {
  const ValueType wanted = pattern.field() ? ValueType::kHash : ValueType::kString;
  if (entry == nullptr || entry->type() != wanted) return std::nullopt;
  if (pattern.field()) {
    return FieldIn(memtable::CollectionView(entry), *pattern.field());
  }
  if (const auto integer = entry->Integer()) return Element{{}, *integer, true};
  if (entry->object() != nullptr) {
    Entry::Scratch& scratch = joined_[entry];
    return Element{.bytes = scratch.joined ? scratch.joined->view() : entry->StringBytes(scratch)};
  }
  Entry::Scratch unused;
  return Element{.bytes = entry->StringBytes(unused)};
}

// The bytes are gone soon.
Result<NamedValues::Value> NamedValues::ValueIn(const keyspace::ColdValue& value,
                                                const KeyPattern& pattern) {
  const ValueType wanted = pattern.field() ? ValueType::kHash : ValueType::kString;
  if (value.facts.type != wanted) return std::nullopt;
  BlockRef block = value.block;
  std::optional<memtable::Collection> hash;
  if (value.collection != nullptr && wanted == ValueType::kString) {
    block = HF_TRY(memtable::ReadWholeString(value.collection->pages));
  } else if (value.collection != nullptr) {
    const uint64_t key =
        memtable::ElementCode(*pattern.field()).Hash(ctx_.access.keyspace().seed());
    HF_TRY_STATUS(memtable::TreeResidency(hash.emplace(*value.collection).pages).ReadKey(key));
  }
  Value found = Element{.bytes = block ? block->view() : value.bytes};
  if (pattern.field())
    found = FieldIn(hash ? memtable::CollectionView(*hash) : value.View(), *pattern.field());
  if (found && !found->is_integer) found->bytes = kept_.emplace_back(found->bytes);
  return found;
}

// Under the gate: see ColdStore.
Status NamedValues::ReadInPlace(const KeyPattern& pattern, const ColdKeys& cold,
                                std::vector<Value>& values) {
  keyspace::Keyspace& keyspace = ctx_.access.keyspace();
  const auto take = [&](const Cold& key, const Value& value) {
    for (const size_t place : key.places) values[place] = value;
  };
  std::vector<keyspace::ColdAddress> addresses;
  for (const auto& [name, key] : cold) {
    const memtable::Table* table = key.key.shard->table(key.key.database);
    const Entry* entry = table != nullptr ? table->Find(key.key.ref) : nullptr;
    if (entry == nullptr) {
      addresses.push_back({keyspace.space(key.key.database), key.key.ref.order(), name});
    } else if (const Entry* live = ctx_.access.Read(key.key)) {
      HF_CHECK(live->IsPartial());
      keyspace::ColdValue value{.facts = {.type = live->type()}};
      if (live->object() != nullptr) {
        value.collection = std::make_shared<memtable::Collection>(*live->object());
      } else {
        value = HF_TRY(keyspace.cold_store()->ReadReferenced(*live->reference()));
      }
      take(key, HF_TRY(ValueIn(value, pattern)));
    }
  }
  Status taken;
  HF_TRY_STATUS(keyspace.cold_store()->ReadEach(
      addresses, [&](const keyspace::ColdAddress& key, const keyspace::ColdValue& value) {
        const UnixMs expiry_ms = value.facts.expiry_ms;
        const bool expired = expiry_ms != memtable::kNoExpiry && expiry_ms <= ctx_.now_ms;
        if (expired && !ctx_.access.replaying()) return;
        const Result<Value> found = ValueIn(value, pattern);
        if (found) return take(cold.at(std::string(key.name)), *found);
        taken = std::unexpected(found.error());
      }));
  return taken;
}

}  // namespace holdfast::commands
