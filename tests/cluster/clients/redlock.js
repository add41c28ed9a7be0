// Each step takes a new lock, which must stay with its holder until the end.
"use strict";
const assert = require("node:assert/strict");
const Redis = require("ioredis");
const Redlock = require("redlock");
const { address, repeat, report, run } = require("./steps.js");

const HOUR_MS = 3600000;

run(async () => {
  const redlock = new Redlock([new Redis(address).on("error", report)], { retryCount: 0 });
  const lock = (number) => redlock.lock(`redlock:${number}`, HOUR_MS);
  const held = [];
  await repeat(async (number) => held.push([number, await lock(number)]));
  for (const [number, first] of held) {
    await assert.rejects(lock(number), { name: "LockError" });
    await first.unlock();
    await lock(number);
  }
});
