// The interface through which KeyAccess notifies the executor of changes that concern other
// clients. It is called under the locks of the execution.
#pragma once

#include "engine/keyspace/keyspace.h"

namespace holdfast::keyspace {

class ChangeObserver {
 public:
  virtual ~ChangeObserver() = default;
  // A key was changed, made, or deleted for which somebody waits. It may be told several times.
  virtual void OnAwaitedChange(const KeyHandle& key) = 0;
  // The same of one that clients may have in their caches. `by_command`: else time or want of
  // memory has ended it.
  virtual void OnCachedChange(const KeyHandle& key, bool by_command) = 0;
};

}  // namespace holdfast::keyspace
