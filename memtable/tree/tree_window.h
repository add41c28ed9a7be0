// Lets the ordinary functions on collections search or change one that is larger than memory.
//
// A window is attached to a private copy of a partly cold collection. Whenever a function reaches a
// cold part, the window reads it on the calling thread. If that fails, the function is left by an
// exception, which RunInWindows turns into a Status. The copy may then be half changed, and must be
// discarded. The original is never touched.
//
// A long loop *slides* the window at points where it refers to no page. That frees the pages that
// were read, and writes those that were changed to the tier, once there are enough of them. The
// free functions below do nothing special for a collection without a window.
//
// A window and its copy belong to one thread, which may block.
#pragma once

#include <array>
#include <cstdint>
#include <deque>
#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "holdfast/result.h"
#include "memtable/element.h"
#include "memtable/tree/collection.h"
#include "memtable/tree/page_tree.h"

namespace holdfast::memtable {

class TreeWindow {
 public:
  static constexpr uint64_t kUsualBytes = uint64_t{1} << 20;

  struct Options {
    uint64_t read_bytes = kUsualBytes;
    uint64_t changed_bytes = kUsualBytes;
    // Lands the changed pages of an image. If it is empty or fails, they stay in memory.
    std::function<Status(const CollectionImage&)> land = nullptr;
    // It is called with the size and the number of the items that Keep has copied since the last
    // call. An error ends the work, as a failed read does.
    std::function<Status(uint64_t bytes, uint64_t items)> on_kept = nullptr;
  };

  // The copy is backed by the tier, and outlives the window.
  TreeWindow(Collection& copy, Options options);
  ~TreeWindow();
  TreeWindow(const TreeWindow&) = delete;
  TreeWindow& operator=(const TreeWindow&) = delete;

  // Whether Slide would do anything.
  bool IsFull() const { return read_bytes_ > options_.read_bytes || HasManyChanges(); }
  // All places in the collection and all views of its pages are void afterwards.
  void Slide();
  // Returns a copy of the bytes that lasts as long as the window.
  const char* Keep(std::string_view bytes);
  uint64_t all_read_bytes() const { return all_read_bytes_; }

 private:
  friend class PageTree;

  // The pages that would continue a tree's last read in either direction.
  struct Sequence {
    uint64_t next = 0;
    uint64_t previous = 0;
    bool ended_node = false;
    bool began_node = false;
    std::vector<uint64_t> numbers;  // These pages came with the last read.
  };

  Sequence& SequenceOf(const PageTree& tree) { return sequences_[&tree == &copy_.pages ? 0 : 1]; }
  bool HasManyChanges() const {
    return copy_.TreeBytes() > settled_bytes_ + options_.changed_bytes;
  }
  // These two put parts among those that the tree's faults have read, or throw.
  void Read(const PageTree& tree, const PageTree::Place& place);
  void ReadPieces(const PageTree& tree, std::span<const PieceRef> pieces);
  void DropRead(bool nodes_too);
  void LandChanges();

  Collection& copy_;
  const Options options_;
  uint64_t read_bytes_ = 0;  // The parts that are kept now take at most this much.
  uint64_t all_read_bytes_ = 0;
  uint64_t settled_bytes_;  // The trees had this size after the last landing.
  std::array<Sequence, 2> sequences_;
  std::deque<std::string> kept_;
  uint64_t unreported_items_ = 0;
};

// Calls `work`, and returns the error of the read that has interrupted it, if any.
Status RunInWindows(const std::function<void()>& work);

inline TreeWindow* WindowOf(const CollectionView& items) {
  return items.object() != nullptr ? items.object()->pages.window() : nullptr;
}

inline void SlideWindow(const CollectionView& items) {
  if (TreeWindow* window = WindowOf(items)) [[unlikely]]
    window->Slide();
}

// Returns an element of the collection at an address that stays valid when the window slides.
inline const char* KeepElement(const CollectionView& items, const char* code) {
  TreeWindow* window = WindowOf(items);
  return window == nullptr ? code : window->Keep({code, ElementBytes(code)});
}

// Slides the tree's window, and finds the place again.
void SlideWindowAt(const PageTree& tree, PageTree::Place& place);

// The same as PageTree::Next and Previous, but they slide the window. Only `place` stays valid.
inline bool NextPage(const PageTree& tree, PageTree::Place& place) {
  if (!tree.Next(place)) return false;
  if (tree.window() != nullptr) [[unlikely]]
    SlideWindowAt(tree, place);
  return true;
}

inline bool PreviousPage(const PageTree& tree, PageTree::Place& place) {
  if (!tree.Previous(place)) return false;
  if (tree.window() != nullptr) [[unlikely]]
    SlideWindowAt(tree, place);
  return true;
}

}  // namespace holdfast::memtable
