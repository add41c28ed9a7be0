// A session that reaches its store through a socket, as those of a cluster's node do, and whose
// messages an event loop can wait for. One thread uses it at a time.
#pragma once

#include "holdfast/db.h"

namespace holdfast {

class PollableSession : public DbSession {
 public:
  // Returns a descriptor that is readable while NextMessage may have something to return, and for
  // good after it has returned an error. The session owns it. It is -1 on failure or after fork().
  virtual int MessageDescriptor() = 0;
};

}  // namespace holdfast
