// Writes through the Sentinel mode of ioredis. ../writers.py describes the protocol.
"use strict";
const { setTimeout: sleep } = require("node:timers/promises");
const Redis = require("ioredis");

const client = new Redis({
  sentinels: process.env.SENTINELS.split(" ").map((port) => ({ host: "127.0.0.1", port: +port })),
  name: "mymaster",
  password: process.env.PASSWORD,
  // By default it would send WAIT again on a new connection, without the write before it.
  maxRetriesPerRequest: 0,
}).on("error", (error) => console.log(`error event: ${error}`));

async function main() {
  let ended = false;
  process.stdin.on("end", () => { ended = true; }).resume();
  for (let number = 0; !ended; number += 1) {
    const began = Date.now();
    const results = await client.pipeline().set(`ioredis:${number}`, number).wait(2, 50).exec();
    const error = results[0][0] ?? results[1][0];
    console.log(error ? `failed ${number} ${error}`
                      : `ok ${number} ${began} ${Date.now()} ${results[1][1]}`);
    await sleep(+process.env.PAUSE_MS);
  }
}

main().then(() => process.exit(0), (error) => { console.error(error); process.exit(1); });
