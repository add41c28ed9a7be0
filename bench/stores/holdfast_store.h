// An embedded Holdfast as a ComparedStore, with clients for Execute and for the typed commands.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "bench/stores/compared_store.h"
#include "holdfast/check.h"
#include "holdfast/commands/strings.h"
#include "holdfast/db.h"
#include "holdfast/reply.h"

namespace holdfast::bench {

class ExecuteClient final : public StoreClient {
 public:
  explicit ExecuteClient(Db& db) : session_(db.NewSession()) {}

  void Get(std::span<const Record> records, std::span<std::string> values) override {
    if (records.size() == 1) {
      values[0] = session_->Execute({"GET", records[0].key()}).text;
      return;
    }
    std::vector<Reply> replies = ExecuteAll("GET", 2, records);
    for (size_t i = 0; i < records.size(); ++i) values[i] = std::move(replies[i].text);
  }

  void Set(std::span<const Record> records) override {
    if (records.size() == 1) {
      HF_CHECK(!session_->Execute({"SET", records[0].key(), records[0].value()}).IsError());
      return;
    }
    for (const Reply& reply : ExecuteAll("SET", 3, records)) HF_CHECK(!reply.IsError());
  }

 private:
  std::vector<Reply> ExecuteAll(std::string_view name, size_t arity,
                                std::span<const Record> records) {
    for (size_t i = 0; i < records.size(); ++i) {
      words_[i] = {name, records[i].key(), records[i].value()};
      commands_[i] = {words_[i].data(), arity};
    }
    return session_->ExecuteAll({commands_.data(), records.size()});
  }

  const std::unique_ptr<DbSession> session_;
  std::array<std::array<std::string_view, 3>, kBatchSize> words_;
  std::array<std::span<const std::string_view>, kBatchSize> commands_;
};

class TypedClient final : public StoreClient {
 public:
  explicit TypedClient(Db& db) : session_(db.NewSession()) {}

  void Get(std::span<const Record> records, std::span<std::string> values) override {
    if (records.size() > 1) return GetAll(records, values, std::make_index_sequence<kBatchSize>());
    values[0] = session_->Run(cmd::Get(records[0].key())).value().value();
  }

  void Set(std::span<const Record> records) override {
    if (records.size() > 1) return SetAll(records, std::make_index_sequence<kBatchSize>());
    HF_CHECK(session_->Run(cmd::Set(records[0].key(), records[0].value())).has_value());
  }

 private:
  template <size_t... kIndex>
  void GetAll(std::span<const Record> records, std::span<std::string> values,
              std::index_sequence<kIndex...>) {
    auto results = session_->RunAll(cmd::Get(records[kIndex].key())...);
    ((values[kIndex] = std::move(std::get<kIndex>(results).value().value())), ...);
  }

  template <size_t... kIndex>
  void SetAll(std::span<const Record> records, std::index_sequence<kIndex...>) {
    const auto results =
        session_->RunAll(cmd::Set(records[kIndex].key(), records[kIndex].value())...);
    HF_CHECK((std::get<kIndex>(results).has_value() && ...));
  }

  const std::unique_ptr<DbSession> session_;
};

class HoldfastStore final : public ComparedStore {
 public:
  HoldfastStore(const std::string& directory, uint64_t keys)
      : db_(Db::Open({.directory = directory,
                      .settings = {{"appendonly", "yes"},
                                   {"appendfsync", "everysec"},
                                   {"save", ""},
                                   {"auto-aof-rewrite-percentage", "0"}}})
                .value()) {
    ExecuteClient client(*db_);
    std::array<Record, kBatchSize> records;
    for (uint64_t first = 0; first < keys; first += kBatchSize) {
      const size_t count = std::min<uint64_t>(kBatchSize, keys - first);
      for (size_t i = 0; i < count; ++i) records[i] = Record(first + i);
      client.Set({records.data(), count});
    }
  }
  // Without the flush, closing the store would write a snapshot of all keys.
  ~HoldfastStore() override { db_->NewSession()->Execute({"FLUSHALL"}); }

  std::unique_ptr<StoreClient> NewClient() override {
    return std::make_unique<ExecuteClient>(*db_);
  }
  std::unique_ptr<StoreClient> NewTypedClient() { return std::make_unique<TypedClient>(*db_); }
  std::string_view durability() const override {
    return "The AOF is written before each reply and synced every second (appendfsync everysec). "
           "Writes survive a crash of the process. A power failure loses about a second of them.";
  }

 private:
  const std::unique_ptr<Db> db_;
};

}  // namespace holdfast::bench
