#include "engine/persistence/replay/element_commands.h"

#include <charconv>
#include <iterator>
#include <string>
#include <utility>
#include <vector>

#include "holdfast/check.h"
#include "holdfast/number.h"
#include "memtable/element.h"
#include "memtable/rdb/filling_command.h"

namespace holdfast {
namespace {

class ElementBatcher {
 public:
  explicit ElementBatcher(const FilledKey& key) : key_(key) {}

  void Add(const SortedElements::Element& element) {
    if (batch_.frames.empty()) {
      batch_.Reserve(2 * kBytes);
      batch_.frames.emplace_back();
      key_name_ = batch_.Keep(std::string(key_.name));
    }
    const std::string_view name = Copy(element.name);
    if (element.value) AddValue(name, *element.value);
    if (element.expiry_ms != memtable::kNoExpiry)
      expiries_.emplace_back(Copy(IntegerText(element.expiry_ms).view()), name);
    if (++items_ == memtable::kMostCommandItems) EndCommand();
  }

  bool empty() const { return batch_.frames.empty(); }
  // The key does not count, or a long key would be copied for every few elements.
  bool full() const {
    return batch_.held_bytes() >= kBytes + key_.name.size() || batch_.args.size() >= kArgs;
  }
  aof::LogBatch Take() {
    EndCommand();
    HF_CHECK(!batch_.groups.empty());
    return std::exchange(batch_, {});
  }

 private:
  static constexpr size_t kBytes = size_t{64} << 10;
  static constexpr size_t kArgs = 8192;

  std::string_view Copy(std::string_view bytes) {
    if (bytes.size() > batch_.Room().size()) return batch_.Keep(std::string(bytes));
    char* room = batch_.Room().data();
    batch_.Added(bytes.copy(room, bytes.size()));
    return {room, bytes.size()};
  }

  void AddValue(std::string_view name, std::string_view value) {
    if (key_.type == memtable::ValueType::kSortedSet) {
      char text[32];
      const char* end = std::to_chars(text, std::end(text), memtable::ReadScore(value.data())).ptr;
      args_.push_back(Copy({text, end}));
    }
    args_.push_back(name);
    if (key_.type == memtable::ValueType::kHash) args_.push_back(Copy(value));
  }

  void AddCommand(std::string_view name, std::span<const std::string_view> args) {
    batch_.groups.push_back({0, static_cast<uint32_t>(batch_.commands.size()), 1, 0});
    batch_.commands.push_back({static_cast<uint32_t>(batch_.args.size()),
                               static_cast<uint32_t>(2 + args.size()), key_.database});
    batch_.args.push_back(name);
    batch_.args.push_back(key_name_);
    batch_.args.insert(batch_.args.end(), args.begin(), args.end());
  }

  void EndCommand() {
    if (!args_.empty()) AddCommand(memtable::CommandThatFills(key_.type), args_);
    for (const auto& [time, field] : expiries_) {
      const std::string_view args[] = {time, "FIELDS", "1", field};
      AddCommand("HPEXPIREAT", args);
    }
    args_.clear();
    expiries_.clear();
    items_ = 0;
  }

  const FilledKey& key_;
  aof::LogBatch batch_;
  std::string_view key_name_;
  std::vector<std::string_view> args_;
  std::vector<std::pair<std::string_view, std::string_view>> expiries_;
  size_t items_ = 0;
};

}  // namespace

Status ForEachElementBatch(const FilledKey& key, SortedElements& elements,
                           const std::function<Status(aof::LogBatch)>& take) {
  ElementBatcher batcher(key);
  HF_TRY_STATUS(elements.ForEach([&](const SortedElements::Element& element) {
    batcher.Add(element);
    return batcher.full() ? take(batcher.Take()) : Status();
  }));
  return batcher.empty() ? Status() : take(batcher.Take());
}

}  // namespace holdfast
