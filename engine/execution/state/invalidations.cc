#include "engine/execution/state/invalidations.h"

#include <fmt/core.h>

#include <iterator>
#include <span>
#include <utility>

#include "engine/keyspace/locked_shards.h"
#include "engine/pubsub/registry.h"
#include "engine/session/clients.h"
#include "engine/session/tracking.h"
#include "holdfast/check.h"

namespace holdfast {

using commands::Session;
using mail::Letter;

namespace {

// An array of names, the same in both protocols.
class NameList {
 public:
  void Add(std::string_view name) {
    ++count_;
    fmt::format_to(std::back_inserter(text_), "${}\r\n{}\r\n", name.size(), name);
  }
  bool Empty() const { return count_ == 0; }
  BlockRef Text() const { return BlockRef::CopyOf(fmt::format("*{}\r\n{}", count_, text_)); }

 private:
  size_t count_ = 0;
  std::string text_;
};

void Put(const Session& session, Letter letter, mail::Wakeups& wakeups) {
  if (session.mailbox == nullptr) return;  // an embedded caller: it shares the store's memory
  // An embedded stream that does not read its invalidations is closed.
  if (session.mailbox->Overflows(pubsub::Registry::kMostWaitingBytes))
    return wakeups.Add(session.mailbox);
  letter.session = session.id;
  if (session.mailbox->Put(std::move(letter))) wakeups.Add(session.mailbox);
}

}  // namespace

void Invalidations::Take(keyspace::Shard& shard, std::string_view key, uint64_t author) {
  HF_DCHECK(shard.lock.Held());
  for (const uint64_t reader : shard.readers.Take(key))
    stale_.push_back({.reader = reader, .by_itself = reader == author, .key = std::string(key)});
}

void Invalidations::Changed(const keyspace::KeyHandle& key, uint64_t author) {
  Take(*key.shard, key.name(), author);
  if (!clients_.prefixes().Empty()) changed_.insert_or_assign(std::string(key.name()), author);
}

void Invalidations::Forgotten(keyspace::Shard& shard, std::string_view key) { Take(shard, key, 0); }

void Invalidations::AllChanged(keyspace::Keyspace& keyspace, uint64_t author) {
  for (keyspace::Shard& shard : keyspace.shards()) {
    if (shard.readers.keys() != 0) forgotten_.push_back(shard.readers.TakeAll());
  }
  stale_.clear();
  changed_.clear();
  all_changed_ = clients_.tracking() != 0;
  author_of_all_ = author;
}

void Invalidations::Deliver(mail::Wakeups& wakeups) {
  if (all_changed_) TellAll(wakeups);
  for (const StaleKey& stale : stale_) {
    NameList names;
    names.Add(stale.key);
    // Of those that it has read before it asked for BCAST it does not hear.
    const uint8_t without =
        stale.by_itself ? commands::kBroadcast | commands::kNoLoop : commands::kBroadcast;
    Tell(stale.reader, stale.by_itself, {commands::kTracks, without}, names.Text(), wakeups);
  }
  stale_.clear();
  if (!changed_.empty()) TellByPrefix(wakeups);
}

void Invalidations::TellAll(mail::Wakeups& wakeups) {
  all_changed_ = false;
  for (const uint64_t reader : clients_.TrackingIds())
    Tell(reader, reader == author_of_all_, {commands::kTracks, 0}, {}, wakeups);
}

// One message for each prefix, whose names are in order.
void Invalidations::TellByPrefix(mail::Wakeups& wakeups) {
  struct Message {
    uint64_t reader;
    BlockRef names;
    bool by_itself;
  };
  std::vector<Message> messages;
  clients_.prefixes().ForEach([&](std::string_view prefix, std::span<const uint64_t> readers) {
    for (const uint64_t reader : readers) {
      bool no_loop = false;
      clients_.VisitTracking(reader, [&no_loop](const Session& session) {
        no_loop = (TrackingFlags(session) & commands::kNoLoop) != 0;
      });
      NameList names;
      bool by_itself = false;
      for (auto at = changed_.lower_bound(prefix);
           at != changed_.end() && at->first.starts_with(prefix); ++at) {
        if (no_loop && at->second == reader) continue;
        names.Add(at->first);
        by_itself |= at->second == reader;
      }
      if (!names.Empty()) messages.push_back({reader, names.Text(), by_itself});
    }
  });
  changed_.clear();
  for (const Message& message : messages)
    Tell(message.reader, message.by_itself, {commands::kBroadcast, 0}, message.names, wakeups);
}

// `names` empty: all keys.
void Invalidations::Tell(uint64_t reader, bool by_itself, Flags wanted, const BlockRef& names,
                         mail::Wakeups& wakeups) {
  uint64_t redirect = 0;
  clients_.VisitTracking(reader, [&](Session& session) {
    const uint8_t flags = TrackingFlags(session);
    if ((flags & wanted.with) != wanted.with || (flags & wanted.without) != 0) return;
    redirect = session.shared.redirect.load(std::memory_order_relaxed);
    if (redirect != 0) return;
    const auto kind = by_itself ? Letter::Kind::kStaleByItself : Letter::Kind::kStale;
    Put(session, {.kind = kind, .text = names}, wakeups);
  });
  if (redirect == 0) return;
  const bool there = clients_.Visit(redirect, [&](const Session& session) {
    Put(session, {.kind = Letter::Kind::kStaleOfOther, .text = names}, wakeups);
  });
  if (there) return;
  clients_.VisitTracking(reader, [&](Session& session) {
    session.shared.tracking.fetch_or(commands::kBrokenRedirect, std::memory_order_relaxed);
    Put(session, {.kind = Letter::Kind::kRedirectBroken, .topic = redirect}, wakeups);
  });
}

void LimitReaders(keyspace::Keyspace& keyspace, commands::Clients& clients, int64_t most,
                  uint64_t random) {
  const auto full = [&] { return keyspace.tracking().Overfull(most); };
  if (!full()) [[likely]]
    return;
  Invalidations invalidations(clients);
  const std::span<keyspace::Shard> shards = keyspace.shards();
  for (size_t i = 0; i < shards.size() && full(); ++i) {
    keyspace::Shard& shard = shards[(random + i) % shards.size()];
    mail::Wakeups wakeups;  // sent once the lock is gone
    keyspace::LockedShards locks(keyspace);
    locks.LockOne(shard);
    while (full() && shard.readers.keys() > 0)
      invalidations.Forgotten(shard, shard.readers.PickKey(random));
    invalidations.Deliver(wakeups);
  }
}

}  // namespace holdfast
