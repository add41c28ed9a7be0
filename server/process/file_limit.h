// Divides the limit on open files between the clients, which need one each, and the log, the cold
// tier and the server itself, which must never run out. main() calls it before serving, and so do
// CONFIG SET and the threads that accept clients. It changes only this process's limit.
#pragma once

#include <cstdint>
#include <string>

#include "engine/config/config.h"
#include "holdfast/result.h"

namespace holdfast::server {

size_t IoThreadCount(const config::Config& config);

// Of `limit` files, how many clients may take; 0: there are too few to start.
uint64_t FilesForClients(uint64_t limit, size_t io_threads, bool keeps_tier);

// Before serving: raises the soft limit to the hard one, and both to what maxclients needs. It
// lowers maxclients if the system refuses, and says so in the result (empty: there was no need). An
// error if nobody could connect.
Result<std::string> FitClientsToFiles(config::Config& config);

// Whether there can be as many clients as maxclients says now. The error is redis-server's.
Status CheckClientsFit(const config::Config& config);

// Whether a client's new socket is one of the last files that there are. The kernel gives out the
// lowest number that is free, so it tells how many are in use.
bool IsSpareFile(int fd);

}  // namespace holdfast::server
