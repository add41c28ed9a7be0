#include "engine/persistence/save/frame_buffer.h"

#include "aof/format/request_parser.h"
#include "holdfast/check.h"
#include "holdfast/number.h"

namespace holdfast {

// What is appended to it belongs to the frame that has not ended.
std::string& FrameBuffer::Tail() {
  const bool new_frame = !frame_ends_.empty() && frame_ends_.back() == pieces_.size();
  if (pieces_.empty() || pieces_.back().block || new_frame) pieces_.emplace_back();
  return pieces_.back().bytes;
}

void FrameBuffer::AddCommand(std::span<const std::string_view> args) {
  std::string& out = Tail();
  const size_t start = out.size();
  aof::AppendRequest(out, args);
  size_ += out.size() - start;
}

void FrameBuffer::Select(int database) {
  if (database_ == database) return;
  const IntegerText number(database);
  const std::string_view command[] = {"SELECT", number.view()};
  AddCommand(command);
  database_ = database;
}

void FrameBuffer::EndFrame() {
  HF_CHECK(size_ > in_ended_frames_);
  Select(0);  // a frame ends in database 0
  frame_ends_.push_back(pieces_.size());
  in_ended_frames_ = size_;
}

void FrameBuffer::Add(std::span<const std::string_view> command, int database) {
  Select(database);
  AddCommand(command);
  EndFullFrame();
}

void FrameBuffer::AddString(const memtable::Entry& entry, int database) {
  Select(database);
  std::string& out = Tail();
  size_t start = out.size();
  const bool expires = entry.Has(memtable::kHasExpiry);
  const auto header = [](std::string& text, char kind, size_t value) {
    text += kind;
    text += IntegerText(static_cast<int64_t>(value)).view();
    text += "\r\n";
  };
  header(out, '*', expires ? 5 : 3);
  out += "$3\r\nSET\r\n";
  header(out, '$', entry.key().size());
  out += entry.key();
  out += "\r\n";
  header(out, '$', entry.StringLength());
  CountedBlock* block = entry.block();
  if (block == nullptr) {
    memtable::Entry::Scratch scratch;
    out += entry.StringBytes(scratch);
  }
  size_ += out.size() - start;
  if (block != nullptr) {
    pieces_.push_back({{}, BlockRef::Share(block)});
    size_ += block->size;
  }
  std::string& end = Tail();
  start = end.size();
  end += "\r\n";
  if (expires) {
    const IntegerText when(entry.expiry_ms());
    end += "$4\r\nPXAT\r\n";
    header(end, '$', when.view().size());
    end += when.view();
    end += "\r\n";
  }
  size_ += end.size() - start;
  EndFullFrame();
}

}  // namespace holdfast
