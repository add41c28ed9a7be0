// SORT and SORT_RO. Texts are compared by their bytes, whatever locale the program has: a command's
// result depends on the data and its arguments alone.
#include <algorithm>
#include <memory>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "engine/commands/arguments.h"
#include "engine/commands/shared/collections.h"
#include "engine/commands/shared/new_collection.h"
#include "engine/commands/shared/shared_items.h"
#include "engine/commands/shared/sources.h"
#include "engine/commands/shared/windows.h"
#include "engine/commands/sort/handlers.h"
#include "engine/commands/sort/named_values.h"
#include "engine/commands/sort/request.h"
#include "memtable/tree/tree_window.h"

namespace holdfast::commands {

using memtable::Element;
using memtable::ElementText;
using memtable::Entry;
using memtable::ValueType;

namespace {

// An element and what it is sorted by.
struct Row {
  const Element* element;
  const Element* text = nullptr;  // ALPHA; null: BY names nothing for it
  double number = 0;
};

int CompareTexts(const Element& a, const Element& b) {
  return ElementText(a).view().compare(ElementText(b).view());
}

// Rows of equal weight are in the order of their elements, if they are sorted by numbers, and then
// in that of the collection, whichever way the sort goes.
class RowOrder {
 public:
  RowOrder(bool alphabetic, bool descending) : alphabetic_(alphabetic), descending_(descending) {}

  // Returns less than 0 if the first row comes first, and 0 if their places decide.
  int Compare(const Row& a, const Row& b) const {
    const Row& one = descending_ ? b : a;
    const Row& other = descending_ ? a : b;
    return alphabetic_ ? CompareWeights(one, other) : CompareNumbers(one, other);
  }
  bool operator()(const Row& a, const Row& b) const {
    const int difference = Compare(a, b);
    return difference == 0 ? a.element < b.element : difference < 0;
  }

 private:
  static int CompareWeights(const Row& a, const Row& b) {
    if (a.text != nullptr && b.text != nullptr) return CompareTexts(*a.text, *b.text);
    return (a.text != nullptr ? 1 : 0) - (b.text != nullptr ? 1 : 0);
  }
  static int CompareNumbers(const Row& a, const Row& b) {
    if (a.number != b.number) return a.number < b.number ? -1 : 1;
    return CompareTexts(*a.element, *b.element);
  }

  const bool alphabetic_;
  const bool descending_;
};

bool TakeNumber(const Element& weight, double& number) {
  if (weight.is_integer) {
    number = static_cast<double>(weight.integer);
    return true;
  }
  const auto parsed = ParseWeight(weight.bytes);
  number = parsed.value_or(0);
  return parsed.has_value();
}

constexpr std::string_view kUnsortableScore =
    "ERR One or more scores can't be converted into double";

// The elements that LIMIT takes, in their order and as their codes. It is null if one element of
// the collection is no number.
using SortSelection = std::optional<std::vector<std::string>>;

// Calls `take(code)` for `count` elements from that rank on, and slides the window between pages.
template <typename Take>
void ForEachToSort(const memtable::CollectionView& items, const memtable::PageOrder& order,
                   uint64_t first, uint64_t count, const Take& take) {
  if (count == 0) return;
  const memtable::PageTree& pages = items.object()->pages;
  uint64_t skipped = first;
  for (auto place = pages.AtRank(skipped);; memtable::NextPage(pages, place)) {
    memtable::CollectionView(pages.page(place)).ForEachItem(order, [&](const char* item) {
      if (skipped > 0) {
        --skipped;
      } else if (count > 0) {
        --count;
        const char* code = memtable::NameOfItem(item, order.kind);
        take(std::string_view(code, memtable::ElementBytes(code)));
      }
    });
    if (count == 0) return;
  }
}

// Keeps the elements up to the end of the LIMIT in a heap. Rows that compare as equal have the same
// element, so their order does not matter.
SortSelection SelectSorted(const memtable::CollectionView& items, const memtable::PageOrder& order,
                           const SortRequest& request) {
  struct Kept {
    std::string code;
    double number = 0;
  };
  const RowOrder rows(request.alphabetic, request.descending);
  const auto before = [&rows](const Kept& a, const Kept& b) {
    const Element one = memtable::ReadElement(a.code.data());
    const Element other = memtable::ReadElement(b.code.data());
    return rows.Compare({&one, &one, a.number}, {&other, &other, b.number}) < 0;
  };
  const auto [first, count] = request.RangeIn(items.size());
  const uint64_t most = count == 0 ? 0 : first + count;
  std::vector<Kept> heap;
  Kept next;
  bool valid = true;
  ForEachToSort(items, order, 0, items.size(), [&](std::string_view code) {
    next.code = code;
    valid &= request.alphabetic || TakeNumber(memtable::ReadElement(code.data()), next.number);
    if (!valid || (heap.size() == most && (most == 0 || !before(next, heap.front())))) return;
    if (heap.size() == most) {
      std::ranges::pop_heap(heap, before);
      heap.pop_back();
    }
    heap.push_back(next);
    std::ranges::push_heap(heap, before);
  });
  if (!valid) return std::nullopt;
  std::ranges::sort_heap(heap, before);
  std::vector<std::string> codes;
  for (Kept& kept : std::span(heap).last(count)) codes.push_back(std::move(kept.code));
  return codes;
}

SortSelection SelectInWindow(const memtable::CollectionView& items,
                             const memtable::PageOrder& order, const SortRequest& request) {
  if (!request.keeps_order) return SelectSorted(items, order, request);
  const auto [first, count] = request.RangeIn(items.size());
  std::vector<std::string> codes;
  ForEachToSort(items, order, request.descending ? items.size() - first - count : first, count,
                [&codes](std::string_view code) { codes.emplace_back(code); });
  if (request.descending) std::ranges::reverse(codes);
  return codes;
}

class Sorter {
 public:
  Sorter(CommandContext& ctx, const SortRequest& request, const SharedItems& items)
      : ctx_(ctx), request_(request), items_(items), named_(ctx) {}

  // False: the command ends here.
  bool Sort() {
    const auto [first, count] = request_.RangeIn(items_.size());
    if (request_.keeps_order) {
      const uint64_t from = request_.descending ? items_.size() - first - count : first;
      elements_ = items_.Names(from, count);
      for (const Element& element : elements_) result_.push_back(&element);
      if (request_.descending) std::ranges::reverse(result_);
    } else {
      elements_ = items_.Names(0, items_.size());
      if (!SortAll(first, count)) return false;
    }
    return ReadValues();
  }

  // Instead of Sort, it takes elements that are in their order already. The caller keeps them.
  bool TakeSelected(std::span<const std::string> codes) {
    for (const std::string& code : codes) elements_.push_back(memtable::ReadElement(code.data()));
    for (const Element& element : elements_) result_.push_back(&element);
    return ReadValues();
  }

  uint64_t size() const { return result_.size() * std::max<size_t>(request_.get.size(), 1); }
  // Shows what there is to answer; null: nothing that GET asked for.
  template <typename Show>
  void ForEach(const Show& show) const {
    for (size_t i = 0; i < result_.size(); ++i) {
      if (request_.get.empty()) show(result_[i]);
      for (size_t j = 0; j < request_.get.size(); ++j) {
        const auto& value = values_[j][i];
        show(request_.get[j].IsElement() ? result_[i] : value ? &*value : nullptr);
      }
    }
  }

 private:
  bool ReadValues() {
    for (const KeyPattern& pattern : request_.get) values_.push_back(named_.Read(pattern, result_));
    return named_.Complete();
  }

  bool SortAll(uint64_t first, uint64_t count) {
    std::vector<Row> rows;
    rows.reserve(elements_.size());
    for (const Element& element : elements_)
      rows.push_back({.element = &element, .text = &element});
    std::vector<NamedValues::Value> weights;
    if (request_.by) {
      std::vector<const Element*> elements;
      for (const Element& element : elements_) elements.push_back(&element);
      weights = named_.Read(*request_.by, elements);
      if (!named_.Complete()) return false;
      for (size_t i = 0; i < rows.size(); ++i) rows[i].text = weights[i] ? &*weights[i] : nullptr;
    }
    if (!request_.alphabetic && !TakeNumbers(rows)) return false;
    const auto begin = rows.begin() + static_cast<std::ptrdiff_t>(first);
    const auto end = begin + static_cast<std::ptrdiff_t>(count);
    const RowOrder order(request_.alphabetic, request_.descending);
    // A part of them is found without sorting the rest.
    if (first + count < rows.size() / 4) {
      std::partial_sort(rows.begin(), end, rows.end(), order);
    } else {
      std::sort(rows.begin(), rows.end(), order);
    }
    for (const Row& row : std::span(begin, end)) result_.push_back(row.element);
    return true;
  }

  bool TakeNumbers(std::vector<Row>& rows) {
    for (Row& row : rows) {
      if (row.text == nullptr || TakeNumber(*row.text, row.number)) continue;
      ctx_.reply.Error(kUnsortableScore);
      return false;
    }
    return true;
  }

  CommandContext& ctx_;
  const SortRequest& request_;
  const SharedItems& items_;
  NamedValues named_;
  std::vector<Element> elements_;
  std::vector<const Element*> result_;
  std::vector<std::vector<NamedValues::Value>> values_;  // of each GET, in the order of result_
};

// The plan has measured the elements, but not the values that GET finds.
bool ReserveSorted(const CommandContext& ctx, const Sorter& sorted) {
  uint64_t bytes = 0;
  sorted.ForEach([&bytes](const Element* element) {
    if (element != nullptr && !element->is_integer) bytes += ElementText(*element).view().size();
  });
  return ReserveResult(ctx, bytes, sorted.size());
}

void Reply(CommandContext& ctx, const Sorter& sorted) {
  if (!ReserveSorted(ctx, sorted)) return;
  ctx.reply.Array(sorted.size());
  sorted.ForEach([&](const Element* element) {
    if (element == nullptr) return ctx.reply.Null();
    ReplyElement(ctx, *element);
  });
}

// Replaces the target by a list; without elements it is gone.
void StoreSorted(CommandContext& ctx, const Sorter& sorted) {
  if (!ReserveSorted(ctx, sorted)) return;
  const keyspace::KeyHandle& target = ctx.keys[1];
  NewCollection list(ctx, ValueType::kList);
  sorted.ForEach([&](const Element* element) {
    memtable::CollectionItem item;
    std::optional<ElementText> text;
    if (element != nullptr) item.name = text.emplace(*element).view();
    list.Add(item);
  });
  Entry* existing = ctx.access.ForWrite(target);
  if (existing != nullptr) ctx.LogEffect({"DEL", target.name()});
  if (sorted.size() != 0) {
    list.StoreIn(ctx.access, target, existing, memtable::kNoExpiry);
    LogWhole(ctx, target);
    ctx.Notify(EventClass::kList, "sortstore", target);
  } else if (existing != nullptr) {
    ctx.access.Erase(target, existing);
    ctx.Notify(EventClass::kGeneric, "del", target);
  }
  ctx.reply.Integer(static_cast<int64_t>(sorted.size()));
}

void SortInWindow(CommandContext& ctx, const SortRequest& request, const Entry* entry) {
  const memtable::PageOrder order = OrderIn(ctx, entry->type());
  Sources source(ctx, ctx.keys.first(1));
  source.Add(entry);
  const auto select = [&](std::span<const memtable::CollectionView> views) {
    return SelectInWindow(views[0], order, request);
  };
  std::shared_ptr<SortSelection> selected;
  if (request.FindsKeys() || request.stores) {
    selected = source.MakeInWindows(select);
  } else {
    source.Search(0, [&] { selected = std::make_shared<SortSelection>(select(source.views())); });
  }
  if (selected == nullptr) return;
  if (!*selected) return ctx.reply.Error(kUnsortableScore);
  const SharedItems none(nullptr, order);
  Sorter sorter(ctx, request, none);
  if (!sorter.TakeSelected(**selected)) return;
  request.stores ? StoreSorted(ctx, sorter) : Reply(ctx, sorter);
}

void SortKey(CommandContext& ctx, bool may_store) {
  auto request = ParseSort(ctx, may_store);
  if (!request) return;
  const Entry* entry = ctx.access.Read(ctx.keys[0]);
  const ValueType type = entry != nullptr ? entry->type() : ValueType::kList;
  if (!IsSortable(type)) return ctx.reply.Error(errors::kWrongType);
  // The order of a set is nobody's business: what is stored, or a script does, must not depend on
  // it.
  const bool is_kept = request->stores || ctx.session.in_script;
  if (request->keeps_order && is_kept && type == ValueType::kSet) {
    request->keeps_order = false;
    request->alphabetic = true;
    request->by.reset();
  }
  // With BY, the plan has asked for all pages.
  if (NeedsWindow(ctx, memtable::CollectionView(entry)) && (request->keeps_order || !request->by))
    return SortInWindow(ctx, *request, entry);
  const bool alone = !request->FindsKeys() && !request->stores;
  if (alone && entry != nullptr && entry->Size() > kManyItems && ctx.LeaveToOthers())
    return ctx.access.Uncount(ctx.keys[0]);
  const SharedItems items(entry, OrderIn(ctx, type));
  if (alone) ctx.ReleaseLocks();
  Sorter sorter(ctx, *request, items);
  if (!sorter.Sort()) return;
  request->stores ? StoreSorted(ctx, sorter) : Reply(ctx, sorter);
}

}  // namespace

void Sort(CommandContext& ctx) { SortKey(ctx, true); }
void SortRo(CommandContext& ctx) { SortKey(ctx, false); }

}  // namespace holdfast::commands
