#include "memtable/tree/short_fence.h"

#include <algorithm>

#include "holdfast/check.h"
#include "memtable/run.h"

namespace holdfast::memtable {
namespace {

constexpr ItemKind kFencedKind = KindOf(ValueType::kSortedSet);
// The fence of a cold child was chosen with more knowledge than is left now. It is cut only if it
// is this much longer than seems necessary, as the whole items of older nodes often are.
constexpr size_t kSpareFenceBytes = 16;

Element NameOfFenced(const char* item) { return ReadElement(NameOfItem(item, kFencedKind)); }

size_t CommonPrefixBytes(std::string_view one, std::string_view other) {
  return static_cast<size_t>(std::ranges::mismatch(one, other).in1 - one.begin());
}

// Finds the shortest prefix of an item's name that tells it from the items that it is shown.
class SeparatingPrefix {
 public:
  explicit SeparatingPrefix(const char* item)
      : score_(ReadScore(item)), name_(NameOfFenced(item)) {}

  // If `other` is the item of a fence, its name may go on in any way.
  void Separate(const char* other, bool is_fence) {
    if (ReadScore(other) != score_) {
      is_known_ = true;
      return;
    }
    const ElementText name(NameOfFenced(other));
    const size_t common = CommonPrefixBytes(name_.view(), name.view());
    bytes_ = std::max(bytes_, common + 1);
    is_known_ |= !is_fence || common < name.view().size();
  }

  void SeparateFromChild(const TreeChild& child, uint8_t height, bool is_previous) {
    const std::string_view run = FirstRunBelow(child, height);
    if (run.empty()) return;
    const bool is_page = height == 0 && !child.cold();
    Separate(ItemAt(run, kFencedKind, is_page && is_previous ? ItemsOfRun(run) - 1 : 0), !is_page);
  }

  std::string_view name() const { return name_.view(); }
  // The whole name is needed if no item has shown where the names part.
  size_t bytes() const { return is_known_ ? bytes_ : name().size(); }

 private:
  const double score_;
  const ElementText name_;
  size_t bytes_ = 0;
  bool is_known_ = false;
};

}  // namespace

// A child whose key differs from those of its neighbours is found by that key. On a tie the search
// reads it, and it is nearly always the right one.
std::string ShortFenceOf(const TreeNode& node, size_t index, TreeKind kind) {
  HF_CHECK(index < node.count);
  if (!kind.ordered()) return {};
  const TreeChild* const child = node.children() + index;
  if (kind.type == ValueType::kStream) return FenceOf(*child, node.level, kind);
  if (node.level > 0 && !child->cold())
    return ShortFenceOf(*static_cast<const TreeNode*>(child->below), 0, kind);
  const bool ties_previous = index > 0 && child[-1].key == child->key;
  const bool ties_next = index + 1 < node.count && child[1].key == child->key;
  const bool ties = ties_previous || ties_next;
  // The neighbours of an only page are in other nodes, and may have its key too.
  const bool needs_name = ties || node.level > 0 || node.count == 1;
  // The times in the fences of a hash tell whether any of its fields is due (field_expiry.cc).
  const bool needs_score = kind.type == ValueType::kHash;
  if (!needs_name && !needs_score) return {};
  const std::string_view run = FirstRunBelow(*child, node.level);
  if (run.empty()) return {};
  if (!needs_name) return FenceWithName(run, {});

  const char* const item = run.data() + kRunHeaderBytes;
  SeparatingPrefix prefix(item);
  if (ties_previous) prefix.SeparateFromChild(child[-1], node.level, /*is_previous=*/true);
  if (ties_next) prefix.SeparateFromChild(child[1], node.level, /*is_previous=*/false);
  // The previous page may be cold. Its last name is about as similar as this page's second one.
  if (ItemsOfRun(run) > 1) prefix.Separate(NextItem(item, kFencedKind), /*is_fence=*/false);
  // The fence of a first child also stands for the nodes above it, and nothing is known here about
  // the page before it.
  const bool gets_spare = child->cold() || index == 0;
  const size_t bytes = (ties ? prefix.bytes() : 0) + (gets_spare ? kSpareFenceBytes : 0);
  return FenceWithName(run, prefix.name().substr(0, bytes));
}

Element NameInFence(std::string_view fence) {
  HF_CHECK(fence.size() > kRunHeaderBytes);
  return NameOfFenced(fence.data() + kRunHeaderBytes);
}

std::string FenceWithName(std::string_view run, std::string_view name) {
  HF_CHECK(run.size() > kRunHeaderBytes);
  const char* const score = run.data() + kRunHeaderBytes;
  std::string fence = EmptyRun(kTreeOrder);
  PutItemsOfRun(fence.data(), 1);
  fence.append(score, ElementBytes(score));
  const ElementCode code(name);
  fence.resize(fence.size() + code.size());
  code.CopyTo(fence.data() + fence.size() - code.size());
  return fence;
}

size_t SharedBytesOfFences(std::string_view one, std::string_view other) {
  return CommonPrefixBytes(ElementText(NameInFence(one)).view(),
                           ElementText(NameInFence(other)).view());
}

}  // namespace holdfast::memtable
