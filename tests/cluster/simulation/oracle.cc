#include "tests/cluster/simulation/oracle.h"

#include <algorithm>

namespace holdfast::cluster::simulation {
namespace {

using config::ReadConsistency;
using Kind = Operation::Kind;

constexpr size_t kTokenBytes = 6;
constexpr uint64_t kFirstToken = 100'000;
constexpr char kUnknown = '?';
constexpr uint64_t kMostTimedKeys = 24;
constexpr uint64_t kMostClaims = 24;
constexpr char kAppendScript[] =
    "redis.call('APPEND', KEYS[1], ARGV[1]) redis.call('APPEND', KEYS[2], ARGV[1]) "
    "return {0, 0, redis.call('INCR', KEYS[3])}";
constexpr char kReadScript[] = "return redis.call('MGET', KEYS[1], KEYS[2], KEYS[3])";

bool IsTimed(std::string_view key) { return key.starts_with("timed"); }
bool IsTimedHash(std::string_view key) { return key.starts_with("timed-hash"); }

Command ReadOf(const std::string& key) {
  return IsTimedHash(key) ? Command{"HGET", key, "field"} : Command{"GET", key};
}

}  // namespace

Operation Oracle::Begin(bool writes, ReadConsistency consistency) {
  Operation operation;
  operation.consistency = consistency;
  if (writes) {
    PlanWrite(operation);
  } else {
    PlanRead(operation);
  }
  const Key& key = keys_[operation.key];
  operation.shown_bytes = key.shown.size();
  operation.shown_expired = key.expired;
  return operation;
}

void Oracle::PlanWrite(Operation& operation) {
  Dice& dice = world_.dice();
  const std::string token = operation.token = std::to_string(kFirstToken + tokens_++);
  std::string& key = operation.key;
  const uint64_t choice = dice.Below(10);
  if (choice < 3) {
    operation.kind = Kind::kAppendPair;
    key = "left";
    operation.commands = {{"MULTI"},
                          {"APPEND", "left", token},
                          {"APPEND", "right", token},
                          {"INCR", "count"},
                          {"EXEC"}};
    if (choice == 0)
      operation.commands = {{"EVAL", kAppendScript, "3", "left", "right", "count", token}};
  } else if (choice < 5) {
    operation.kind = Kind::kClaim;
    if (claims_ < kMostClaims && dice.Percent(20)) ++claims_;
    key = "claim:" + std::to_string(claims_);
    operation.commands = {{"SET", key, token, "NX", "GET"}};
  } else if (choice == 5 && acknowledged_timed_keys_.size() < kMostTimedKeys) {
    operation.kind = Kind::kSetTimed;
    const std::string ms = std::to_string(dice.Between(20, 1500));
    key = (dice.Percent(30) ? "timed-hash:" : "timed:") + std::to_string(timed_keys_++);
    operation.commands = {{"SET", key, token, "PX", ms}};
    if (IsTimedHash(key)) {
      operation.commands = {{"MULTI"},
                            {"HSET", key, "field", token},
                            {"HPEXPIRE", key, ms, "FIELDS", "1", "field"},
                            {"EXEC"}};
    }
  } else {
    operation.kind = Kind::kAppend;
    key = "sequence";
    operation.commands = {{"APPEND", key, token}};
  }
}

void Oracle::PlanRead(Operation& operation) {
  Dice& dice = world_.dice();
  const uint64_t choice = dice.Below(10);
  const size_t timed = acknowledged_timed_keys_.size();
  // A follower hides a key by its own clock, so stale reads promise nothing about expiry.
  if (choice < 3 && timed != 0 && operation.consistency != ReadConsistency::kStale) {
    operation.kind = Kind::kGetTimed;
    operation.key = acknowledged_timed_keys_[dice.Below(timed)];
    operation.commands = {ReadOf(operation.key)};
  } else if (choice < 6) {
    operation.kind = Kind::kGetPair;
    operation.key = "left";
    operation.commands = {{"MGET", "left", "right", "count"}};
    if (choice == 4) operation.commands = {{"EVAL_RO", kReadScript, "3", "left", "right", "count"}};
    if (choice == 5)
      operation.commands = {{"MULTI"}, ReadOf("left"), ReadOf("right"), ReadOf("count"), {"EXEC"}};
  } else {
    operation.kind = Kind::kGet;
    operation.key = choice == 6 ? "claim:" + std::to_string(claims_) : "sequence";
    operation.commands = {ReadOf(operation.key)};
  }
}

void Oracle::NoteRefusal(const Operation& operation) {
  if (operation.token.empty()) return;
  ++world_.counts().refused_writes;
  refused_.insert(operation.token);
}

void Oracle::NoteReply(const Operation& operation, const Reply& reply) {
  const auto failed = std::ranges::find_if(reply.elements, &Reply::IsError);
  if (reply.IsError() || failed != reply.elements.end()) {
    const std::string& error = reply.IsError() ? reply.text : failed->text;
    if (reply.IsError() && error.contains("CLUSTERDOWN")) return NoteRefusal(operation);
    return world_.Fail("a command on " + operation.key + " has failed with " + error);
  }
  Counts& counts = world_.counts();
  const bool lost_claim = operation.kind == Kind::kClaim && !reply.text.empty();
  if (!operation.token.empty() && !lost_claim) {
    ++counts.acknowledged_writes;
  } else {
    ++(operation.consistency == ReadConsistency::kStale ? counts.stale_reads : counts.reads);
  }
  switch (operation.kind) {
    case Kind::kAppend:
      return NoteAppended(operation, reply.integer);
    case Kind::kGet:
      return NoteValue(operation, reply.text);
    case Kind::kAppendPair:
      return NoteAppended(operation, reply.elements.at(2).integer * int64_t{kTokenBytes});
    case Kind::kGetPair:
      return NotePair(operation, reply);
    case Kind::kClaim:
      if (!lost_claim) return NoteAppended(operation, kTokenBytes);
      refused_.insert(operation.token);
      return NoteValue(operation, reply.text);
    case Kind::kSetTimed:
      return acknowledged_timed_keys_.push_back(operation.key);
    case Kind::kGetTimed:
      return NoteTimed(operation, reply);
  }
}

void Oracle::NoteValue(const Operation& operation, std::string_view value) {
  if (operation.consistency != ReadConsistency::kStale && value.size() < operation.shown_bytes)
    world_.Fail("a read of " + operation.key + " misses a write that was shown before it began");
  Learn(operation.key, 0, value);
}

void Oracle::NoteAppended(const Operation& operation, int64_t length) {
  const auto end = static_cast<size_t>(length);
  if (end < operation.shown_bytes + kTokenBytes)
    return world_.Fail("a write to " + operation.key + " has undone what a reply had shown");
  Learn(operation.key, end - kTokenBytes, operation.token);
}

void Oracle::NotePair(const Operation& operation, const Reply& reply) {
  const std::string& left = reply.elements.at(0).text;
  const std::string count = left.empty() ? "" : std::to_string(left.size() / kTokenBytes);
  if (reply.elements.at(1).text != left || reply.elements.at(2).text != count)
    world_.Fail("a read shows half of a transaction");
  NoteValue(operation, left);
}

// The key's write was acknowledged before the read began, so it can only be missing by expiry.
void Oracle::NoteTimed(const Operation& operation, const Reply& reply) {
  if (reply.text.empty()) {
    if (!std::exchange(keys_[operation.key].expired, true)) ++world_.counts().expired_keys;
  } else if (operation.shown_expired) {
    world_.Fail(operation.key + " has come back after it had expired");
  }
}

void Oracle::Learn(const std::string& key, size_t offset, std::string_view tokens) {
  std::string& shown = keys_[key].shown;
  if (shown.size() < offset + tokens.size()) shown.resize(offset + tokens.size(), kUnknown);
  if (shown.compare(offset, tokens.size(), tokens) == 0) return;
  for (size_t at = 0; at < tokens.size(); at += kTokenBytes) {
    const std::string_view token = tokens.substr(at, kTokenBytes);
    if (shown[offset + at] == kUnknown) shown.replace(offset + at, token.size(), token);
    if (shown.compare(offset + at, token.size(), token) == 0) continue;
    return world_.Fail("the write " + shown.substr(offset + at, kTokenBytes) + " to " + key +
                       ", which a reply had shown, was undone by " + std::string(token));
  }
}

void Oracle::NoteLeader(uint64_t term, uint64_t node) {
  const auto [leader, is_new] = leaders_.try_emplace(term, node);
  if (is_new) {
    ++world_.counts().elections;
    world_.Trace(node, "leads in term " + std::to_string(term));
  }
  if (leader->second != node) world_.Fail("term " + std::to_string(term) + " has two leaders");
}

void Oracle::NoteCommit(uint64_t index, uint64_t term) {
  if (committed_terms_.size() <= index) committed_terms_.resize(index + 1);
  const uint64_t known = std::exchange(committed_terms_[index], term);
  if (known != 0 && known != term)
    world_.Fail("two different entries were committed at index " + std::to_string(index));
}

void Oracle::CheckFinalState(const std::function<Reply(const Command&)>& read) {
  for (const auto& [name, key] : keys_) {
    const std::string value = read(ReadOf(name)).text;
    if (key.expired && !value.empty()) world_.Fail(name + " has come back after it had expired");
    if (value.size() < key.shown.size())
      world_.Fail("the end of " + name + ", which a reply had shown, was undone");
    CheckFinalValue(name, value);
    if (!IsTimed(name)) Learn(name, 0, value);
  }
  Operation last;
  last.key = "left";
  NotePair(last, read({"MGET", "left", "right", "count"}));
}

void Oracle::CheckFinalValue(const std::string& key, const std::string& value) {
  std::set<std::string> seen;
  for (size_t at = 0; at < value.size(); at += kTokenBytes) {
    const std::string token = value.substr(at, kTokenBytes);
    if (refused_.contains(token)) world_.Fail("a refused write has changed " + key);
    if (!seen.insert(token).second) world_.Fail("a write was applied twice to " + key);
  }
}

}  // namespace holdfast::cluster::simulation
