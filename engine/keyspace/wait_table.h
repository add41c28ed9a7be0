// Lists the clients that wait for keys to change, as BLPOP does. Each shard has one table, under
// its lock, and a client is listed for every key that it waits for. The thread that changes a key
// serves its waiters in order of arrival, under the locks of the change. If it cannot serve one
// there, it tells that waiter to retry, and the waiter keeps its place.
//
// A waiter gets one reply, but several events may race to give it: a change of a key, the timeout
// on its own thread, CLIENT UNBLOCK, or the end of its connection. Claim succeeds only once, and
// the winner replies. A claimed waiter may still be listed in the tables of other shards. Other
// threads skip those entries, and the client's own thread removes them.
#pragma once

#include <atomic>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string_view>
#include <unordered_map>

#include "engine/keyspace/interest.h"
#include "engine/keyspace/key_name.h"

namespace holdfast::keyspace {

class Waiter {
 public:
  virtual ~Waiter() = default;
  // True for one caller alone. Any thread.
  bool Claim() { return !claimed_.exchange(true, std::memory_order_acq_rel); }
  bool claimed() const { return claimed_.load(std::memory_order_acquire); }

 private:
  std::atomic<bool> claimed_{false};
};

class WaitTable {
 public:
  // Who waits for a list gets nothing of a sorted set, so each kind has an order of its own: that
  // of arrival. What a kind is, its owner says.
  struct Place {
    uint8_t kind;
    uint64_t ticket;
    bool until_gone = false;  // its wait ends with the key, too
    auto operator<=>(const Place&) const = default;
  };

  explicit WaitTable(Interest& interest) : interest_(interest) {}
  // Tickets of one key grow with each who comes. Who names a key twice stands there once.
  void Add(int database, std::string_view key, Place place, std::shared_ptr<Waiter> waiter);
  void Remove(int database, std::string_view key, Place place);
  bool Has(int database, std::string_view key) const { return Find(database, key) != nullptr; }
  // The first who waits for the key behind `place`.
  struct Next {
    Place place;
    std::shared_ptr<Waiter> waiter;
  };
  std::optional<Next> Behind(int database, std::string_view key, Place place) const;
  // Keys of all databases.
  size_t keys() const { return queues_.size(); }
  size_t keys_until_gone() const { return keys_until_gone_; }  // whose end somebody waits for
  // Calls `visit(database, key)` for each key that somebody waits for.
  template <typename Visit>
  void ForEachKey(const Visit& visit) const {
    for (const auto& [name, queue] : queues_) visit(name.database, std::string_view(name.key));
  }

 private:
  struct Queue {
    std::map<Place, std::shared_ptr<Waiter>> waiters;
    size_t until_gone = 0;  // of them
  };
  const Queue* Find(int database, std::string_view key) const;

  Interest& interest_;
  std::unordered_map<KeyName, Queue, KeyName::Hash> queues_;
  size_t keys_until_gone_ = 0;
};

}  // namespace holdfast::keyspace
