#include "memtable/json/rebuilder.h"

#include <algorithm>
#include <utility>

#include "holdfast/check.h"
#include "memtable/json/numbers.h"
#include "memtable/json/path.h"
#include "memtable/json/text_writer.h"

namespace holdfast::memtable::json {
namespace {

// A command ends with the value that takes it beyond one of these limits.
constexpr uint64_t kUsualCommandBytes = uint64_t{64} << 10;
constexpr size_t kMostAppendedValues = 4096;
// Beyond this limit it ends within a value.
constexpr uint64_t kMostCommandTextBytes = uint64_t{256} << 10;

// Each member that follows a cut repeats the path, so a long path puts the cut off.
uint64_t MostTextBytesAt(std::string_view path) {
  constexpr uint64_t kShortPathBytes = 128;
  constexpr uint64_t kMostFactor = 64;
  return kMostCommandTextBytes *
         std::clamp<uint64_t>(path.size() / kShortPathBytes, 1, kMostFactor);
}

Status AppendScalarText(std::string& text, const Record& scalar) {
  TextWriter writer({.exact = true});
  writer.Add(scalar);
  HF_TRY_STATUS(writer.Finish());
  text += writer.text();
  return {};
}

}  // namespace

std::string_view NameOfPrecision(Precision precision) {
  constexpr std::string_view kNames[] = {"", "FP16", "BF16", "FP32", "FP64"};
  return kNames[static_cast<size_t>(precision)];
}

bool IsBeyondRedis(std::string_view plain_path) { return plain_path.contains(R"(["\u0020)"); }

Rebuilder::Rebuilder(std::string_view key, std::string path, TakeCommand take)
    : key_(key), take_(std::move(take)), path_(std::move(path)) {}

uint64_t Rebuilder::Bytes() const {
  return text_.size() + float_array_bytes_ +
         (in_float_array_ ? float_arrays_.back().text.size() : 0);
}

Status Rebuilder::Add(const Record& record) {
  if (complete_ || (record.IsContainer() && open_.size() == kMostDepth)) return DamagedDocument();
  if (!open_.empty() && open_.back().has_precision && record.kind != Kind::kDouble)
    return DamagedDocument();
  const bool is_argument = open_.size() == created_;
  if (is_argument) {
    BeginArgument(record);
  } else {
    HF_TRY_STATUS(BeginChild(record));
  }
  if (!open_.empty()) {
    HF_CHECK(open_.back().remaining > 0);
    --open_.back().remaining;
    ++open_.back().next_index;
  }
  if (record.IsContainer()) {
    OpenContainer(record, is_argument);
  } else {
    HF_TRY_STATUS(AddScalar(record));
  }
  return EndRecord();
}

void Rebuilder::BeginArgument(const Record& record) {
  if (verb_ == Verb::kAppend) return;
  HF_CHECK(verb_ == Verb::kNone && text_.empty());
  verb_ = open_.empty()            ? Verb::kReplace
          : open_.back().is_object ? Verb::kAddMember
                                   : Verb::kAppend;
  target_ = path_;
  if (verb_ == Verb::kAddMember) AppendNameStep(target_, record.name);
}

Status Rebuilder::BeginChild(const Record& record) {
  if (open_.back().next_index > 0) Text() += ',';
  if (!open_.back().is_object) return {};
  HF_TRY_STATUS(AppendScalarText(text_, Record::String(record.name)));
  text_ += ':';
  return {};
}

Status Rebuilder::AddScalar(const Record& record) {
  if (!record.IsNumber()) return AppendScalarText(Text(), record);
  Text() += NumberText::Exact(record).view();
  return {};
}

void Rebuilder::OpenContainer(const Record& record, bool is_argument) {
  if (!open_.empty() && open_.back().is_object) {
    AppendNameStep(path_, record.name);
  } else if (!open_.empty()) {
    AppendIndexStep(path_, open_.back().next_index - 1);
  }
  const bool is_object = record.kind == Kind::kObject;
  const bool has_precision =
      !is_object && record.precision != Precision::kNone && record.children > 0;
  open_.push_back({record.children, 0, path_.size(), is_object, has_precision});
  if (has_precision && is_argument && verb_ != Verb::kAppend) {
    precision_ = record.precision;
  } else if (has_precision) {
    text_ += "[]";
    float_arrays_.push_back({path_, "", record.precision});
    in_float_array_ = true;
  }
  Text() += is_object ? '{' : '[';
}

void Rebuilder::CloseText(const Open& container) {
  Text() += container.is_object ? '}' : ']';
  if (!in_float_array_) return;
  HF_CHECK(container.has_precision);
  float_array_bytes_ += float_arrays_.back().path.size() + float_arrays_.back().text.size();
  in_float_array_ = false;
}

void Rebuilder::Leave() {
  HF_CHECK(open_.back().remaining == 0);
  open_.pop_back();
  if (!open_.empty()) path_.resize(open_.back().path_bytes);
}

Status Rebuilder::EndRecord() {
  while (open_.size() > created_ && open_.back().remaining == 0) {
    CloseText(open_.back());
    Leave();
  }
  if (open_.size() > created_) {
    // An array gets its precision together with its first element.
    const bool may_cut = !open_.back().has_precision || open_.back().next_index > 0;
    return may_cut && Bytes() >= MostTextBytesAt(path_) ? CutCommand() : Status();
  }
  argument_ends_.push_back(text_.size());
  if (verb_ != Verb::kAppend || open_.back().remaining == 0 || Bytes() >= kUsualCommandBytes ||
      argument_ends_.size() == kMostAppendedValues)
    HF_TRY_STATUS(Flush());
  while (!open_.empty() && open_.back().remaining == 0) Leave();
  created_ = open_.size();
  complete_ = open_.empty();
  return {};
}

Status Rebuilder::CutCommand() {
  HF_CHECK(created_ < open_.size() && open_.back().remaining > 0);
  for (size_t depth = open_.size(); depth > created_; --depth) CloseText(open_[depth - 1]);
  argument_ends_.push_back(text_.size());
  created_ = open_.size();
  return Flush();
}

Status Rebuilder::Flush() {
  HF_CHECK(verb_ != Verb::kNone && !in_float_array_);
  HF_CHECK(verb_ == Verb::kAppend || argument_ends_.size() == 1);
  std::vector<std::string_view> command = {verb_ == Verb::kAppend ? "JSON.ARRAPPEND" : "JSON.SET",
                                           key_, target_};
  size_t begin = 0;
  for (const size_t end : argument_ends_) {
    command.push_back(std::string_view(text_).substr(begin, end - begin));
    begin = end;
  }
  HF_CHECK(begin == text_.size());
  if (verb_ == Verb::kAddMember) command.emplace_back("NX");
  if (precision_ != Precision::kNone)
    command.insert(command.end(), {"FPHA", NameOfPrecision(precision_)});
  HF_TRY_STATUS(take_(command));
  for (const FloatArray& array : float_arrays_) {
    command = {"JSON.SET", key_, array.path, array.text, "FPHA", NameOfPrecision(array.precision)};
    HF_TRY_STATUS(take_(command));
  }
  verb_ = Verb::kNone;
  text_.clear();
  argument_ends_.clear();
  precision_ = Precision::kNone;
  float_arrays_.clear();
  float_array_bytes_ = 0;
  return {};
}

}  // namespace holdfast::memtable::json
