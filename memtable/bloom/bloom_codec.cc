// The codec of Bloom filters (memtable/rdb/type_codec.h).
#include <array>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "holdfast/check.h"
#include "holdfast/number.h"
#include "holdfast/text.h"
#include "memtable/bloom/pages.h"
#include "memtable/bloom/rdb.h"
#include "memtable/pack_limits.h"
#include "memtable/rdb/type_codec.h"

namespace holdfast::memtable {
namespace bloom {
namespace {

class LoadCommand {
 public:
  explicit LoadCommand(std::string_view key) : args_{"BF.LOADCHUNK", key} {}

  // `end` is the number of the layers' bytes up to the end of the data, which is 0 for the header.
  std::span<const std::string_view> With(uint64_t end, std::string_view data) {
    args_[2] = iterator_.emplace(static_cast<int64_t>(end + 1)).view();
    args_[3] = data;
    return args_;
  }

 private:
  std::array<std::string_view, 4> args_;
  std::optional<IntegerText> iterator_;
};

// This is a first pass over the value, which checks all of it. The reader does not move.
Result<std::string> FindRdbHeader(const ModuleId& id, ModuleReader& in) {
  std::string header;
  HF_TRY_STATUS(in.LookAhead([&](ModuleReader& ahead) -> Status {
    RdbChunks chunks(id, ahead);
    while (!HF_TRY(chunks.Next()).empty()) continue;
    header = chunks.header();
    return {};
  }));
  return header;
}

class CommandsFromRdb final : public ValueCommands {
 public:
  CommandsFromRdb(const ModuleId& id, ModuleReader& in, std::string_view key, std::string header)
      : chunks_(id, in), command_(key), header_(std::move(header)) {}

  Result<std::span<const std::string_view>> Next() override {
    if (!std::exchange(has_begun_, true)) return command_.With(0, header_);
    while (true) {
      const std::string_view chunk = HF_TRY(chunks_.Next());
      if (chunk.empty()) return std::span<const std::string_view>();
      if (!AreZeros(chunk)) return command_.With(chunks_.offset(), chunk);
    }
  }

 private:
  RdbChunks chunks_;
  LoadCommand command_;
  const std::string header_;
  bool has_begun_ = false;
};

Result<std::unique_ptr<ValueCommands>> ReadFilterCommands(const ModuleId& id, ModuleReader& in,
                                                          std::string_view key) {
  std::string header = HF_TRY(FindRdbHeader(id, in));
  return std::make_unique<CommandsFromRdb>(id, in, key, std::move(header));
}

Result<CollectionValue> ReadFilterValue(const ModuleId& id, ModuleReader& in) {
  const std::string header = HF_TRY(FindRdbHeader(id, in));
  auto filter = std::make_unique<Collection>();
  CollectionEditor editor(*filter, PageOrder::Of(ValueType::kBloom, {}));
  Create(editor, Header(header));
  for (RdbChunks chunks(id, in);;) {
    const uint64_t first = header.size() + chunks.offset();
    const std::string_view chunk = HF_TRY(chunks.Next());
    if (chunk.empty()) break;
    WriteBytes(editor, first, chunk);
  }
  const uint64_t size = filter->pages.items();
  if (!FitsPack(ValueType::kBloom, size, kRunHeaderBytes + size))
    return CollectionValue(std::move(filter));
  return CollectionValue(BlockRef::Adopt(MakeBlock(JoinedRun(filter->pages, 0))));
}

// Calls `take(end, data)` for the header and for each chunk that has a set bit, as LoadCommand
// takes them.
template <typename Take>
Status ForEachChunkToLoad(const CollectionView& filter, const Take& take) {
  const std::string header_bytes = HF_TRY(ReadHeader(filter));
  const Header header(header_bytes);
  uint64_t end = 0;
  HF_TRY_STATUS(take(end, header_bytes));
  const auto take_chunk = [&](std::string_view chunk) -> Status {
    end += chunk.size();
    return AreZeros(chunk) ? Status() : take(end, chunk);
  };
  for (size_t i = 0; i < header.layers(); ++i)
    HF_TRY_STATUS(ForEachChunk(filter, header.size() + end, header.layer(i).bytes, take_chunk));
  HF_CHECK(header.size() + end == filter.size());
  return {};
}

Status RewriteFilter(std::string_view key, const CollectionView& filter, const TakeCommand& take) {
  LoadCommand command(key);
  return ForEachChunkToLoad(
      filter, [&](uint64_t end, std::string_view data) { return take(command.With(end, data)); });
}

Status DigestFilter(const CollectionView& filter, const TakePart& take) {
  return ForEachChunkToLoad(filter, [&take](uint64_t end, std::string_view data) -> Status {
    HF_TRY_STATUS(take(IntegerText(static_cast<int64_t>(end)).view()));
    return take(data);
  });
}

// Every creation is logged as BF.LOADCHUNK of the header.
bool CreatesPagedFilter(std::span<const std::string_view> args) {
  if (args.size() != 4 || args[2] != "1" || !EqualIgnoringCase(args[0], "bf.loadchunk"))
    return false;
  const std::optional<Header> header = Header::Check(args[3]);
  return header && header->Has(kPaged);
}

}  // namespace
}  // namespace bloom

const TypeCodec& BloomCodec() {
  static constexpr std::string_view kNames[] = {bloom::kRedisTypeName, bloom::kPagedTypeName};
  static constexpr TypeCodec kCodec{.module_names = kNames,
                                    .write = bloom::WriteToRdb,
                                    .read_commands = bloom::ReadFilterCommands,
                                    .read_value = bloom::ReadFilterValue,
                                    .rewrite = bloom::RewriteFilter,
                                    .digest = bloom::DigestFilter,
                                    .needs_holdfast = bloom::CreatesPagedFilter};
  return kCodec;
}

}  // namespace holdfast::memtable
