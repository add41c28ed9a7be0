// Each step adds a page to a session, which must contain all pages that were acknowledged.
"use strict";
const assert = require("node:assert/strict");
const { once } = require("node:events");
const { RedisStore } = require("connect-redis");
const express = require("express");
const session = require("express-session");
const { createClient } = require("redis");
const { repeat, report, run } = require("./steps.js");

async function application() {
  const client = await createClient({ url: process.env.REDIS_URL }).on("error", report).connect();
  const app = express();
  app.use(session({ store: new RedisStore({ client }), resave: false, saveUninitialized: false, secret: "test" }));
  app.get("/visit/:page", (request, response, next) => {
    request.session.pages = [...(request.session.pages ?? []), Number(request.params.page)];
    request.session.save((error) => (error ? next(error) : response.json(request.session.pages)));
  });
  app.use((error, request, response, next) => (response.headersSent ? next() : response.status(503).send(error.message)));
  const server = app.listen(0, "127.0.0.1");
  await once(server, "listening");
  return `http://127.0.0.1:${server.address().port}`;
}

run(async () => {
  const url = await application();
  const headers = {};
  async function visit(page) {
    const answer = await fetch(`${url}/visit/${page}`, { headers });
    if (!answer.ok) throw new Error(await answer.text());
    headers.cookie ??= answer.headers.get("set-cookie").split(";")[0];
    return answer.json();
  }
  const pages = await repeat(visit);
  const stored = await visit(0);
  assert.deepEqual(pages.filter((page) => !stored.includes(page)), []);
});
