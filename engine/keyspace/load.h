// Cold keys on their way into memory (R10). A Load is the placeholder of one key in its shard: all
// who need the key share it, and while somebody holds it (a pin) what it brought stays: an entry is
// not evicted, the knowledge that the key is absent, or its header, is not forgotten.
//
// A Load can instead stand for some pieces of a collection. It keeps them while it is pinned, and
// the plans of commands put them into the tree.
//
// A LoadSet is what one caller needs for a command, or for a few commands to come: it counts what
// is still being read and tells the caller when nothing is. The caller then tries its command
// again.
//
// A Load is guarded by its shard's lock, except for what says otherwise. A LoadSet belongs to one
// thread; other threads only count it down.
#pragma once

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "engine/keyspace/cold_store.h"
#include "engine/keyspace/keyspace.h"
#include "engine/keyspace/residency.h"
#include "holdfast/result.h"
#include "memtable/tree/page_wants.h"

namespace holdfast::keyspace {

class LoadSet;

// Pieces of one tree that are read together.
struct PieceLoad {
  std::shared_ptr<const memtable::TreeHold> hold;
  memtable::ReadExtent extent = memtable::ReadExtent::kPiece;
  bool ahead = false;  // They are only read ahead, so a failure does not fail the command.
  std::vector<memtable::PieceRef> pieces;
  std::vector<memtable::TreePart> parts;  // They belong to the reading thread until it reports.

  uint64_t value_id() const { return hold->value()->id(); }
  // Reads the tier, so no lock is held.
  Status Read();
  // The same for kPiece without waiting for the disk. Returns false if Read has to do it.
  bool ReadCached();
};

struct Load {
  // Set once: any thread may read them.
  SpaceId space = 0;
  uint16_t shard = 0;
  memtable::KeyRef ref;  // `name` of it is this Load's
  std::string name;

  // What the read is to bring; set before it starts, not changed until it ends.
  Need need = Need::kValue;
  // A long value of another type is not fetched: what names it tells the type.
  std::optional<memtable::ValueType> type;
  // A longer string is not fetched with its row, so that its reader can reserve memory first.
  uint64_t most_value_bytes = UINT64_MAX;
  // If set: the key is in memory, and what is to be read is the value that this names. No row is
  // looked at, so no write of the key can be in the way.
  BlockRef reference;
  // The pipeline is going to need these long values next. They belong to the reading thread, which
  // asks the disk for them if it has to wait for `reference`.
  std::vector<BlockRef> next_references;
  // If this is set, the load has no key, and `shard` alone of the members above is valid.
  std::unique_ptr<PieceLoad> pieces;

  enum class State : uint8_t {
    kReading,
    kAbsent,     // the tier has no such key
    kHeader,     // `header` says what there is; the value was not fetched
    kInstalled,  // in memory since; wherever it went then, the tier need not be asked
    kFailed,     // `error` says why
  };
  State state = State::kReading;
  bool required = false;   // a caller that waits for the read cannot go on without it
  bool overtaken = false;  // written meanwhile, by somebody who did not wait for it
  struct FreeEntry {
    void operator()(memtable::Entry* entry) const;
  };
  std::unique_ptr<memtable::Entry, FreeEntry> header;
  Error error;
  uint32_t pins = 0;
  std::vector<std::shared_ptr<LoadSet>> waiting;
  // Whose to start its read is, or was, and where it stands in the list of those.
  const LoadSet* reader = nullptr;
  size_t reader_index = 0;

  ColdAddress address() const { return {space, ref.order(), name}; }
  void Settle(State now) {
    header.reset();
    state = now;
  }
};

class LoadListener {
 public:
  virtual ~LoadListener() = default;
  // Nothing of the set is being read any more. Any thread, under the set's mutex.
  virtual void OnLoaded() = 0;
};

class LoadSet : public std::enable_shared_from_this<LoadSet> {
 public:
  explicit LoadSet(LoadListener* listener) : listener_(listener) {}

  // What a key is for a command that needs so much of it. Its shard's lock is held. A load of the
  // key is pinned in any case.
  enum class Presence {
    kThere,   // in memory, or known to be nowhere: the command may look at it
    kCold,    // it has to be read: that is now part of this set
    kFailed,  // it was read in vain: `error` of the set says why
  };
  // For a command that finds keys while it runs: what Want would say to who needs the whole value.
  // Its shard's lock is held.
  struct Standing {
    bool there = true;
    bool loaded = false;  // somebody asked for it: who does not hold it may lose it any time
  };
  static Standing StandingOf(const Keyspace& keyspace, const KeyHandle& key);
  // `type`: a value of another one need not be at hand.
  Presence Want(Keyspace& keyspace, const KeyHandle& key, Need need,
                std::optional<memtable::ValueType> type = std::nullopt);

  // Wants the header of a key, unless its space has been flushed. No lock is held.
  void WantHeaderIn(Keyspace& keyspace, SpaceId space, std::string_view name);

  // Like Want, for a key of a later command of the pipeline, as far as the allowance for reading
  // ahead permits. Long values are not read, and all that is wanted from now on is optional.
  void WantAhead(Keyspace& keyspace, const KeyHandle& key, Need need);
  // Runs a plan if the key is in memory and its collection has cold parts, and adds what is missing
  // to this set. Its shard's lock is held.
  using Plan = std::function<void(memtable::PageWants&, const memtable::Entry&)>;
  Presence WantPages(Keyspace& keyspace, const KeyHandle& key, const Plan& plan);
  // The same for a later command of the pipeline, after WantAhead. It reads only a few pages.
  void WantPagesAhead(Keyspace& keyspace, const KeyHandle& key, const Plan& plan);
  // Runs the plan without starting any read. Returns true if it lacks nothing.
  static bool HasPages(Keyspace& keyspace, const KeyHandle& key, const Plan& plan);
  // The same, but it returns what the plan lacks. The plan may also take parts from `read`.
  static std::vector<memtable::MissingPart> MissingPages(Keyspace& keyspace, const KeyHandle& key,
                                                         const Plan& plan,
                                                         std::span<const PieceLoad> read = {});
  // Takes over the pieces that the set of the command's previous try has pinned.
  void InheritPieces(LoadSet& previous);
  // Values that are wanted from now on may be left in the tier if memory is short.
  void MakeOptional() { optional_ = true; }
  // Whether that has happened to a value.
  bool declined() const { return declined_.load(std::memory_order_relaxed); }
  // WantPages fails with kDenied if a plan lacks more bytes of one collection. 0 means no limit.
  void LimitPages(uint64_t bytes) { most_page_bytes_ = bytes; }
  // The values that the set requires may take so much together. Further ones are left in the tier,
  // and so is a string that is longer than `of_value`, until it is wanted again.
  void LimitValues(uint64_t together, uint64_t of_value) {
    most_required_bytes_ = together;
    most_value_bytes_ = of_value;
  }
  // If the first of those limits was exceeded, this returns the size of the values once, or else 0.
  uint64_t TakeExcess() {
    const uint64_t bytes = required_bytes_.load(std::memory_order_relaxed);
    return bytes > most_required_bytes_ ? required_bytes_.exchange(0) : 0;
  }
  // Keeps a key that is in memory there. Its shard's lock is held.
  void PinResident(Keyspace& keyspace, const KeyHandle& key);

  // No lock held. Starts what has to be read. Once: then the set wants nothing more.
  void Start(Keyspace& keyspace);
  // The same, but it first reads on this thread what the page cache has, for as long as `has_time`
  // agrees. It returns true if the set is ready then, and the listener is not told in that case.
  bool StartWithCached(Keyspace& keyspace, const std::function<bool()>& has_time);
  // The same, and waits until all is there, reading on this thread what nobody else reads.
  void ReadInPlace(Keyspace& keyspace);
  // Before the set is started, this reads what the page cache has. Returns true if that was all.
  bool ReadCached(Keyspace& keyspace, const std::function<bool()>& has_time);
  bool HasReads() const { return !to_read_.empty(); }  // It is false once the set is started.
  bool started() const { return started_; }
  bool Ready() const { return outstanding_.load(std::memory_order_acquire) == 0; }
  // Keys that leave memory as soon as they are unpinned, because eviction would never take them.
  enum class SendBack : uint8_t { kNone, kWithoutExpiry, kAll };
  // Lets go of everything. The listener is not told any more.
  void Release(Keyspace& keyspace, SendBack send_back = SendBack::kNone);
  // Unpins the keys of the first command, which has run, and keeps those that were wanted ahead.
  void ReleaseFirst(Keyspace& keyspace, SendBack send_back);
  bool HoldsFirst() const { return !pinned_.empty() && first_pins_ != 0; }
  // Whether the key is pinned by this set and its value is in memory. No lock is held.
  bool HoldsValue(Keyspace& keyspace, const KeyHandle& key) const;

  const Error& error() const { return error_; }

 private:
  friend class KeyInstaller;
  void CountDown();
  void Pin(std::shared_ptr<Load> load);
  static void Unpin(Keyspace& keyspace, Load& load, SendBack send_back);
  void Read(const std::shared_ptr<Load>& load, CountedBlock* reference);
  bool IsToRead(const Load& load) const;
  void Await(Load& load);
  Presence WantParts(Keyspace& keyspace, const KeyHandle& key,
                     std::span<const memtable::MissingPart> missing);

  std::vector<std::shared_ptr<Load>> pinned_;
  std::vector<std::shared_ptr<Load>> to_read_;
  std::vector<std::shared_ptr<const void>> kept_pages_;  // See Paging::KeepPages.
  Error error_;
  bool started_ = false;
  bool optional_ = false;
  uint64_t most_page_bytes_ = 0;
  uint64_t most_required_bytes_ = UINT64_MAX;
  uint64_t most_value_bytes_ = UINT64_MAX;
  std::atomic<uint64_t> required_bytes_{0};
  size_t first_pins_ = SIZE_MAX;            // how many of pinned_ belong to the first command
  uint64_t reserved_bytes_ = 0;             // of the allowance for reading ahead
  std::atomic<uint64_t> brought_bytes_{0};  // of optional values
  std::atomic<bool> declined_{false};
  std::atomic<int32_t> outstanding_{1};  // one for the caller, until Start
  std::mutex mutex_;                     // guards listener_, and who waits
  std::condition_variable ready_;
  LoadListener* listener_;
};

}  // namespace holdfast::keyspace
