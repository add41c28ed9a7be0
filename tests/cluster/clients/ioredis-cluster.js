// ioredis's cluster client writes keys of many slots, and no acknowledged one is lost.
"use strict";
const assert = require("node:assert/strict");
const { once } = require("node:events");
const { Cluster } = require("ioredis");
const { address, repeat, report, run } = require("./steps.js");

run(async () => {
  const client = new Cluster([address]).on("error", report);
  await once(client, "ready");
  assert.deepEqual([client.nodes("master").length, client.nodes("slave").length], [1, 2]);
  for (const number of await repeat((n) => client.set(`ioredis:${n}`, n))) {
    assert.equal(await client.get(`ioredis:${number}`), String(number));
  }
});
