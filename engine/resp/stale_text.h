// This pure function encodes the invalidation message that a client of CLIENT TRACKING receives.
#pragma once

#include <string>

#include "engine/mail/mailbox.h"

namespace holdfast::server {

// A push, as RESP3 has it. In RESP2 there are none: there a client that has subscribed to something
// gets what others have told there as a message; else it is empty.
std::string StaleText(const mail::Letter& letter, int protocol, bool subscribed);

}  // namespace holdfast::server
