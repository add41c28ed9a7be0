// Each step adds a job and waits until the worker has run it. All acknowledged jobs must complete.
"use strict";
const { Queue, Worker } = require("bullmq");
const { address, repeat, report, run, sleep } = require("./steps.js");

run(async () => {
  const connection = { ...address, maxRetriesPerRequest: null };
  const queue = new Queue("jobs", { connection }).on("error", report);
  // A job whose delivery was interrupted counts as stalled. The default times add up to a minute.
  const times = { lockDuration: 1000, stalledInterval: 500, runRetryDelay: 200, maxStalledCount: 100 };
  new Worker("jobs", async () => {}, { connection, ...times }).on("error", report);
  const completion = async (job) => { while (!(await job.isCompleted())) await sleep(20); };
  const jobs = [];
  await repeat(async (number) => {
    jobs.push(await queue.add("job", { number }));
    await completion(jobs.at(-1));
  });
  for (const job of jobs) await completion(job);
});
