#include "memtable/rdb/quicklist_writer.h"

#include "holdfast/check.h"
#include "memtable/codec/rdb_encoding.h"

namespace holdfast::memtable {
namespace {

constexpr size_t kNodeBytes = size_t{8} << 10;  // list-max-listpack-size -2
// What Redis reckons an element to take besides its text.
constexpr size_t kReckonedOverhead = 8;

}  // namespace

void QuicklistWriter::Append(std::string_view element) {
  if (element.size() >= plain_bytes_ || !SuitsEveryListpack(element.size())) {
    EndNode();
    return PutNode(QuicklistNode::kPlain, element);
  }
  if (node_.size() + element.size() + kReckonedOverhead > kNodeBytes) EndNode();
  node_.Append(element);
}

void QuicklistWriter::EndNode() {
  if (node_.count() == 0) return;
  PutNode(QuicklistNode::kPacked, node_.End());
  node_.Clear();
}

void QuicklistWriter::PutNode(QuicklistNode kind, std::string_view bytes) {
  RdbEncoder encoder(out_);
  encoder.PutLength(static_cast<uint64_t>(kind));
  encoder.PutString(bytes, compress_);
  ++nodes_;
}

// The number of nodes stands before them and is known last.
void QuicklistWriter::End() {
  EndNode();
  HF_CHECK(nodes_ > 0 && out_.size() > start_);
  std::string count;
  RdbEncoder(count).PutLength(nodes_);
  out_.insert(start_, count);
}

}  // namespace holdfast::memtable
