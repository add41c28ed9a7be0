#include "memtable/tree/tree_window.h"

#include <algorithm>
#include <map>
#include <memory>
#include <utility>

#include "holdfast/check.h"
#include "memtable/tree/stored_value.h"
#include "memtable/tree/tree_residency.h"

namespace holdfast::memtable {
namespace {

struct FailedWindowRead {
  Error error;
};

// The map that holds a part takes this much for it.
constexpr uint64_t kWindowEntryBytes = 112;

uint64_t BytesInWindow(const TreePart& part) { return part.totals().bytes + kWindowEntryBytes; }

// Returns 0 if the node has no cold child at that index.
uint64_t NumberOfColdChild(const TreeNode& node, size_t index) {
  if (index >= node.count || !node.children()[index].cold()) return 0;
  return RefOf(node.children()[index], node.level, {}).number;
}

}  // namespace

TreeWindow::TreeWindow(Collection& copy, Options options)
    : copy_(copy), options_(std::move(options)), settled_bytes_(copy.TreeBytes()) {
  HF_CHECK(copy.pages.hold() != nullptr && copy.listing == nullptr);
  for (PageTree* tree : {&copy_.pages, &copy_.second}) {
    HF_CHECK(tree->window_ == nullptr && !tree->probed_);
    tree->window_ = this;
  }
}

TreeWindow::~TreeWindow() {
  for (PageTree* tree : {&copy_.pages, &copy_.second}) {
    tree->window_ = nullptr;
    tree->faulted_.reset();
  }
}

void TreeWindow::ReadPieces(const PageTree& tree, std::span<const PieceRef> pieces) {
  HF_CHECK(tree.window_ == this && tree.faulted_ != nullptr);
  auto parts = tree.hold()->source().Read(*tree.hold(), pieces, ReadExtent::kPiece);
  if (!parts) throw FailedWindowRead{std::move(parts.error())};
  HF_CHECK(parts->size() == pieces.size());
  for (size_t i = 0; i < pieces.size(); ++i) {
    read_bytes_ += BytesInWindow((*parts)[i]);
    all_read_bytes_ += (*parts)[i].totals().bytes;
    tree.faulted_->try_emplace(pieces[i].number, std::move((*parts)[i]));
  }
}

// A page that continues the last read is read together with the pages that follow it in its node.
void TreeWindow::Read(const PageTree& tree, const PageTree::Place& place) {
  HF_CHECK(tree.window_ == this);
  constexpr uint64_t kPartAhead = 4;
  const TreeNode& node = *place.last().node;
  const size_t index = place.last().index;
  const TreeKind kind = tree.hold()->kind();
  const PieceRef piece = RefOf(node.children()[index], node.level, kind);
  if (tree.faulted_ == nullptr) tree.faulted_ = std::make_unique<std::map<uint64_t, TreePart>>();
  if (tree.faulted_->contains(piece.number)) return;
  if (piece.height > 0) return ReadPieces(tree, {&piece, 1});

  Sequence& last = SequenceOf(tree);
  const bool forward = piece.number == last.next || (last.ended_node && index == 0);
  const bool backward =
      piece.number == last.previous || (last.began_node && index + 1 == node.count);
  std::vector<PieceRef> pieces = {piece};
  size_t low = index;
  size_t high = index;
  for (uint64_t bytes = piece.bytes; forward || backward;) {
    const size_t other = forward ? high + 1 : low - 1;
    if (NumberOfColdChild(node, other) == 0) break;
    const PieceRef ahead = RefOf(node.children()[other], 0, kind);
    bytes += ahead.bytes;
    if (bytes > options_.read_bytes / kPartAhead) break;
    pieces.push_back(ahead);
    (forward ? high : low) = other;
  }
  if (!forward) std::ranges::reverse(pieces);
  last = {.next = NumberOfColdChild(node, high + 1),
          .previous = NumberOfColdChild(node, low - 1),
          .ended_node = high + 1 == node.count,
          .began_node = low == 0,
          .numbers = {}};
  for (const PieceRef& read : pieces) last.numbers.push_back(read.number);
  try {
    ReadPieces(tree, pieces);
  } catch (const FailedWindowRead&) {
    // The command may never need the page that has failed.
    if (pieces.size() == 1) throw;
    ReadPieces(tree, {&piece, 1});
  }
}

// The pages of the last read stay, because most of them have not been used yet.
void TreeWindow::DropRead(bool nodes_too) {
  read_bytes_ = 0;
  for (PageTree* tree : {&copy_.pages, &copy_.second}) {
    if (tree->faulted_ == nullptr) continue;
    const std::vector<uint64_t>& last = SequenceOf(*tree).numbers;
    std::erase_if(*tree->faulted_, [&](const auto& read) {
      const auto& [number, part] = read;
      const bool stays = part.height() > 0
                             ? !nodes_too
                             : last.size() > 1 && std::ranges::find(last, number) != last.end();
      if (stays) read_bytes_ += BytesInWindow(part);
      return !stays;
    });
  }
}

// N5: the image gives both trees a floor, which keeps the sweep from the pieces that land here.
void TreeWindow::LandChanges() {
  if (options_.land != nullptr) {
    const CollectionImage image{.shape = copy_.shape, .pages = copy_.pages, .second = copy_.second};
    // A removal must work on a full disk too, so it goes on in memory.
    static_cast<void>(options_.land(image));
  }
  TreeResidency(copy_.pages).EvictAll();
  TreeResidency(copy_.second).EvictAll();
  settled_bytes_ = copy_.TreeBytes();
}

void TreeWindow::Slide() {
  settled_bytes_ = std::min<uint64_t>(settled_bytes_, copy_.TreeBytes());
  if (HasManyChanges()) LandChanges();
  if (read_bytes_ <= options_.read_bytes) return;
  DropRead(/*nodes_too=*/false);
  if (read_bytes_ > options_.read_bytes / 4 * 3) DropRead(/*nodes_too=*/true);
}

const char* TreeWindow::Keep(std::string_view bytes) {
  constexpr size_t kChunkBytes = size_t{16} << 10;
  ++unreported_items_;
  if (kept_.empty() || kept_.back().capacity() - kept_.back().size() < bytes.size()) {
    const size_t chunk_bytes = std::max(kChunkBytes, bytes.size());
    if (options_.on_kept != nullptr) {
      Status allowed = options_.on_kept(chunk_bytes, std::exchange(unreported_items_, 0));
      if (!allowed) throw FailedWindowRead{std::move(allowed.error())};
    }
    kept_.emplace_back().reserve(chunk_bytes);
  }
  std::string& chunk = kept_.back();
  chunk.append(bytes);
  return chunk.data() + chunk.size() - bytes.size();
}

Status RunInWindows(const std::function<void()>& work) {
  try {
    work();
  } catch (FailedWindowRead& failed) {
    return std::unexpected(std::move(failed.error));
  }
  return {};
}

void SlideWindowAt(const PageTree& tree, PageTree::Place& place) {
  if (!tree.window()->IsFull()) return;
  uint64_t rank = tree.ItemsBefore(place);
  tree.window()->Slide();
  place = tree.AtRank(rank);
  HF_CHECK(rank == 0);
}

}  // namespace holdfast::memtable
