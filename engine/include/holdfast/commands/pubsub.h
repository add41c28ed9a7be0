// Typed commands for pub/sub. Each function only builds a Command, which owns its arguments, so any
// thread may call it. Errors are reported when a session runs the command (holdfast/command.h).
//
// tools/dev/typed-commands generates this file. Do not edit it by hand.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "holdfast/command.h"
#include "holdfast/command_arguments.h"

namespace holdfast::cmd {

// PUBLISH: Sends a message to the subscribers of a channel.
// Returns the number of receivers.
inline Command<int64_t> Publish(Text channel, Text message) {
  return {Words("PUBLISH", channel, message)};
}

// PUBSUB CHANNELS: Returns the channels that have subscribers.
inline Command<std::vector<std::string>> PubSubChannels(Text pattern = "*") {
  return {Words("PUBSUB", "CHANNELS", pattern)};
}

// PUBSUB NUMPAT: Returns the number of patterns that have subscribers.
inline Command<int64_t> PubSubNumPat() { return {Words("PUBSUB", "NUMPAT")}; }

// PUBSUB NUMSUB: Returns the number of subscribers of each given channel.
inline Command<std::map<std::string, int64_t>> PubSubNumSub(const Texts& channels) {
  return {Words("PUBSUB", "NUMSUB", channels)};
}

// PUBSUB SHARDCHANNELS: Returns the shard channels that have subscribers.
inline Command<std::vector<std::string>> PubSubShardChannels(Text pattern = "*") {
  return {Words("PUBSUB", "SHARDCHANNELS", pattern)};
}

// PUBSUB SHARDNUMSUB: Returns the number of subscribers of each given shard channel.
inline Command<std::map<std::string, int64_t>> PubSubShardNumSub(const Texts& shard_channels) {
  return {Words("PUBSUB", "SHARDNUMSUB", shard_channels)};
}

// SPUBLISH: Sends a message to the subscribers of a shard channel.
// Returns the number of receivers.
inline Command<int64_t> SPublish(Text shard_channel, Text message) {
  return {Words("SPUBLISH", shard_channel, message)};
}

}  // namespace holdfast::cmd
