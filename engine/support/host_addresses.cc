#include "engine/support/host_addresses.h"

#include <arpa/inet.h>
#include <netinet/in.h>

#include <chrono>
#include <optional>

#include "engine/support/host_lookup.h"

namespace holdfast {
namespace {

// An IPv4 address gets its mapped IPv6 form. Linux connects to the loopback address in place of the
// unspecified one.
std::string ComparableAddress(const std::string& numeric) {
  const std::string mapped = std::string(10, '\0') + "\xff\xff";
  const std::string text = numeric.contains(':') ? numeric : "::ffff:" + numeric;
  std::string bytes(sizeof(in6_addr), '\0');
  if (::inet_pton(AF_INET6, text.c_str(), bytes.data()) != 1) return numeric;  // It has a scope.
  if (bytes == mapped + std::string(4, '\0')) return mapped + std::string{127, 0, 0, 1};
  if (bytes == std::string(bytes.size(), '\0')) bytes.back() = 1;
  return bytes;
}

}  // namespace

std::set<std::string> AddressesOfHost(const std::string& host,
                                      const std::function<bool()>& keep_going) {
  const HostLookup lookup(host, {.fallback_after = std::chrono::milliseconds(100)});
  std::optional<Result<HostLookup::Addresses>> found;
  do {
    found = lookup.Await(std::chrono::milliseconds(10));
  } while (!found && keep_going());
  std::set<std::string> addresses;
  if (!found || !*found) return addresses;
  for (const std::string& numeric : **found) addresses.insert(ComparableAddress(numeric));
  return addresses;
}

}  // namespace holdfast
