// GEOSEARCH, GEORADIUS and their like: what lies within a shape is answered, or stored as
// a sorted set. The log gets the stored set itself: what the search finds hangs on the last bits of
// sines, which are not the same on every machine.
#include <algorithm>

#include "engine/commands/geo/handlers.h"
#include "engine/commands/geo/place_arguments.h"
#include "engine/commands/geo/search.h"
#include "engine/commands/shared/collections.h"
#include "engine/commands/sorted_set/members.h"
#include "holdfast/check.h"

namespace holdfast::commands {

using geo::FoundMember;
using geo::SearchForm;
using geo::SearchRequest;
using keyspace::KeyHandle;
using memtable::CollectionView;
using memtable::Entry;
using memtable::ScoredName;
using memtable::ValueType;

namespace {

void Answer(CommandContext& ctx, const SearchRequest& request,
            const std::vector<FoundMember>& found) {
  const size_t more = (request.with_distance ? 1 : 0) + (request.with_score ? 1 : 0) +
                      (request.with_position ? 1 : 0);
  ctx.reply.Array(found.size());
  for (const FoundMember& each : found) {
    if (more != 0) ctx.reply.Array(1 + more);
    ReplyElement(ctx, each.member.member());
    if (request.with_distance) ctx.reply.BulkString(geo::DistanceText(each.distance));
    if (request.with_score) ctx.reply.Integer(static_cast<int64_t>(each.member.score));
    if (request.with_position) geo::ReplyPosition(ctx, each.position);
  }
}

NewValue SetOfFound(const CommandContext& ctx, const std::vector<FoundMember>& found,
                    bool distances) {
  std::vector<ScoredName> members;
  members.reserve(found.size());
  for (const FoundMember& each : found)
    members.push_back({distances ? each.distance : each.member.score, each.member.name});
  std::ranges::sort(members, memtable::StandsBefore);
  return NewSortedSet(ctx, members);
}

void Store(CommandContext& ctx, const KeyHandle& target, NewValue made, std::string_view event) {
  if (ctx.access.ForWrite(target) != nullptr) ctx.LogEffect({"DEL", target.name()});
  StoreValue(ctx, target, ValueType::kSortedSet, std::move(made), event);
  LogWhole(ctx, target);
}

geo::MemberScores ScoresIn(const CommandContext& ctx, const CollectionView& set) {
  if (set.size() == 0) return nullptr;
  return [&](std::string_view member) {
    return memtable::ScoreOf(set, ctx.access.keyspace().seed(), member);
  };
}

void Find(CommandContext& ctx, SearchForm form, size_t source) {
  // Who stores meets all keys as a writer, so that the DEL of an expired one is logged first. And
  // what is found lies in the source until the next change.
  // A search in a window has to run again first, so it must log nothing yet.
  const bool may_store = ctx.keys.size() > 1 && !ctx.in_window;
  if (may_store) EndExpired(ctx);
  const KeyHandle& key = ctx.keys[source];
  const Entry* entry = may_store ? ctx.access.ReadForWrite(key) : ctx.access.Read(key);
  if (!IsTypeOrAbsent(ctx, entry, ValueType::kSortedSet)) return;
  Sources places(ctx, {&key, 1});
  places.Add(entry);
  const auto request = geo::ReadSearch(ctx, form, ScoresIn(ctx, places.views()[0]));
  if (!request) return;
  const auto positions = geo::PositionsAround(places.views()[0], request->shape);
  uint64_t near = 0;
  for (const memtable::PositionRange& range : positions) near += range.size();
  const auto search = [&](const CollectionView& set) {
    return geo::FindMembers(set, positions, *request);
  };
  if (!request->target) {
    std::vector<FoundMember> found;
    if (places.Search(near, [&] { found = search(places.view()); })) Answer(ctx, *request, found);
    return;
  }
  const auto make = [&](std::span<const CollectionView> sets) {
    return SetOfFound(ctx, search(sets[0]), request->store_distances);
  };
  auto made = places.MakeValue(/*items=*/0, make);
  if (!made) return;
  if (ctx.in_window) EndExpired(ctx);
  // Options may name several keys; the last one counts.
  const auto target = std::ranges::find(ctx.keys, ctx.args[*request->target], &KeyHandle::name);
  HF_CHECK(target != ctx.keys.end());
  Store(ctx, *target, *std::move(made),
        form == SearchForm::kSearchStore ? "geosearchstore" : "georadiusstore");
}

}  // namespace

void GeoRadius(CommandContext& ctx) { Find(ctx, SearchForm::kRadius, 0); }
void GeoRadiusRo(CommandContext& ctx) { Find(ctx, SearchForm::kRadiusReadOnly, 0); }
void GeoRadiusByMember(CommandContext& ctx) { Find(ctx, SearchForm::kByMember, 0); }
void GeoRadiusByMemberRo(CommandContext& ctx) { Find(ctx, SearchForm::kByMemberReadOnly, 0); }
void GeoSearch(CommandContext& ctx) { Find(ctx, SearchForm::kSearch, 0); }
void GeoSearchStore(CommandContext& ctx) { Find(ctx, SearchForm::kSearchStore, 1); }

}  // namespace holdfast::commands
