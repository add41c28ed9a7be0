"""The libraries: one row each, with what its case shows.

The case is tests/libraries/LANGUAGE/FILE and is run with REDIS_URL and REDIS_PORT. It ends with
status 0 and prints nothing if all is as documented.
"""

from dataclasses import dataclass


@dataclass(frozen=True)
class Case:
    name: str
    language: str
    file: str
    packages: tuple[str, ...]
    shows: str
    quick: bool = False  # installed and run in seconds


REDISSON = ("org.redisson:redisson:4.8.0", "org.slf4j:slf4j-simple:2.0.17")

CASES = (
    Case("bullmq", "javascript", "bullmq.js", ("bullmq@6.9.0", "ioredis@5.9.3"),
         "jobs with results, retries, delays, priorities, schedules and parents", quick=True),
    Case("bull", "javascript", "bull.js", ("bull@4.16.5",),
         "jobs with results, retries, delays and a pause"),
    Case("bee-queue", "javascript", "bee-queue.js", ("bee-queue@2.0.0",),
         "jobs with results, retries and delays"),
    Case("connect-redis", "javascript", "connect-redis.js",
         ("connect-redis@9.0.0", "express-session@1.19.0", "express@5.2.1", "redis@5.12.5"),
         "two processes of a web application share the sessions of its visitors", quick=True),
    Case("socket.io-redis-adapter", "javascript", "socketio-pubsub.js",
         ("@socket.io/redis-adapter@8.3.0", "socket.io@4.8.4", "socket.io-client@4.8.4",
          "redis@5.12.5"),
         "broadcasts, rooms and answers cross two servers"),
    Case("socket.io-streams-adapter", "javascript", "socketio-streams.js",
         ("@socket.io/redis-streams-adapter@0.3.1", "socket.io@4.8.4", "socket.io-client@4.8.4",
          "redis@5.12.5"),
         "the same, and what a client missed is delivered by another server", quick=True),
    Case("rate-limiter-flexible", "javascript", "rate-limiter-flexible.js",
         ("rate-limiter-flexible@11.6.2", "ioredis@5.9.3"),
         "points per window, blocks and bursts"),
    Case("redlock", "javascript", "redlock.js", ("redlock@4.2.0", "ioredis@5.9.3"),
         "one holder at a time, extended and expired locks", quick=True),
    Case("safe-redis-leader", "javascript", "safe-redis-leader.js",
         ("safe-redis-leader@0.0.6", "ioredis@5.9.3"),
         "one leader at a time, another after it left"),
    Case("moleculer", "javascript", "moleculer.js", ("moleculer@0.15.2", "ioredis@5.9.3"),
         "services find each other, calls go to those that are there"),
    Case("redis-metrics", "javascript", "redis-metrics.js", ("redis-metrics@1.4.2",),
         "counters over time and what was counted most"),
    Case("celery", "python", "celery_jobs.py", ("celery==5.7.0", "redis==6.4.0"),
         "broker and results: retries, countdowns, groups, chains, chords, remote control"),
    Case("rq", "python", "rq_jobs.py", ("rq==3.1.0", "redis==8.2.1"),
         "jobs with results, dependencies, retries and a schedule", quick=True),
    Case("huey", "python", "huey_jobs.py", ("huey==3.5.5", "redis==8.2.1"),
         "priorities, retries, delays, revoked jobs and pipelines"),
    Case("dramatiq", "python", "dramatiq_jobs.py", ("dramatiq==2.2.1", "redis==8.2.1"),
         "jobs with results, retries, delays and groups"),
    Case("arq", "python", "arq_jobs.py", ("arq==0.28.0", "redis==5.3.1"),
         "a job of a name runs once; retries and delays"),
    Case("flask-session", "python", "flask_sessions.py", ("Flask-Session==0.8.0", "redis==8.2.1"),
         "two processes of a web application share the sessions of its visitors"),
    Case("django-redis", "python", "django_cache.py",
         ("django-redis==7.0.0", "Django==5.2.20", "redis==8.2.1"),
         "Django's cache, with patterns and locks, and its sessions"),
    Case("channels-redis", "python", "channels_layer.py",
         ("channels-redis==4.3.0", "redis==8.2.1"),
         "channels, groups and their capacity, over lists and over pub/sub"),
    Case("limits", "python", "limits_rates.py", ("limits==5.8.0", "redis==8.2.1"),
         "fixed, moving and sliding windows"),
    Case("redis-py lock", "python", "redis_py_lock.py", ("redis==8.2.1",),
         "one holder at a time, extended and expired locks", quick=True),
    Case("python-redis-lock", "python", "python_redis_lock.py",
         ("python-redis-lock==4.0.1", "redis==8.2.1"),
         "renewed locks, who waits is woken"),
    Case("bitmapist", "python", "bitmapist_events.py", ("bitmapist==3.119", "redis==5.3.1"),
         "who was active when, and cohorts of them, from bitmaps"),
    Case("flipper-client", "python", "flipper_flags.py",
         ("flipper-client==1.3.2", "redis==4.6.0"),
         "feature flags with conditions and percentages"),
    Case("sidekiq", "ruby", "sidekiq_jobs.rb", ("ruby-sidekiq",),
         "jobs in bulk and later, retries, and the dead ones kept"),
    Case("rollout", "ruby", "rollout_flags.rb", ("ruby-rollout",),
         "feature flags for users, groups and percentages"),
    Case("redis-rack", "ruby", "rack_sessions.rb", ("ruby-redis-rack",),
         "two processes of a web application share the sessions of its visitors"),
    Case("chi", "perl", "chi_cache.pl", ("libchi-driver-redis-perl",),
         "a cache with namespaces, times and computed values"),
    Case("symfony-messenger", "php", "symfony_messenger.php",
         ("php-cli", "php-redis", "php-symfony-messenger"),
         "messages over a stream, delayed, and delivered again if not acknowledged"),
    Case("symfony-lock", "php", "symfony_lock.php", ("php-cli", "php-redis", "php-symfony-lock"),
         "locks for one writer or many readers"),
    Case("phpredis sessions", "php", "phpredis_sessions.php", ("php-cli", "php-redis"),
         "concurrent requests take turns in a session"),
    Case("redsync", "go", "redsync.go",
         ("github.com/go-redsync/redsync/v4@v4.13.0",
          "github.com/go-redsync/redsync/v4/redis/goredis/v9@v4.13.0",
          "github.com/redis/go-redis/v9@v9.14.1"),
         "one holder at a time, extended and expired locks"),
    Case("redis_rate", "go", "redis_rate.go",
         ("github.com/go-redis/redis_rate/v10@v10.0.1", "github.com/redis/go-redis/v9@v9.14.1"),
         "bursts, rates and how long to wait"),
    Case("asynq", "go", "asynq.go",
         ("github.com/hibiken/asynq@v0.26.0", "github.com/redis/go-redis/v9@v9.14.1"),
         "tasks with results, retries and delays; unique ones"),
    Case("redisson locks", "java", "RedissonLocks.java", REDISSON,
         "renewed, fair and read-write locks, permits that expire, a leader"),
    Case("redisson data", "java", "RedissonData.java", REDISSON,
         "time series, rankings, caches, rates, reliable topics, Bloom filters"),
)
