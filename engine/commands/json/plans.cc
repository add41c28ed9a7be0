// The plans of the JSON commands.
//
// A plan follows the leading names and indexes of a path as the evaluator does, and wants the pages
// on its way. It then wants what the command uses of the value that it has reached, or all of that
// value if the path goes on. A write also wants the parts of the indexes that it changes. Whatever
// does not fit, or is hard to predict, is left to a window.
#include <algorithm>
#include <optional>
#include <vector>

#include "engine/commands/json/handlers.h"
#include "engine/commands/json/request.h"
#include "memtable/json/container_editor.h"
#include "memtable/json/index_writer.h"
#include "memtable/tree/page_walk.h"
#include "memtable/types/item_ranges.h"

namespace holdfast::commands::documents {
namespace {

using memtable::RankRange;

enum class Use : uint8_t { kRecord, kWhole, kScalar, kEnds, kParts, kRemoval, kInsertion, kPop };

struct PathUse {
  Use use = Use::kRecord;
  bool adds_member = false;  // A missing last name is added to its object.
  size_t shares = 1;         // So many paths of the command share the room for pages.
  int64_t index = 0;         // Elements are inserted or popped here.
  uint64_t inserted = 0;

  bool writes() const { return use >= Use::kScalar; }
};

// Whether the first segment that is not plain has only names, indexes and slices.
bool ContinuesWithoutSearch(const json::Path& path) {
  const auto& terms = path.syntax().terms;
  uint32_t segment = terms[path.syntax().query].first;
  for (size_t i = 0; i < path.plain_segments(); ++i) segment = terms[segment].next;
  for (uint32_t term = terms[segment].first; term != json::kNoTerm; term = terms[term].next) {
    if (terms[term].op == json::Op::kWildcard || terms[term].op == json::Op::kFilter) return false;
  }
  return terms[segment].op == json::Op::kChildSegment;
}

class PathPages {
 public:
  PathPages(PlanContext& plan, std::string_view text, const PathUse& use)
      : plan_(plan),
        limits_(Limits::Of(plan)),
        argument_(text, limits_),
        use_(use),
        room_(plan.most_searched_bytes == UINT64_MAX ? UINT64_MAX
                                                     : plan.most_searched_bytes / use.shares) {}

  void Want() {
    if (!argument_.status() || !WantWay()) return;
    plan_.in_window |= needs_window_;
    for (const RankRange& range : ranges_) WantRange(range, SpareRoom());
    const json::Path& path = argument_.path();
    if (steps_ < path.plain_segments()) return;
    if (path.IsStatic()) return WantValue();
    // A filter may refer to the root.
    if (path.text().substr(1).contains('$')) return WantRange({0, plan_.view.size()}, room_);
    WantRange(value_, ContinuesWithoutSearch(path) ? SpareRoom() : room_);
  }

 private:
  const memtable::PageTree& pages() const { return plan_.view.object()->pages; }
  // This limits a range of which the command may use only a little.
  uint64_t SpareRoom() const { return std::min(room_ / 2, uint64_t{256} << 10); }

  // Returns true if all pages of the way are in memory. Without an index, few siblings are passed
  // one page at a time. Among many, the pages are wanted in ranges that double.
  bool WantWay() {
    while (true) {
      std::optional<uint64_t> gap;
      const auto walk = [&] {
        try {
          static_cast<void>(Walk());  // The handler reports a damaged document.
        } catch (const memtable::PageTree::Miss& miss) {
          if (HasFewSiblingsLeft(miss.rank)) throw;
          gap = miss.rank;
        }
      };
      if (!plan_.wants.Probe(walk)) return false;
      if (!gap) return true;
      if (memtable::ColdBytesExceed(pages(), {*gap, std::max(container_.end, *gap + 1)},
                                    room_ / 2)) {
        plan_.in_window = true;
        return false;
      }
      const uint64_t end = std::min(container_.end, 2 * *gap - std::min(*gap, container_.first));
      if (!plan_.wants.Ranks(memtable::WhichTree::kFirst, *gap, std::max(end, *gap + 1)))
        return false;
    }
  }

  bool HasFewSiblingsLeft(uint64_t gap) const {
    constexpr uint64_t kMostSiblings = 256;  // Each costs a round trip, and the walk begins again.
    constexpr uint64_t kLevels = 4;
    const uint64_t bytes = room_ / kLevels / std::max<uint64_t>(siblings_left_, 1);
    return siblings_left_ <= kMostSiblings &&
           (siblings_left_ <= 1 || bytes >= memtable::kMostPageBytes) &&
           !memtable::ColdBytesExceed(pages(), {gap, gap + 1}, bytes);
  }

  Status Walk() {
    const json::Path& path = argument_.path();
    Reader reader(plan_.view);
    ranges_.clear();
    needs_window_ = false;
    siblings_left_ = 1;
    container_ = value_ = {0, 1};
    for (steps_ = 0;; ++steps_) {
      const json::Container value = HF_TRY(json::Container::At(reader, value_.first));
      container_ = value_ = {value.rank, value.end()};
      if (steps_ == path.plain_segments())
        return path.IsStatic() && value.kind == Kind::kArray ? ReadElementToEdit(reader, value)
                                                             : Status();
      const json::PlainStep step = path.StepAt(steps_);
      if (value.kind != (step.is_name ? Kind::kObject : Kind::kArray)) return {};
      const std::optional<json::ChildRange> child = HF_TRY(Step(reader, value, step));
      siblings_left_ = 1;
      const bool is_last_name = step.is_name && steps_ + 1 == path.segments();
      if (!child)
        return is_last_name && use_.adds_member ? ReadToAddMember(reader, value) : Status();
      if (use_.writes()) HF_TRY_STATUS(ReadIndexToEdit(reader, value, child->index, 0));
      if (is_last_name && use_.use == Use::kRemoval)
        HF_TRY_STATUS(ReadToRemoveMember(reader, value, *child));
      value_ = {child->rank, child->end()};
    }
  }

  // The reader has just read the container.
  Result<std::optional<json::ChildRange>> Step(Reader& reader, const json::Container& container,
                                               const json::PlainStep& step) {
    uint64_t end = container.children;
    if (!step.is_name) {
      // An index before the first element wraps around, and so lies beyond the last one.
      const auto index =
          static_cast<uint64_t>(argument_.path().syntax().ResolveIndex(step.index, end));
      if (index >= end) return std::nullopt;
      end = index + 1;
      if (container.HasIndex() || container.IsFlatArray())
        return HF_TRY(container.ChildAt(reader, index));
    } else if (container.HasIndex()) {
      return container.FindMember(reader, step.name);
    }
    json::Children children(reader.position(), container.children, container.child_records);
    for (Record child; children.next_index() < end;) {
      siblings_left_ = end - children.next_index();
      if (!children.Next(reader, child)) return json::DamagedDocument();
      if (step.is_name ? child.name == step.name : siblings_left_ == 1)
        return json::ChildRange{children.index(), children.position().rank, 1 + child.descendants};
    }
    return std::nullopt;
  }

  // The child at `index` changes or goes, or `added` children are inserted there.
  Status ReadIndexToEdit(Reader& reader, const json::Container& container, uint64_t index,
                         uint64_t added) {
    const bool has_sizes = container.HasIndex() || (container.IsFlatArray() &&
                                                    json::IsWide(Kind::kArray, container.children));
    if (!has_sizes) {
      // The edit may build the index. An earlier edit of the same command may have added records.
      const bool is_only_edit = argument_.path().IsStatic() && use_.shares == 1;
      const uint64_t records = is_only_edit ? container_.size() : UINT64_MAX;
      if (json::IsWide(container.kind, container.children + added, records))
        ranges_.push_back(container_);
      return {};
    }
    if (container.LacksHashKey()) ranges_.push_back(container_);  // The edit rebuilds the table.
    // Each edit of JSON.MSET changes what the next one touches.
    const bool is_complete = HF_TRY(json::ReadSizesToEdit(reader, container, index, added));
    needs_window_ |= !is_complete || use_.shares > 1;
    return {};
  }

  Status ReadToAddMember(Reader& reader, const json::Container& object) {
    ranges_.push_back({object.children_end() - 1, object.children_end()});
    HF_TRY_STATUS(ReadIndexToEdit(reader, object, object.children, 1));
    if (!object.HasIndex()) return {};
    return json::ReadBucketsToResize(reader, object, object.children + 1);
  }

  Status ReadToRemoveMember(Reader& reader, const json::Container& object,
                            const json::ChildRange& member) {
    if (!object.HasIndex()) {
      ranges_.push_back(container_);
      return {};
    }
    const json::ChildRange last = HF_TRY(object.ChildAt(reader, object.children - 1));
    if (last.index != member.index) {
      Record record;
      if (!reader.Read(last.rank, record)) return json::DamagedDocument();
      HF_TRY(object.FindMember(reader, record.name));
      HF_TRY_STATUS(ReadIndexToEdit(reader, object, last.index, 0));
      ranges_.push_back(
          {json::CopiesMembersBetween(member, last) ? member.end() : last.rank, last.end()});
    }
    return json::ReadBucketsToResize(reader, object, object.children - 1);
  }

  Status ReadElementToEdit(Reader& reader, const json::Container& array) {
    const bool pops = use_.use == Use::kPop && array.children > 0;
    if (!pops && use_.use != Use::kInsertion) return {};
    const bool appends =
        !pops && (array.children == 0 || use_.index >= static_cast<int64_t>(array.children));
    const uint64_t index = appends ? array.children : NearestElement(use_.index, array.children);
    if (!appends && !array.HasIndex() && !array.IsFlatArray()) {
      ranges_.push_back(container_);
    } else if (pops) {
      const json::ChildRange element = HF_TRY(array.ChildAt(reader, index));
      ranges_.push_back({element.rank, element.end()});
    } else {
      const uint64_t rank = HF_TRY(array.RankOf(reader, index));
      ranges_.push_back({rank - 1, rank});
    }
    return ReadIndexToEdit(reader, array, index, use_.inserted);
  }

  void WantValue() {
    if (use_.use == Use::kWhole) return WantRange(value_, room_);
    if (use_.use == Use::kParts) return WantRange(value_, SpareRoom());
    if (use_.use == Use::kEnds || use_.use == Use::kRemoval)
      memtable::WantItemsToReplace(plan_.wants, value_.first, value_.size());
  }

  void WantRange(const RankRange& range, uint64_t room) {
    if (memtable::ColdBytesExceed(pages(), range, room)) {
      plan_.in_window = true;
    } else {
      plan_.wants.Ranks(memtable::WhichTree::kFirst, range.first, range.end);
    }
  }

  PlanContext& plan_;
  const Limits limits_;
  const PathArgument argument_;
  const PathUse use_;
  const uint64_t room_;
  // These say where the last walk has ended.
  size_t steps_ = 0;
  RankRange value_;
  RankRange container_;
  uint64_t siblings_left_ = 0;
  std::vector<RankRange> ranges_;  // An edit touches these records, which the walk has not read.
  bool needs_window_ = false;
};

void WantPath(PlanContext& plan, std::string_view text, const PathUse& use) {
  PathPages(plan, text, use).Want();
}

void WantPathAfterKey(PlanContext& plan, const PathUse& use) {
  WantPath(plan, OptionalPath(plan.args, plan.key_argument + 1), use);
}

// To replace or delete the root, a command reads nothing.
bool RootFollowsKey(const PlanContext& plan) {
  const std::string_view path = OptionalPath(plan.args, plan.key_argument + 1);
  return path == "$" || path == ".";
}

}  // namespace

void PlanRecords(PlanContext& plan) { WantPathAfterKey(plan, {.use = Use::kRecord}); }
void PlanScalars(PlanContext& plan) { WantPathAfterKey(plan, {.use = Use::kScalar}); }
void PlanEnds(PlanContext& plan) { WantPathAfterKey(plan, {.use = Use::kEnds}); }
void PlanParts(PlanContext& plan) { WantPathAfterKey(plan, {.use = Use::kParts}); }
void PlanValues(PlanContext& plan) { WantPathAfterKey(plan, {.use = Use::kWhole}); }

void PlanSet(PlanContext& plan) {
  const Result<SetOptions> options = ParseSetOptions(plan.args, /*only_format=*/false);
  if (!options || RootFollowsKey(plan)) return;
  WantPathAfterKey(plan, {.use = Use::kEnds, .adds_member = true});
}

void PlanMerge(PlanContext& plan) {
  WantPathAfterKey(plan, {.use = Use::kParts, .adds_member = true});
}

void PlanMSet(PlanContext& plan) {
  if (RootFollowsKey(plan)) return;
  WantPathAfterKey(plan, {.use = Use::kEnds, .adds_member = true, .shares = plan.args.size() / 3});
}

void PlanDel(PlanContext& plan) {
  if (!RootFollowsKey(plan)) WantPathAfterKey(plan, {.use = Use::kRemoval});
}

void PlanStrAppend(PlanContext& plan) {
  WantPath(plan, PathOfStrAppend(plan.args), {.use = Use::kScalar});
}

void PlanArrAppend(PlanContext& plan) {
  WantPathAfterKey(plan,
                   {.use = Use::kInsertion, .index = INT64_MAX, .inserted = plan.args.size() - 3});
}

void PlanArrInsert(PlanContext& plan) {
  const Result<int64_t> index = ParseIndex(plan.args[3]);
  if (!index) return;
  WantPathAfterKey(plan,
                   {.use = Use::kInsertion, .index = *index, .inserted = plan.args.size() - 4});
}

void PlanArrPop(PlanContext& plan) {
  const Result<PopOptions> options = ParsePopOptions(plan.args, /*resp3=*/true, plan.replaying);
  if (options) WantPath(plan, options->path, {.use = Use::kPop, .index = options->index});
}

void PlanGet(PlanContext& plan) {
  GetOptions options;
  if (!ParseGetOptions(plan.args, /*resp3=*/true, options)) return;
  for (size_t i = 0; i < options.paths.size(); ++i)
    WantPath(plan, options.paths[i], {.use = Use::kWhole, .shares = options.paths.size()});
}

void PlanMGet(PlanContext& plan) {
  WantPath(plan, plan.args.back(), {.use = Use::kWhole, .shares = plan.args.size() - 2});
}

}  // namespace holdfast::commands::documents
