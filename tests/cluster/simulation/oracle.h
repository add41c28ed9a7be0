// Makes up the clients' operations, and checks every reply against all that were released before.
//
// Each write has a unique token. A sequence is a key to which tokens are only appended, so every
// reply tells which token lies at which place. Two sequences and a counter, called the pair, change
// only together, in a transaction or a script. A claim is a sequence of at most one token, which is
// written with SET NX. A timed key is written once and then expires, as a whole or as a hash field.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "engine/config/config.h"
#include "holdfast/reply.h"
#include "tests/cluster/simulation/world.h"

namespace holdfast::cluster::simulation {

using Command = std::vector<std::string>;

struct Operation {
  enum class Kind : uint8_t { kAppend, kGet, kAppendPair, kGetPair, kClaim, kSetTimed, kGetTimed };

  Kind kind = Kind::kGet;
  config::ReadConsistency consistency = config::ReadConsistency::kLinearizable;
  std::string key;
  std::string token;              // It is empty for a read.
  std::vector<Command> commands;  // The reply to the last one is the result.
  // Released replies had shown this much of the key when the operation began.
  size_t shown_bytes = 0;
  bool shown_expired = false;
};

class Oracle {
 public:
  explicit Oracle(World& world) : world_(world) {}

  // The operation begins now.
  Operation Begin(bool writes, config::ReadConsistency consistency);
  void NoteReply(const Operation& operation, const Reply& reply);
  // The operation has not run.
  void NoteRefusal(const Operation& operation);
  void NoteLeader(uint64_t term, uint64_t node);
  void NoteCommit(uint64_t index, uint64_t term);
  // `read` runs a command on the final state, in which no key expires any more.
  void CheckFinalState(const std::function<Reply(const Command&)>& read);

 private:
  struct Key {
    std::string shown;  // A place whose token no reply has shown yet is filled with kUnknown.
    bool expired = false;
  };

  void PlanWrite(Operation& operation);
  void PlanRead(Operation& operation);
  void NoteValue(const Operation& operation, std::string_view value);
  void NoteAppended(const Operation& operation, int64_t length);
  void NotePair(const Operation& operation, const Reply& reply);
  void NoteTimed(const Operation& operation, const Reply& reply);
  void Learn(const std::string& key, size_t offset, std::string_view tokens);
  void CheckFinalValue(const std::string& key, const std::string& value);

  World& world_;
  uint64_t tokens_ = 0;
  uint64_t claims_ = 0;
  uint64_t timed_keys_ = 0;
  std::vector<std::string> acknowledged_timed_keys_;
  std::map<std::string, Key> keys_;
  std::set<std::string, std::less<>> refused_;
  std::map<uint64_t, uint64_t> leaders_;
  std::vector<uint64_t> committed_terms_;
};

}  // namespace holdfast::cluster::simulation
