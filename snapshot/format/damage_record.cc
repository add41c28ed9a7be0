#include "snapshot/format/damage_record.h"

#include <algorithm>

#include "holdfast/check.h"
#include "snapshot/format/byte_coding.h"
#include "snapshot/format/key_filter.h"

namespace holdfast::snapshot {
namespace {

// A filter passes one in 2,000 of the keys that it does not have. Once it has been asked about more
// keys than this, such a key may have been taken for a lost one.
constexpr size_t kMostRejectedPlaces = 20;

void AppendSized(std::string& out, std::string_view bytes) {
  AppendVarint(out, bytes.size());
  out += bytes;
}

void AppendPlaces(std::string& out, const Places& places) {
  AppendVarint(out, places.size());
  for (const std::string& place : places) AppendSized(out, place);
}

bool TakeSized(ByteParser& parser, std::string& out) {
  uint64_t size = 0;
  std::string_view bytes;
  if (!parser.Varint(size) || !parser.Bytes(bytes, size)) return false;
  out = bytes;
  return true;
}

bool TakePlaces(ByteParser& parser, Places& places) {
  uint64_t left = 0;
  if (!parser.Varint(left)) return false;
  for (std::string place; left > 0; --left) {
    if (!TakeSized(parser, place) || !DecodeColdKey(place) || !places.insert(place).second)
      return false;
  }
  return true;
}

bool TakeLoss(ByteParser& parser, RowLoss& loss) {
  uint64_t left = 0;
  if (!parser.Varint(left)) return false;
  for (; left > 0; --left) {
    PlaceRange& range = loss.ranges.emplace_back();
    if (!TakeSized(parser, range.first) || !TakeSized(parser, range.last) ||
        range.last < range.first)
      return false;
  }
  uint64_t entries = 0;
  if (!TakeSized(parser, loss.filter) || !parser.Varint(entries)) return false;
  if (entries != 0) loss.entries = entries;
  return TakePlaces(parser, loss.settled) && TakePlaces(parser, loss.rejected);
}

// Returns the order of a bound that lies in the space. A bound need not be a whole key.
memtable::KeyOrder OrderOfBound(std::string_view bound) {
  std::string padded(bound.substr(0, kColdKeyNameOffset));
  padded.resize(kColdKeyNameOffset);
  const std::optional<ColdKey> key = DecodeColdKey(padded);
  return key ? key->order : memtable::kOrderEnd - 1;
}

}  // namespace

// No place has a name with so many bytes of the highest value.
PlaceRange PlaceRange::OfOrders(const OrderRange& range) {
  HF_CHECK(range.from < range.end);
  return {.first = ColdKeyBound(range.space, range.from),
          .last = ColdKeyBound(range.space, range.end - 1) + std::string(kMostNameBytes, '\xff')};
}

std::optional<OrderRange> PlaceRange::In(SpaceId space) const {
  const std::string begin = ColdKeyBound(space, 0);
  const std::string end = ColdKeyBound(space, memtable::kOrderEnd);
  if (last < begin || first >= end) return std::nullopt;
  return OrderRange{.space = space,
                    .from = first <= begin ? 0 : OrderOfBound(first),
                    .end = last >= end ? memtable::kOrderEnd : OrderOfBound(last) + 1};
}

bool RowLoss::InRanges(std::string_view place) const {
  return std::ranges::any_of(ranges, [place](const PlaceRange& range) { return range.Has(place); });
}

bool RowLoss::MayHaveLost(std::string_view place) const {
  return InRanges(place) && !settled.contains(place) && FilterMayHave(filter, place);
}

void RowLoss::Settle(std::string_view place) {
  if (!InRanges(place)) return;
  if (FilterMayHave(filter, place)) {
    settled.emplace(place);
  } else if (entries && rejected.emplace(place).second && rejected.size() > kMostRejectedPlaces) {
    entries.reset();
    rejected.clear();
  }
}

void DamageRecord::KeepSpaces(const std::set<SpaceId>& spaces) {
  std::erase_if(keys, [&spaces](const std::string& place) {
    const std::optional<ColdKey> key = DecodeColdKey(place);
    return !key || !spaces.contains(key->space);
  });
  std::erase_if(losses, [&spaces](const RowLoss& loss) {
    return std::ranges::none_of(loss.ranges, [&spaces](const PlaceRange& range) {
      return std::ranges::any_of(spaces,
                                 [&](SpaceId space) { return range.In(space).has_value(); });
    });
  });
}

std::vector<PlaceRange> DamageRecord::Ranges() const {
  std::vector<PlaceRange> all;
  for (const RowLoss& loss : losses) all.insert(all.end(), loss.ranges.begin(), loss.ranges.end());
  for (const std::string& place : keys) all.push_back({.first = place, .last = place});
  return all;
}

std::string EncodeDamage(const DamageRecord& record) {
  std::string out;
  AppendPlaces(out, record.keys);
  AppendVarint(out, record.losses.size());
  for (const RowLoss& loss : record.losses) {
    AppendVarint(out, loss.ranges.size());
    for (const PlaceRange& range : loss.ranges) {
      AppendSized(out, range.first);
      AppendSized(out, range.last);
    }
    AppendSized(out, loss.filter);
    HF_CHECK(loss.entries != 0U);
    AppendVarint(out, loss.entries.value_or(0));
    AppendPlaces(out, loss.settled);
    AppendPlaces(out, loss.rejected);
  }
  return out;
}

Result<DamageRecord> DecodeDamage(std::string_view bytes) {
  ByteParser parser(bytes);
  DamageRecord record;
  uint64_t left = 0;
  bool valid = TakePlaces(parser, record.keys) && parser.Varint(left);
  for (; valid && left > 0; --left) valid = TakeLoss(parser, record.losses.emplace_back());
  if (valid && parser.rest().empty()) return record;
  return MakeError(ErrorCode::kCorruption, "the list of damaged keys is malformed");
}

}  // namespace holdfast::snapshot
