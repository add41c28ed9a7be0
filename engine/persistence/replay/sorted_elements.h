// Collects changes to the elements of one hash, set or sorted set, and returns them in the order of
// the names' hashes, which is the order of the collection's pages. Several changes of one element
// are combined into one.
//
// One thread uses it. Errors are those of ExternalSort.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "engine/persistence/replay/external_sort.h"
#include "holdfast/clock.h"
#include "holdfast/result.h"
#include "memtable/entry.h"
#include "memtable/key.h"
#include "memtable/value_type.h"

namespace holdfast {

class SortedElements {
 public:
  struct Element {
    std::string_view name;
    // It is a field's value, the code of a member's score, or empty in a set. If it is missing,
    // only the expiry of an existing field changes.
    std::optional<std::string_view> value = std::string_view();
    UnixMs expiry_ms = memtable::kNoExpiry;
  };
  using TakeElement = std::function<Status(const Element&)>;

  // Returns the type that the command fills, judging by its name alone.
  static std::optional<memtable::ValueType> TypeFilledBy(std::string_view command);

  SortedElements(memtable::ValueType type, const memtable::HashSeed& seed, ExternalSort sort)
      : type_(type), seed_(seed), sort_(std::move(sort)) {}

  // Returns false if the command has options or arguments that only its handler knows. Then, and
  // after an error, some of its elements may have been added. Running it later repeats them
  // harmlessly.
  Result<bool> AddCommand(std::span<const std::string_view> args);
  // Adds the items of a page of the collection's first tree.
  Status AddPage(std::string_view run);
  // It may be called again.
  Status ForEach(const TakeElement& take);

 private:
  Status Add(const Element& element);
  Result<bool> AddFields(std::span<const std::string_view> args, UnixMs expiry_ms);
  Result<bool> AddScores(std::span<const std::string_view> args);
  Result<bool> AddExpiries(std::span<const std::string_view> args);

  const memtable::ValueType type_;
  const memtable::HashSeed seed_;
  ExternalSort sort_;
  std::string rest_;
};

}  // namespace holdfast
