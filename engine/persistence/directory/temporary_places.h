// Keeps data that has to last out of the directories that systemd empties when it stops a service.
// These are the service's runtime directory, its private /tmp and /var/tmp, and its files in
// /dev/shm. Nothing is refused unless systemd supervises the server.
//
// Any thread may call these functions. They ask the kernel directly. An error says what to do
// instead.
#pragma once

#include <string>

#include "holdfast/result.h"

namespace holdfast {

struct StoreParts;

// The error is the reply to BACKUP TO.
Status RefuseTemporaryBackup(const StoreParts& parts, const std::string& target);

// A store that persists nothing may have its `dir` there.
Status RefuseTemporaryDataDirectory(const StoreParts& parts);

}  // namespace holdfast
