// The side of the JavaScript programs in the protocol that clients_test.py describes.
"use strict";
const { AssertionError } = require("node:assert");
const { setTimeout: sleep } = require("node:timers/promises");

const address = { host: "127.0.0.1", port: Number(process.env.REDIS_PORT) };

/** Calls `step` with 0, 1, 2 and so on until the standard input ends. Returns the numbers of the
 * steps that succeeded. A failed assertion ends the program, and any other error only the step. */
async function repeat(step) {
  let ended = false;
  process.stdin.on("end", () => { ended = true; }).resume();
  const succeeded = [];
  for (let number = 0; !ended; number += 1) {
    try {
      await step(number);
      succeeded.push(number);
      console.log("step ok");
    } catch (error) {
      if (error instanceof AssertionError) throw error;
      console.log(`step failed: ${error}`);
    }
    await sleep(50);
  }
  return succeeded;
}

/** A listener for the "error" events of a client, which every application must have. */
function report(error) {
  console.log(`error event: ${error}`);
}

function run(main) {
  main().then(() => process.exit(0), (error) => { console.error(error); process.exit(1); });
}

module.exports = { address, repeat, report, run, sleep };
