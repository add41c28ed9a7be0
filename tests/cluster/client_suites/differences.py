"""The tests that may pass with Redis Cluster and fail with Holdfast, as regular expressions.

docs/sharding.md or docs/sharding-commands.md states each of these limits.
"""

VERB = "It uses a subcommand of CLUSTER for gossip or for assigning slots."
UNITS = "It expects a range of slots that does not begin at a multiple of 64."
SUBSCRIBERS = "It expects each node to report only its own subscribers."
STALE = "It reads its own write from a replica at once, which is a race."

EXPECTED = {
    "redis-py": [
        (r" test_cluster_links$| test_not_require_full_coverage_cluster_down_error$", VERB),
        (r" test_(cluster_pubsub_numsub|pubsub_(channels|numsub)_merge_results)$", SUBSCRIBERS),
        (r" test_pubsub_shardnumsub$", SUBSCRIBERS),
        (r" test_get_and_set_with_load_balanced_client\[", STALE),
    ],
    "jedis": [],
    "lettuce": [
        (r" testCluster(BumpEpoch|Links|CountFailureReports|Saveconfig|SetConfigEpoch)", VERB),
        (r" testCluster(Slots|ShardsParsing)\(", UNITS),
        (r" testRegularClientPubSub(Shard)?Channels\(", SUBSCRIBERS),
    ],
    "go-redis": [
        (r"should CLUSTER (COUNT-FAILURE-REPORTS|LINKS|SAVECONFIG)$", VERB),
        (r"should CLUSTER SLOTS$", UNITS),
        (r"PubSub with ReadOnly option$", SUBSCRIBERS),
        (r"with RouteByLatency SET follows redirects$", STALE),
    ],
    "ioredis": [
        (r"after the slot was moved$", VERB),
    ],
}
