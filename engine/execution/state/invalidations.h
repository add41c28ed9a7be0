// Collects the invalidation messages (CLIENT TRACKING) of one execution, under the locks of the
// changed keys, and puts them into the mailboxes of the clients' threads before those locks are
// released. So a client that reads a key after a change is registered after that change's message,
// and is notified of the next change.
//
// A Notifier owns it, and one thread uses it. Nothing here can fail.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "engine/keyspace/keyspace.h"
#include "engine/mail/mailbox.h"

namespace holdfast {

namespace commands {
class Clients;
}

class Invalidations {
 public:
  explicit Invalidations(commands::Clients& clients) : clients_(clients) {}
  Invalidations(const Invalidations&) = delete;
  Invalidations& operator=(const Invalidations&) = delete;

  // The key is another, or gone. `author`: the client whose command did it; 0: nobody's did.
  void Changed(const keyspace::KeyHandle& key, uint64_t author);
  // The shard forgets who has read the key: they hear of it as if it had changed.
  void Forgotten(keyspace::Shard& shard, std::string_view key);
  // The gate is held: all keys are others.
  void AllChanged(keyspace::Keyspace& keyspace, uint64_t author);

  // The caller sends `wakeups` once it holds no lock.
  void Deliver(mail::Wakeups& wakeups);
  // Without locks: after a FLUSHALL that can take long.
  void FreeForgotten() { forgotten_.clear(); }

 private:
  struct StaleKey {
    uint64_t reader;
    bool by_itself;
    std::string key;
  };
  void Take(keyspace::Shard& shard, std::string_view key, uint64_t author);
  void TellAll(mail::Wakeups& wakeups);
  void TellByPrefix(mail::Wakeups& wakeups);
  // To who has these flags, and not those.
  struct Flags {
    uint8_t with;
    uint8_t without;
  };
  void Tell(uint64_t reader, bool by_itself, Flags flags, const BlockRef& names,
            mail::Wakeups& wakeups);

  commands::Clients& clients_;
  std::vector<StaleKey> stale_;
  std::map<std::string, uint64_t, std::less<>> changed_;  // for BCAST: who did it last
  bool all_changed_ = false;
  uint64_t author_of_all_ = 0;
  std::vector<keyspace::TrackingTable::Readers> forgotten_;
};

// tracking-table-max-keys may have become less: forgets keys, and tells who has read them, until no
// more than so many are remembered (0: no limit) and they fit into their part of the memory limit.
// Which ones is up to `random`. By a thread that holds no lock.
void LimitReaders(keyspace::Keyspace& keyspace, commands::Clients& clients, int64_t most,
                  uint64_t random);

}  // namespace holdfast
