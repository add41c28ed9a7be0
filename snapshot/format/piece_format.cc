#include "snapshot/format/piece_format.h"

#include <fmt/core.h>

#include <array>
#include <utility>

#include "holdfast/check.h"
#include "memtable/bloom/pages.h"
#include "memtable/run.h"
#include "memtable/stream/stream_record.h"
#include "memtable/tree/paged_string.h"
#include "memtable/tree/short_fence.h"
#include "memtable/tree/zero_page.h"
#include "snapshot/format/byte_coding.h"

namespace holdfast::snapshot {
namespace {

using memtable::PieceRef;
using memtable::TreeKind;
using memtable::ValueType;

// No sum over the children of a node can overflow.
constexpr uint64_t kMostCount = uint64_t{1} << 56;
// A fence that shares the start of its name begins with this byte, and any other with shape flag 1.
constexpr char kSharingFence = 0;
constexpr size_t kLeastSharedBytes = 16;

std::unexpected<Error> WrongPiece(const PieceRef& piece) {
  return MakeError(
      ErrorCode::kCorruption,
      fmt::format("the piece {} of a cold collection does not match its parent", piece.number));
}

// Collects the numbers of a child or a root. To append them byte by byte would take longer.
class PieceNumbers {
 public:
  explicit PieceNumbers(const PieceRef& piece) {
    HF_CHECK(piece.number != 0 && piece.items > 0 && piece.bytes > 0);
    for (const uint64_t count : {piece.number, piece.items, piece.bytes}) AddVarint(count);
  }

  void AddVarint(uint64_t value) {
    size_t size = size_;
    for (; value >= 0x80; value >>= 7) bytes_[size++] = static_cast<char>(value | 0x80);
    bytes_[size] = static_cast<char>(value);
    size_ = size + 1;
  }
  void AddFixed(uint64_t value) {
    for (size_t i = 0; i < sizeof(value); ++i)
      bytes_[size_ + i] = static_cast<char>(value >> 8 * i);
    size_ += sizeof(value);
  }
  std::string_view view() const { return {bytes_.data(), size_}; }

 private:
  std::array<char, 64> bytes_{};  // A child has at most five varints and one fixed number.
  size_t size_ = 0;
};

bool ParseCounts(ByteParser& parser, PieceRef& piece) {
  return parser.Varint(piece.number) && parser.Varint(piece.items) && parser.Varint(piece.bytes) &&
         piece.number != 0 && piece.number <= memtable::PieceMark::kMostNumber && piece.items > 0 &&
         piece.items < kMostCount && piece.bytes > 0 && piece.bytes < kMostCount;
}

// The second tree of a sorted set has names with scores, and that of a hash times with names.
bool CheckSecondRun(std::string_view run, ValueType type) {
  if (run.size() < memtable::kRunHeaderBytes || memtable::IsZeroPage(run)) return false;
  size_t items = 0;
  for (std::string_view rest = run.substr(memtable::kRunHeaderBytes); !rest.empty(); ++items) {
    const size_t first = memtable::CheckElement(rest);
    if (first == 0) return false;
    const bool is_hash = type == ValueType::kHash;
    if (is_hash && !memtable::ReadElement(rest.data()).is_integer) return false;
    rest.remove_prefix(first);
    const size_t second = is_hash ? memtable::CheckElement(rest) : memtable::CheckScore(rest);
    if (second == 0) return false;
    rest.remove_prefix(second);
  }
  return items == memtable::ItemsOfRun(run);
}

bool CheckStringRun(std::string_view run) {
  return run.size() > memtable::kRunHeaderBytes &&
         memtable::ShapeOfRun(run) == memtable::kTreeOrder &&
         memtable::ItemsOfRun(run) <= memtable::kStringPageBytes &&
         memtable::ItemsOfRun(run) == memtable::BytesOfStringPage(run).size();
}

bool HasKeys(TreeKind kind) { return RowOf(kind.type).shape == memtable::ValueShape::kKeyed; }

bool CheckItems(std::string_view run, TreeKind kind) {
  if (kind.second) return CheckSecondRun(run, kind.type);
  if (IsPlainBytes(kind.type)) return CheckStringRun(run);
  const memtable::ItemKind items = memtable::KindOf(kind.type);
  if (items.bytes) return memtable::bloom::IsValidPage(run);
  return memtable::CheckRun(run, items, items.expires ? memtable::kFieldsExpire : 0);
}

bool CheckFence(std::string_view fence, TreeKind kind) {
  if (fence.size() <= memtable::kRunHeaderBytes || memtable::ItemsOfRun(fence) != 1) return false;
  if (kind.type != ValueType::kStream) return CheckItems(fence, kind);
  const std::string_view item = fence.substr(memtable::kRunHeaderBytes);
  return memtable::CheckElement(item) == item.size() &&
         !memtable::ReadElement(item.data()).is_integer &&
         memtable::CheckFenceOfRecord(memtable::RecordOf(item.data()));
}

bool ParseFence(std::string_view bytes, std::string_view previous, TreeKind kind,
                StoredChild& child) {
  if (bytes.empty()) return kind.type == ValueType::kSortedSet;
  if (bytes.front() != kSharingFence) {
    child.fence = bytes;
    return CheckFence(bytes, kind);
  }
  ByteParser parser(bytes.substr(1));
  uint64_t shared = 0;
  if (kind.type == ValueType::kStream || previous.empty() || !parser.Varint(shared) ||
      shared == 0 || !CheckFence(parser.rest(), kind) ||
      memtable::ShapeOfRun(parser.rest()) != memtable::kTreeOrder)
    return false;
  const memtable::ElementText start(memtable::NameInFence(previous));
  if (shared > start.view().size()) return false;
  std::string name(start.view().substr(0, shared));
  name += memtable::ElementText(memtable::NameInFence(parser.rest())).view();
  child.fence = memtable::FenceWithName(parser.rest(), name);
  child.shared_bytes = shared;
  return true;
}

std::string SharingFence(const StoredChild& child) {
  const memtable::ElementText name(memtable::NameInFence(child.fence));
  HF_CHECK(child.shared_bytes <= name.view().size());
  std::string bytes(1, kSharingFence);
  AppendVarint(bytes, child.shared_bytes);
  return bytes + memtable::FenceWithName(child.fence, name.view().substr(child.shared_bytes));
}

bool ParseChild(ByteParser& parser, std::string_view previous_fence, TreeKind kind,
                StoredChild& child) {
  PieceRef& piece = child.piece;
  if (!ParseCounts(parser, piece)) return false;
  if (HasKeys(kind) && !parser.Fixed(piece.key)) return false;
  if (kind.type == ValueType::kStream && (!parser.Varint(piece.tally) || piece.tally >= kMostCount))
    return false;
  if (!kind.ordered()) return true;
  uint64_t length = 0;
  std::string_view fence;
  return parser.Varint(length) && parser.Bytes(fence, length) &&
         ParseFence(fence, previous_fence, kind, child);
}

}  // namespace

std::string EncodeRoots(const TreeRoots& roots) {
  HF_CHECK(roots[0].height > 0);
  std::string out;
  for (const PieceRef& root : roots) {
    out.push_back(static_cast<char>(root.height));
    if (root.height == 0) continue;
    PieceNumbers numbers(root);
    numbers.AddVarint(root.tally);
    out += numbers.view();
  }
  return out;
}

Result<TreeRoots> DecodeRoots(std::string_view bytes) {
  TreeRoots roots;
  ByteParser parser(bytes);
  bool valid = true;
  for (PieceRef& root : roots) {
    uint64_t height = 0;
    valid = valid && parser.Fixed(height, 1) && height <= memtable::kMostTreeLevels &&
            (height == 0 || (ParseCounts(parser, root) && parser.Varint(root.tally)));
    root.height = static_cast<uint8_t>(height);
  }
  if (valid && roots[0].height > 0 && parser.rest().empty()) return roots;
  return MakeError(ErrorCode::kCorruption, "a cold row with invalid roots");
}

// Names with a long common prefix have long fences, but the node stores that prefix only once.
std::vector<StoredChild> ChildrenToStore(const memtable::TreeNode& node, TreeKind kind) {
  std::vector<StoredChild> children(node.count);
  for (size_t i = 0; i < children.size(); ++i) {
    StoredChild& child = children[i];
    child.piece = memtable::RefOf(node.children()[i], node.level, kind);
    if (!kind.ordered()) continue;
    child.fence = memtable::ShortFenceOf(node, i, kind);
    if (kind.type == ValueType::kStream || i == 0 || child.fence.empty() ||
        children[i - 1].fence.empty())
      continue;
    const size_t shared = memtable::SharedBytesOfFences(children[i - 1].fence, child.fence);
    if (shared >= kLeastSharedBytes) child.shared_bytes = shared;
  }
  return children;
}

void AppendChild(std::string& node, const StoredChild& child, TreeKind kind) {
  HF_CHECK(child.fence.empty() ? !kind.ordered() || kind.type == ValueType::kSortedSet
                               : kind.ordered());
  PieceNumbers numbers(child.piece);
  if (HasKeys(kind)) numbers.AddFixed(child.piece.key);
  if (kind.type == ValueType::kStream) numbers.AddVarint(child.piece.tally);
  const std::string sharing = child.shared_bytes > 0 ? SharingFence(child) : std::string();
  const std::string& fence = child.shared_bytes > 0 ? sharing : child.fence;
  if (kind.ordered()) numbers.AddVarint(fence.size());
  node += numbers.view();
  if (!fence.empty()) node += fence;
}

Result<std::vector<StoredChild>> DecodeNode(std::string_view bytes, const PieceRef& piece,
                                            TreeKind kind) {
  HF_CHECK(piece.height > 0);
  std::vector<StoredChild> children;
  children.reserve(memtable::kMostTreeChildren);
  PieceRef sum{.bytes = bytes.size()};
  for (ByteParser parser(bytes); !parser.rest().empty();) {
    StoredChild child{.piece = {.height = static_cast<uint8_t>(piece.height - 1)}, .fence = {}};
    const std::string_view previous = children.empty() ? std::string_view() : children.back().fence;
    if (children.size() == memtable::kMostTreeChildren ||
        !ParseChild(parser, previous, kind, child) || child.piece.key < sum.key)
      return WrongPiece(piece);
    sum.key = child.piece.key;
    sum.items += child.piece.items;
    sum.bytes += child.piece.bytes;
    sum.tally += child.piece.tally;
    children.push_back(std::move(child));
  }
  if (sum.items != piece.items || sum.bytes != piece.bytes || sum.tally != piece.tally)
    return WrongPiece(piece);
  return children;
}

Status CheckPage(std::string_view run, const PieceRef& piece, TreeKind kind) {
  HF_CHECK(piece.height == 0);
  if (run.size() != piece.bytes || !CheckItems(run, kind) ||
      memtable::ItemsOfPage(run) != piece.items ||
      (kind.type == ValueType::kStream && memtable::EntriesInRun(run) != piece.tally))
    return WrongPiece(piece);
  return {};
}

}  // namespace holdfast::snapshot
