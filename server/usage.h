// The text that `holdfast-server --help` prints. It is a constant, which any thread may read.
#pragma once

namespace holdfast::server {

inline constexpr char kServerUsage[] =
    R"(Usage: holdfast-server [/path/to/redis.conf] [-] [--name value | --name=value]...
       holdfast-server cluster VERB ...     (see 'holdfast-server cluster --help')
       holdfast-server --version | --help

Every parameter of redis.conf is also an option, and options override the file.
With '-', the server also reads parameters from standard input.

Common parameters, with their defaults:
  port 6379                   The TCP port. 0 disables plain TCP.
  bind 127.0.0.1 -::1         The addresses to listen on.
  dir .                       The data directory.
  maxmemory (derived)         The memory limit, such as 512mb, 1.5gb or 50%. 0 means no limit.
                              The default follows the cgroup's limit or the machine's memory.
  maxmemory-policy allkeys-adaptive
                              Which keys leave memory first.
  eviction-action spill       'spill' moves evicted keys to disk, and 'drop' deletes them.
  max-disk 0                  The limit on disk space. 0 means no limit.
  appendonly yes              Whether writes are recorded in the append-only file.
  appendfsync everysec        When that file is synced to disk: always, everysec or no.
  import ""                   A backup or Redis data to load into an empty data directory.
  requirepass ""              The password of the default user.
  aclfile ""                  A file that defines users.
  tls-port 0                  The port for TLS. 0 disables it.
  metrics-port 0              The HTTP port for metrics and the status page. 0 disables it.
  logfile ""                  The server log. By default it goes to standard output.
  loglevel notice             How much is logged: debug, verbose, notice, warning or nothing.

All parameters are listed in 'man holdfast.conf' and in docs/configuration.md.

Examples:
  holdfast-server                           (stores its data in ./appendonlydir)
  holdfast-server redis.conf --port 7777
  holdfast-server --maxmemory 1gb           (moves data beyond 1 GB to disk)
  holdfast-server --eviction-action drop --appendonly no --save ''
                                            (runs as a cache without persistence)
)";

}  // namespace holdfast::server
