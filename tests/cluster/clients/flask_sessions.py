"""Each step adds a page to a session, which must contain all pages that were acknowledged."""

from flask import Flask, session
from flask_session import Session
from redis import Redis, RedisError
from steps import URL, repeat

app = Flask("flask_sessions")
app.config.update(SESSION_TYPE="redis", SESSION_REDIS=Redis.from_url(URL), TESTING=True)
Session(app)


@app.get("/visit/<int:page>")
def visit(page):
    session["pages"] = session.get("pages", []) + [page]
    return session["pages"]


visitor = app.test_client()
pages = repeat(lambda number: visitor.get("/visit/%d" % number), RedisError)
assert set(pages) <= set(visitor.get("/visit/0").json), "pages are lost"
