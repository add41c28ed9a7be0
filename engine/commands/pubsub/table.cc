// The rows of the pub/sub family.
#include "engine/commands/pubsub/handlers.h"
#include "engine/commands/spec/families.h"

namespace holdfast::commands {
namespace {

constexpr ArgumentSpec kPublishArguments[] = {{.name = "channel", .type = ArgumentType::kString},
                                              {.name = "message", .type = ArgumentType::kString}};

constexpr ArgumentSpec kShardPublishArguments[] = {
    {.name = "shardchannel", .type = ArgumentType::kString},
    {.name = "message", .type = ArgumentType::kString}};

constexpr ArgumentSpec kChannelsArguments[] = {
    {.name = "channel", .type = ArgumentType::kString, .flags = kMultiple}};

constexpr ArgumentSpec kOptionalChannelsArguments[] = {
    {.name = "channel", .type = ArgumentType::kString, .flags = kOptional | kMultiple}};

constexpr ArgumentSpec kPatternArguments[] = {{.name = "pattern", .type = ArgumentType::kPattern}};

constexpr ArgumentSpec kPatternsArguments[] = {{.name = "pattern",
                                                .type = ArgumentType::kBlock,
                                                .flags = kMultiple,
                                                .arguments = kPatternArguments}};

constexpr ArgumentSpec kOptionalPatternsArguments[] = {
    {.name = "pattern", .type = ArgumentType::kPattern, .flags = kOptional | kMultiple}};

constexpr ArgumentSpec kShardChannelsArguments[] = {
    {.name = "shardchannel", .type = ArgumentType::kString, .flags = kMultiple}};

constexpr ArgumentSpec kOptionalShardChannelsArguments[] = {
    {.name = "shardchannel", .type = ArgumentType::kString, .flags = kOptional | kMultiple}};

constexpr ArgumentSpec kOptionalPatternArguments[] = {
    {.name = "pattern", .type = ArgumentType::kPattern, .flags = kOptional}};

// In a cluster a shard channel lies where a key of its name would.
constexpr KeySpec kShardChannel[] = {{.flags = kKeyNotKey}};
constexpr KeySpec kShardChannels[] = {{.flags = kKeyNotKey, .last = -1}};

constexpr uint32_t kQuestionFlags = kPubSub | kLoading | kStale;
constexpr uint32_t kTellingFlags =
    kPubSub | kLoading | kStale | kFast | kMayReplicate | kTellsOthers;
constexpr uint32_t kHearingFlags = kPubSub | kNoScript | kLoading | kStale | kWhileSubscribed;

constexpr CommandSpec kPubSubSubcommands[] = {
    {.name = "pubsub|channels",
     .arity = -2,
     .flags = kQuestionFlags,
     .group = Group::kPubSub,
     .handler = PubSubChannels,
     .summary = "Returns the channels that have subscribers.",
     .since = "2.8.0",
     .complexity = "O(N), where N is the number of channels.",
     .arguments = kOptionalPatternArguments},
    {.name = "pubsub|help",
     .arity = 2,
     .flags = kLoading | kStale,
     .group = Group::kPubSub,
     .handler = PubSubHelp,
     .summary = "Returns a short description of the subcommands.",
     .since = "6.2.0",
     .complexity = "O(1)"},
    {.name = "pubsub|numpat",
     .arity = 2,
     .flags = kQuestionFlags,
     .group = Group::kPubSub,
     .handler = PubSubNumPat,
     .summary = "Returns the number of patterns that have subscribers.",
     .since = "2.8.0",
     .complexity = "O(1)"},
    {.name = "pubsub|numsub",
     .arity = -2,
     .flags = kQuestionFlags,
     .group = Group::kPubSub,
     .handler = PubSubNumSub,
     .summary = "Returns the number of subscribers of each given channel.",
     .since = "2.8.0",
     .complexity = "O(N), where N is the number of channels given.",
     .arguments = kOptionalChannelsArguments},
    {.name = "pubsub|shardchannels",
     .arity = -2,
     .flags = kQuestionFlags,
     .group = Group::kPubSub,
     .handler = PubSubShardChannels,
     .summary = "Returns the shard channels that have subscribers.",
     .since = "7.0.0",
     .complexity = "O(N), where N is the number of shard channels.",
     .arguments = kOptionalPatternArguments},
    {.name = "pubsub|shardnumsub",
     .arity = -2,
     .flags = kQuestionFlags,
     .group = Group::kPubSub,
     .handler = PubSubShardNumSub,
     .summary = "Returns the number of subscribers of each given shard channel.",
     .since = "7.0.0",
     .complexity = "O(N), where N is the number of shard channels given.",
     .arguments = kOptionalShardChannelsArguments}};

constexpr CommandSpec kPubsubCommands[] = {
    {.name = "psubscribe",
     .arity = -2,
     .flags = kHearingFlags,
     .group = Group::kPubSub,
     .handler = PatternSubscribe,
     .summary = "Subscribes to the channels that match the given patterns.",
     .since = "2.0.0",
     .complexity = "O(N), where N is the number of patterns.",
     .channels = {.first = 1, .all = true, .patterns = true},
     .arguments = kPatternsArguments},
    {.name = "publish",
     .arity = 3,
     .flags = kTellingFlags,
     .group = Group::kPubSub,
     .handler = Publish,
     .summary = "Sends a message to the subscribers of a channel.",
     .since = "2.0.0",
     .complexity = "O(N+M), where N is the number of subscribers and M is the number of patterns.",
     .channels = {.first = 1},
     .arguments = kPublishArguments},
    {.name = "pubsub",
     .arity = -2,
     .group = Group::kPubSub,
     .summary = "Groups the commands that inspect channels and subscriptions.",
     .since = "2.8.0",
     .complexity = "Depends on the subcommand.",
     .subcommands = kPubSubSubcommands},
    {.name = "punsubscribe",
     .arity = -1,
     .flags = kHearingFlags,
     .group = Group::kPubSub,
     .handler = PatternUnsubscribe,
     .summary = "Unsubscribes from the given patterns, or from all patterns.",
     .since = "2.0.0",
     .complexity =
         "O(N+M), where N is the number of patterns given and M is the total number of patterns.",
     .arguments = kOptionalPatternsArguments},
    {.name = "spublish",
     .arity = 3,
     .flags = kTellingFlags,
     .group = Group::kPubSub,
     .handler = ShardPublish,
     .summary = "Sends a message to the subscribers of a shard channel.",
     .since = "7.0.0",
     .complexity = "O(N), where N is the number of subscribers.",
     .keys = kShardChannel,
     .channels = {.first = 1},
     .arguments = kShardPublishArguments},
    {.name = "ssubscribe",
     .arity = -2,
     .flags = kHearingFlags,
     .group = Group::kPubSub,
     .handler = ShardSubscribe,
     .summary = "Subscribes to shard channels.",
     .since = "7.0.0",
     .complexity = "O(N), where N is the number of shard channels.",
     .keys = kShardChannels,
     .channels = {.first = 1, .all = true},
     .arguments = kShardChannelsArguments},
    {.name = "subscribe",
     .arity = -2,
     .flags = kHearingFlags,
     .group = Group::kPubSub,
     .handler = Subscribe,
     .summary = "Subscribes to channels.",
     .since = "2.0.0",
     .complexity = "O(N), where N is the number of channels.",
     .channels = {.first = 1, .all = true},
     .arguments = kChannelsArguments},
    {.name = "sunsubscribe",
     .arity = -1,
     .flags = kHearingFlags,
     .group = Group::kPubSub,
     .handler = ShardUnsubscribe,
     .summary = "Unsubscribes from the given shard channels, or from all shard channels.",
     .since = "7.0.0",
     .complexity = "O(N), where N is the number of shard channels.",
     .keys = kShardChannels,
     .arguments = kOptionalShardChannelsArguments},
    {.name = "unsubscribe",
     .arity = -1,
     .flags = kHearingFlags,
     .group = Group::kPubSub,
     .handler = Unsubscribe,
     .summary = "Unsubscribes from the given channels, or from all channels.",
     .since = "2.0.0",
     .complexity = "O(N), where N is the number of channels.",
     .arguments = kOptionalChannelsArguments},
};

}  // namespace

std::span<const CommandSpec> PubSubCommands() { return kPubsubCommands; }

}  // namespace holdfast::commands
