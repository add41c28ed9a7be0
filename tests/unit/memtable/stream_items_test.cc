// Streams in both forms, entries and groups, against maps.
#include "memtable/stream/stream_items.h"

#include <gtest/gtest.h>

#include <iterator>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "holdfast/random.h"
#include "memtable/codec/listpack.h"
#include "memtable/stream/stream_groups.h"

namespace holdfast::memtable {
namespace {

constexpr HashSeed kStreamSeed{3, 4};
using Fields = std::vector<std::string>;

std::vector<std::string_view> Views(const Fields& fields) { return {fields.begin(), fields.end()}; }

// A key whose stream is changed as commands would.
struct StreamHolder {
  StreamHolder() {
    table.SetCollection(key, nullptr, ValueType::kStream, CollectionValue(EmptyRun()), kNoExpiry);
    Edit([](CollectionEditor& stream) { SetHead(stream, {}); });
  }
  Entry* entry() const { return table.Find(key); }
  CollectionView view() const { return CollectionView(entry()); }
  template <typename Change>
  void Edit(const Change& change) {
    CollectionEditor editor(table, key, entry(), kStreamSeed);
    change(editor);
    editor.Finish();
    ASSERT_EQ(table.allocated_bytes() - table.index_bytes(), entry()->AllocatedBytes());
  }
  void Append(const StreamId& id, const Fields& fields, const BlockLimits& limits = {}) {
    Edit([&](CollectionEditor& stream) {
      StreamHead head = HeadOf(stream.view());
      AppendEntry(stream, head, id, Views(fields), limits);
      SetHead(stream, head);
    });
  }

  Table table{{0, nullptr}};
  KeyRef key = MakeKeyRef(kStreamSeed, "k");
};

Fields FieldsOf(const StreamEntry& entry) {
  Fields fields;
  ForEachField(entry, [&](const char* name, const char* value) {
    fields.emplace_back(ElementText(ReadElement(name)).view());
    fields.emplace_back(ElementText(ReadElement(value)).view());
  });
  return fields;
}

using Entries = std::vector<std::pair<StreamId, Fields>>;

Entries Walked(const CollectionView& stream, const StreamId& first = {},
               const StreamId& last = kLastStreamId, bool backwards = false) {
  Entries entries;
  EntryWalk walk(stream, first, last, backwards);
  for (StreamEntry entry; walk.Next(entry);) entries.emplace_back(entry.id, FieldsOf(entry));
  return entries;
}

void ExpectWhole(const CollectionView& stream) {
  std::string before;
  stream.ForEachRun([&](std::string_view run) {
    ASSERT_TRUE(CheckRun(run, KindOf(ValueType::kStream)));
    ASSERT_GT(ItemsOfRun(run), 0);
    const std::string_view first = RecordOf(run.data() + kRunHeaderBytes);
    if (!before.empty()) {
      ASSERT_LT(RecordKey::Of(before).Compare(first) * -1, 0);
    }
    for (const char* item : ItemsIn(run, KindOf(ValueType::kStream))) before = RecordOf(item);
  });
}

TEST(StreamIdTest, NeighboursAndText) {
  EXPECT_EQ((StreamId{5, UINT64_MAX}.Next()), (StreamId{6, 0}));
  EXPECT_EQ((StreamId{5, 0}.Previous()), (StreamId{4, UINT64_MAX}));
  EXPECT_FALSE(kLastStreamId.Next());
  EXPECT_FALSE(StreamId().Previous());
  EXPECT_EQ(StreamIdText(kLastStreamId).view(), "18446744073709551615-18446744073709551615");
  for (uint64_t power = 1; power <= UINT64_MAX / 100; power *= 10) {
    for (const uint64_t number : {power - 1, power, power * 37}) {
      const std::string digits = std::to_string(number);
      EXPECT_EQ(StreamIdText({number, power}).view(), digits + "-" + std::to_string(power));
      EXPECT_EQ(StreamIdText({0, number}).view(), "0-" + digits);
    }
  }
}

// A block remembers how long Redis's node would be: made here as Redis makes it.
TEST(StreamBlockTest, KnowsTheLengthOfRedisNode) {
  const Fields names_differ = {"a", "1", "b", "x"};
  const std::vector<std::pair<StreamId, Fields>> entries = {
      {{1000, 5}, {"name", "7", "1", "hello"}},
      {{1000, 9}, {"name", "1234567", "1", std::string(300, 'x')}},
      {{2000, 0}, names_differ},
      {{9000000, 1}, {"name", "", "1", "-5"}},
  };
  ListpackWriter listpack;
  listpack.Append(static_cast<int64_t>(entries.size()));
  for (const char* element : {"0", "2", "name", "1", "0"}) listpack.Append(element);
  StreamHolder holder;
  for (const auto& [id, fields] : entries) {
    holder.Append(id, fields);
    const bool own = fields == names_differ;
    listpack.Append(own ? 0 : 2);
    listpack.Append(static_cast<int64_t>(id.ms - 1000));
    listpack.Append(static_cast<int64_t>(id.seq - 5));
    if (own) listpack.Append(2);
    for (size_t i = 0; i < fields.size(); ++i) {
      if (own || i % 2 == 1) listpack.Append(fields[i]);
    }
    listpack.Append(own ? 8 : 5);
  }
  ASSERT_EQ(BlocksOf(holder.view()), 1u);
  RecordWalk walk(holder.view(), BoundAt(holder.view(), RecordKey::Entries({}), false));
  EXPECT_EQ(BlockHeader::Of(walk.Next()).ListpackBytes(), listpack.size());
  EXPECT_EQ(Walked(holder.view()), entries);
}

TEST(StreamBlockTest, WhatIsNoBlockIsRefused) {
  const Fields fields = {"a", "1"};
  std::string block = BlockOf({7, 7}, Views(fields));
  ASSERT_TRUE(CheckBlock(block));
  EXPECT_FALSE(CheckBlock(block.substr(0, kBlockBytes)));
  EXPECT_FALSE(CheckBlock(block.substr(0, block.size() - 1)));
  EXPECT_FALSE(CheckBlock(block + '\0'));
  BlockHeader header = BlockHeader::Of(block);
  header.entries = 2;
  header.PutTo(block.data());
  EXPECT_FALSE(CheckBlock(block));
}

class StreamModelTest : public testing::TestWithParam<int> {
 protected:
  void Append() {
    last_.ms += random_.Below(3) == 0 ? random_.Below(100000) : 0;
    last_.seq = random_.Below(4) == 0 ? last_.seq + 1 + random_.Below(1000) : last_.seq + 1;
    Fields fields;
    const uint64_t pairs = random_.Below(10) == 0 ? 1 + random_.Below(4) : 2;
    for (uint64_t i = 0; i < pairs; ++i) {
      fields.push_back("f" + std::to_string(i));
      fields.push_back(random_.Below(2) == 0 ? std::to_string(random_.Below(100000))
                                             : std::string(random_.Below(GetParam()), 'v'));
    }
    holder_.Append(last_, fields, {.bytes = 4096, .entries = 20});
    model_[last_] = fields;
  }
  StreamId Any() {
    if (model_.empty()) return {1, 1};
    return std::next(model_.begin(), static_cast<ptrdiff_t>(random_.Below(model_.size())))->first;
  }
  void Erase() {
    const StreamId id = Any();
    holder_.Edit([&](CollectionEditor& stream) {
      StreamHead head = HeadOf(stream.view());
      ASSERT_EQ(EraseEntry(stream, head, id), model_.erase(id) == 1);
      ASSERT_FALSE(EraseEntry(stream, head, id));
      SetHead(stream, head);
    });
  }
  void Trim() {
    StreamTrim trim;
    trim.min_id = Any();
    if (random_.Below(2) == 0) trim.max_length = random_.Below(model_.size() + 10);
    holder_.Edit([&](CollectionEditor& stream) {
      StreamHead head = HeadOf(stream.view());
      const uint64_t gone = TrimEntries(stream, head, trim, PlanTrim(stream.view(), head, trim));
      SetHead(stream, head);
      uint64_t wanted = 0;
      while (!model_.empty() && (trim.max_length ? model_.size() > *trim.max_length
                                                 : model_.begin()->first < trim.min_id)) {
        model_.erase(model_.begin());
        ++wanted;
      }
      ASSERT_EQ(gone, wanted);
    });
  }
  // As a reply, a snapshot or COPY does.
  void Share() {
    const Collection* large = holder_.view().object();
    if (large == nullptr) return;
    if (shares_.size() == 3) shares_.erase(shares_.begin());
    shares_.emplace_back(std::make_unique<Collection>(*large),
                         Entries(model_.begin(), model_.end()));
  }
  void Compare() {
    const CollectionView view = holder_.view();
    ExpectWhole(view);
    for (const auto& [share, was] : shares_) ASSERT_EQ(Walked(CollectionView(*share)), was);
    Entries all(model_.begin(), model_.end());
    ASSERT_EQ(Walked(view), all);
    ASSERT_EQ(holder_.entry()->Size(), all.size());
    StreamId from = Any();
    StreamId to = Any();
    if (to < from) std::swap(from, to);
    const Entries part(model_.lower_bound(from), model_.upper_bound(to));
    ASSERT_EQ(Walked(view, from, to), part);
    ASSERT_EQ(Walked(view, from, to, true), Entries(part.rbegin(), part.rend()));
    ASSERT_EQ(HasEntry(view, from), model_.contains(from));
  }

  StreamHolder holder_;
  SeededRandom random_{static_cast<uint64_t>(GetParam())};
  StreamId last_{5, 0};
  std::map<StreamId, Fields> model_;
  std::vector<std::pair<std::unique_ptr<Collection>, Entries>> shares_;
};

TEST_P(StreamModelTest, EntriesEqualTheModel) {
  for (int round = 0; round < 200; ++round) {
    for (uint64_t i = random_.Below(60); i > 0; --i) Append();
    for (uint64_t i = random_.Below(20); i > 0; --i) Erase();
    if (random_.Below(8) == 0) Trim();
    if (random_.Below(4) == 0) Share();
    Compare();
    if (HasFatalFailure()) return;
  }
  EXPECT_NE(holder_.entry()->object(), nullptr);
}

INSTANTIATE_TEST_SUITE_P(Values, StreamModelTest, testing::Values(1, 30, 700));

TEST(StreamItemsTest, RoughTrimTakesWholeBlocks) {
  StreamHolder holder;
  for (uint64_t i = 1; i <= 1000; ++i) holder.Append({i, 0}, {"a", "1"});
  EXPECT_EQ(BlocksOf(holder.view()), 10u);
  const auto trim = [&](const StreamTrim& wanted) {
    uint64_t gone = 0;
    holder.Edit([&](CollectionEditor& stream) {
      StreamHead head = HeadOf(stream.view());
      gone = TrimEntries(stream, head, wanted, PlanTrim(stream.view(), head, wanted));
      SetHead(stream, head);
    });
    return gone;
  };
  EXPECT_EQ(trim({.max_length = 555, .min_id = {}, .whole_blocks = true}), 400u);
  EXPECT_EQ(trim({.max_length = 0, .min_id = {}, .whole_blocks = true, .limit = 150}), 100u);
  EXPECT_EQ(trim({.max_length = {}, .min_id = {600, 1}, .whole_blocks = true}), 100u);
  EXPECT_EQ(trim({.max_length = {}, .min_id = {700, 0}, .whole_blocks = true}), 0u);
  EXPECT_EQ(trim({.max_length = {}, .min_id = {700, 0}}), 99u);
  EXPECT_EQ(FirstEntryId(holder.view()), (StreamId{700, 0}));
  EXPECT_EQ(LastEntryId(holder.view()), (StreamId{1000, 0}));
}

// ---- groups

struct GroupModel {
  std::map<std::string, uint64_t> consumers;  // and how many they have pending
  std::map<StreamId, std::string> pending;
};

using Deliveries = std::vector<std::tuple<StreamId, int64_t, uint64_t>>;

Deliveries WalkedOf(const CollectionView& stream, const StreamConsumer& consumer,
                    const StreamId& first = {}, const StreamId& last = kLastStreamId) {
  Deliveries found;
  ConsumerPendingWalk walk(stream, consumer, first, last);
  for (PendingEntry entry; walk.Next(entry);)
    found.emplace_back(entry.id, entry.delivered_ms, entry.deliveries);
  return found;
}

// Returns the same, taken from the group's list.
Deliveries FilteredOf(const CollectionView& stream, const StreamConsumer& consumer,
                      const StreamId& first = {}, const StreamId& last = kLastStreamId) {
  Deliveries found;
  PendingWalk walk(stream, consumer.group, first);
  for (PendingEntry entry; walk.Next(entry) && entry.id <= last;) {
    if (entry.consumer == consumer.number)
      found.emplace_back(entry.id, entry.delivered_ms, entry.deliveries);
  }
  return found;
}

class StreamGroupsTest : public testing::Test {
 protected:
  void AddOrErase(const std::string& name) {
    holder_.Edit([&](CollectionEditor& stream) {
      const auto group = FindGroup(stream.view(), name);
      ASSERT_EQ(group.has_value(), model_.contains(name));
      if (!group) {
        AddGroup(stream, name, {3, 4}, kUnknownReads);
        model_[name];
      } else if (random_.Below(20) == 0) {
        EraseGroup(stream, *group);
        model_.erase(name);
      }
    });
  }
  void Deliver(const std::string& name, GroupModel& model) {
    const std::string consumer = "c" + std::to_string(random_.Below(30));
    holder_.Edit([&](CollectionEditor& stream) {
      StreamGroup group = *FindGroup(stream.view(), name);
      group.name = name;
      auto taker = FindConsumer(stream.view(), group.number, consumer);
      ASSERT_EQ(taker.has_value(), model.consumers.contains(consumer));
      if (!taker) taker = AddConsumer(stream, group, consumer, 77);
      for (uint64_t i = random_.Below(50); i > 0; --i) {
        const StreamId id{random_.Below(2000), random_.Below(2)};
        if (FindPending(stream.view(), group.number, id)) continue;
        PutPending(stream, group.number, {id, 5, 6, taker->number});
        ++taker->pending;
        ++group.pending;
        model.pending[id] = consumer;
      }
      model.consumers[consumer] = taker->pending;
      PutConsumer(stream, *taker);
      PutGroup(stream, group);
    });
  }
  void EraseOne(const std::string& name, GroupModel& model) {
    if (model.consumers.empty()) return;
    const std::string consumer = model.consumers.begin()->first;
    holder_.Edit([&](CollectionEditor& stream) {
      StreamGroup group = *FindGroup(stream.view(), name);
      group.name = name;
      EraseConsumer(stream, group, *FindConsumer(stream.view(), group.number, consumer));
      PutGroup(stream, group);
    });
    model.consumers.erase(consumer);
    std::erase_if(model.pending, [&](const auto& entry) { return entry.second == consumer; });
  }
  void Compare() const {
    const CollectionView view = holder_.view();
    ExpectWhole(view);
    const std::vector<StreamGroup> groups = GroupsOf(view);
    ASSERT_EQ(groups.size(), model_.size());
    ASSERT_EQ(HeadOf(view).groups, model_.size());
    size_t at = 0;
    for (const auto& [name, model] : model_) {
      const StreamGroup& group = groups[at++];
      ASSERT_EQ(group.name, name);
      ASSERT_EQ(group.pending, model.pending.size());
      std::map<std::string, uint64_t> consumers;
      for (const StreamConsumer& consumer : ConsumersOf(view, group.number))
        consumers[std::string(consumer.name)] = consumer.pending;
      ASSERT_EQ(consumers, model.consumers);
      std::map<StreamId, std::string> pending;
      PendingWalk walk(view, group.number, {});
      for (PendingEntry entry; walk.Next(entry);)
        pending[entry.id] = ConsumerAt(view, group.number, entry.consumer)->name;
      ASSERT_EQ(pending, model.pending);
      for (const StreamConsumer& consumer : ConsumersOf(view, group.number)) {
        ASSERT_TRUE(IsIndexed(view, consumer));
        ASSERT_EQ(WalkedOf(view, consumer), FilteredOf(view, consumer));
      }
      const auto last = LastPending(view, group.number);
      ASSERT_EQ(last.has_value(), !pending.empty());
      if (last) {
        ASSERT_EQ(last->id, pending.rbegin()->first);
      }
    }
  }

  StreamHolder holder_;
  SeededRandom random_{8};
  std::map<std::string, GroupModel> model_;
};

TEST_F(StreamGroupsTest, GroupsEqualTheModel) {
  for (uint64_t i = 1; i <= 300; ++i) holder_.Append({i, 0}, {"a", "1"});
  for (int round = 0; round < 400; ++round) {
    const std::string name = std::string(random_.Below(9), 'g') + std::to_string(random_.Below(3));
    AddOrErase(name);
    if (const auto found = model_.find(name); found != model_.end()) {
      Deliver(name, found->second);
      if (random_.Below(5) == 0) EraseOne(name, found->second);
    }
    if (round % 10 == 9) Compare();
    if (HasFatalFailure()) return;
  }
  EXPECT_EQ(Walked(holder_.view()).size(), 300u);
}

// Numbers are given away once, then those that are free.
TEST_F(StreamGroupsTest, NumbersComeRound) {
  holder_.Edit([](CollectionEditor& stream) {
    AddGroup(stream, "first", {}, 0);
    StreamHead head = HeadOf(stream.view());
    head.next_group = UINT32_MAX - 1;
    SetHead(stream, head);
    StreamGroup last = AddGroup(stream, "last", {}, 0);
    EXPECT_EQ(last.number, UINT32_MAX - 1);
    EXPECT_EQ(AddGroup(stream, "next", {}, 0).number, 1u);
    StreamConsumer consumer = AddConsumer(stream, last, "a", 1);
    EXPECT_EQ(consumer.number, 0u);
    PutGroup(stream, last);
  });
  EXPECT_EQ(GroupsOf(holder_.view()).size(), 3u);
}

// ---- the index of pending entries

// The parameter is the number of IDs. A few keep the stream packed, and many make it a tree.
class PendingIndexTest : public testing::TestWithParam<uint64_t> {
 protected:
  static constexpr uint32_t kConsumers = 3;

  // The stream begins as an earlier version stored it, without an index.
  PendingIndexTest() {
    holder_.Edit([&](CollectionEditor& stream) {
      group_ = AddGroup(stream, "g", {}, 0);
      for (const std::string_view name : {"a", "b", "c"})
        consumers_.push_back(AddConsumer(stream, group_, name, 0));
    });
    for (uint64_t i = 0; i < GetParam(); ++i)
      Put({{i, 0}, 5, 1, static_cast<uint32_t>(i % kConsumers)});
    holder_.Edit([&](CollectionEditor& stream) {
      const auto [from, to] = RecordsOfGroup(group_.number).back();
      EraseRecords(stream, RecordsBefore(stream.view(), from), RecordsBefore(stream.view(), to));
    });
  }
  void Put(const PendingEntry& entry) {
    holder_.Edit(
        [&](CollectionEditor& stream) { CountOff(PutPending(stream, group_.number, entry)); });
    ++consumers_[entry.consumer].pending;
    ++group_.pending;
  }
  void Erase(const StreamId& id) {
    holder_.Edit(
        [&](CollectionEditor& stream) { CountOff(ErasePending(stream, group_.number, id)); });
  }
  void CountOff(const std::optional<PendingEntry>& entry) {
    if (!entry) return;
    --consumers_[entry->consumer].pending;
    --group_.pending;
  }
  StreamId RandomId() { return {random_.Below(GetParam()), 0}; }
  void ExpectWalksAgree() {
    const CollectionView view = holder_.view();
    for (const StreamConsumer& consumer : consumers_) {
      const StreamId first = RandomId();
      const StreamId last = RandomId();
      ASSERT_EQ(WalkedOf(view, consumer), FilteredOf(view, consumer));
      ASSERT_EQ(WalkedOf(view, consumer, first, last), FilteredOf(view, consumer, first, last));
    }
  }

  StreamHolder holder_;
  SeededRandom random_{9};
  StreamGroup group_;
  std::vector<StreamConsumer> consumers_;
};

TEST_P(PendingIndexTest, OldEntriesAreFoundAndJoinTheIndexWhenTheyChange) {
  for (const StreamConsumer& consumer : consumers_)
    ASSERT_FALSE(IsIndexed(holder_.view(), consumer));
  for (uint64_t i = 0; i < GetParam(); ++i) {
    if (i % (GetParam() / 12) == 0) {
      ASSERT_NO_FATAL_FAILURE(ExpectWalksAgree());
    }
    for (const StreamId& id : {StreamId{i, 0}, RandomId()}) {
      if (random_.Below(4) == 0) {
        Erase(id);
      } else {
        Put({id, static_cast<int64_t>(i), i + 1, static_cast<uint32_t>(random_.Below(kConsumers))});
      }
    }
  }
  ExpectWhole(holder_.view());
  ExpectWalksAgree();
  for (const StreamConsumer& consumer : consumers_)
    EXPECT_TRUE(IsIndexed(holder_.view(), consumer));
}

TEST_P(PendingIndexTest, APartlyIndexedConsumerIsErasedCompletely) {
  const uint64_t before = holder_.view().size();
  const uint64_t own = consumers_[1].pending;
  Put({{1, 1}, 5, 1, 1});
  holder_.Edit([&](CollectionEditor& stream) { EraseConsumer(stream, group_, consumers_[1]); });
  EXPECT_EQ(holder_.view().size(), before - own - 2);  // A consumer has two records of its own.
  EXPECT_EQ(FilteredOf(holder_.view(), consumers_[1]), Deliveries());
}

INSTANTIATE_TEST_SUITE_P(Ids, PendingIndexTest, testing::Values(12, 600));

// One stream gets its pending entries in batches, and the other gets them one by one.
class PendingBatchTest : public testing::Test {
 protected:
  PendingBatchTest() {
    for (StreamHolder* holder : {&batched_, &single_}) holder->Append({1, 0}, {"f", "v"});
  }
  // Gives the consumer every `step`th ID of the range, and returns how many were pending before.
  size_t Put(uint32_t consumer, uint64_t first, uint64_t end, uint64_t step = 1) {
    PendingEntry entry{.id = {}, .delivered_ms = ++now_ms_, .consumer = consumer};
    std::vector<StreamId> ids;
    std::vector<std::pair<StreamId, uint32_t>> expected;
    single_.Edit([&](CollectionEditor& stream) {
      for (uint64_t ms = first; ms < end; ms += step) {
        entry.id = ids.emplace_back(ms, 0);
        if (const auto before = PutPending(stream, 0, entry))
          expected.emplace_back(before->id, before->consumer);
      }
    });
    std::vector<std::pair<StreamId, uint32_t>> replaced;
    batched_.Edit([&](CollectionEditor& stream) {
      for (const PendingEntry& before : PutAllPending(stream, 0, ids, entry))
        replaced.emplace_back(before.id, before.consumer);
    });
    EXPECT_EQ(replaced, expected);
    ExpectWhole(batched_.view());
    EXPECT_TRUE(FoundRecords(batched_.view()) == FoundRecords(single_.view()));
    return replaced.size();
  }
  void Erase(uint64_t first, uint64_t end) {
    for (StreamHolder* holder : {&batched_, &single_}) {
      holder->Edit([&](CollectionEditor& stream) {
        for (uint64_t ms = first; ms < end; ++ms) ErasePending(stream, 0, {ms, 0});
      });
    }
  }
  // Returns the records that a search finds, which excludes any that lie in the wrong page.
  static Fields FoundRecords(const CollectionView& stream) {
    Fields records;
    RecordWalk walk(stream, BoundAtRank(stream, 0));
    for (std::string_view record = walk.Next(); !record.empty(); record = walk.Next()) {
      if (FindRecord(stream, RecordKey::Of(record))) records.emplace_back(record);
    }
    return records;
  }

  StreamHolder batched_;
  StreamHolder single_;
  int64_t now_ms_ = 0;
};

TEST_F(PendingBatchTest, ABatchCrossesPagesAndMeetsPendingEntries) {
  EXPECT_EQ(Put(0, 100, 110, 2), 0u);
  EXPECT_EQ(Put(1, 90, 120), 5u);
  ASSERT_EQ(batched_.view().object(), nullptr);
  EXPECT_EQ(Put(2, 200, 900, 7), 0u);
  ASSERT_NE(batched_.view().object(), nullptr);
  EXPECT_EQ(Put(1, 1, 1000), 130u);
  EXPECT_EQ(Put(0, 900, 1300), 100u);
}

// A page keeps its search key when its first records are erased.
TEST_F(PendingBatchTest, ABatchIsDividedAtTheSearchKeyOfAPage) {
  Put(0, 1, 400);
  for (uint64_t first = 1; first < 380; first += 7) {
    Erase(first, first + 20);
    ASSERT_EQ(Put(0, first, first + 20), 0u);
  }
}

TEST_F(PendingBatchTest, GrowingListsFillTheirPages) {
  constexpr uint64_t kEntries = 2400;
  for (uint64_t i = 0; i < kEntries / 100; ++i) Put(i % 2, 100 * i, 100 * (i + 1));
  const uint64_t full_pages = 2 * kEntries / (kMostPageBytes / (1 + kPendingBytes));
  for (const StreamHolder* holder : {&batched_, &single_})
    EXPECT_LE(holder->view().object()->pages.pages(), full_pages * 11 / 10);
}

TEST(PendingIndexCheckTest, LengthAndOrderAreChecked) {
  const auto check = [](const Fields& records) {
    std::string run = EmptyRun();
    PutItemsOfRun(run.data(), records.size());
    for (const std::string& record : records) {
      const ElementCode code(record);
      run.resize(run.size() + code.size());
      code.CopyTo(run.data() + run.size() - code.size());
    }
    return CheckRun(run, KindOf(ValueType::kStream));
  };
  const auto record = [](RecordTag tag, char fill, size_t bytes = kPendingBytes) {
    return static_cast<char>(tag) + std::string(bytes - 1, fill);
  };
  const std::string pending = record(RecordTag::kPending, 'z');
  const std::string low = record(RecordTag::kIndexed, 'a');
  const std::string high = record(RecordTag::kIndexed, 'b');
  const std::string block = BlockOf({1, 0}, Views({"f", "v"}));
  EXPECT_TRUE(check({pending, low, high, block}));
  for (const Fields& wrong :
       std::vector<Fields>{{low, pending}, {high, low}, {low, low}, {block, low}})
    EXPECT_FALSE(check(wrong));
  for (const size_t bytes : {size_t{1}, kPendingBytes - 1, kPendingBytes + 1})
    EXPECT_FALSE(check({record(RecordTag::kIndexed, 'a', bytes)}));
}

}  // namespace
}  // namespace holdfast::memtable
