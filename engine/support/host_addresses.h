// Resolves a host so that two spellings of it can be compared. Any thread that may block can call
// this.
#pragma once

#include <functional>
#include <set>
#include <string>

namespace holdfast {

// Returns the IP addresses that a connection to `host` may reach, in a binary form that is equal
// for equal addresses. The set is empty if the name is unknown, or once `keep_going` has returned
// false, which is asked every few milliseconds.
std::set<std::string> AddressesOfHost(const std::string& host,
                                      const std::function<bool()>& keep_going);

}  // namespace holdfast
