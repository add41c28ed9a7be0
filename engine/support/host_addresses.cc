#include "engine/support/host_addresses.h"

#include <netdb.h>
#include <netinet/in.h>

#include <chrono>
#include <cstring>
#include <future>
#include <memory>
#include <thread>
#include <utility>

#include "holdfast/start_thread.h"

namespace holdfast {
namespace {

// An IPv4 address gets its mapped IPv6 form. Linux connects to the loopback address in place of the
// unspecified one.
std::string ComparableAddress(const addrinfo& found) {
  const std::string mapped = std::string(10, '\0') + "\xff\xff";
  std::string bytes;
  if (found.ai_family == AF_INET) {
    sockaddr_in address{};
    std::memcpy(&address, found.ai_addr, sizeof(address));
    bytes = mapped;
    bytes.append(reinterpret_cast<const char*>(&address.sin_addr), sizeof(address.sin_addr));
  } else {
    sockaddr_in6 address{};
    std::memcpy(&address, found.ai_addr, sizeof(address));
    bytes.assign(reinterpret_cast<const char*>(&address.sin6_addr), sizeof(address.sin6_addr));
  }
  if (bytes == mapped + std::string(4, '\0')) return mapped + std::string{127, 0, 0, 1};
  if (bytes == std::string(bytes.size(), '\0')) bytes.back() = 1;
  return bytes;
}

std::set<std::string> LookUpAddresses(const std::string& host) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* first = nullptr;
  if (::getaddrinfo(host.c_str(), nullptr, &hints, &first) != 0) return {};
  const std::unique_ptr<addrinfo, decltype(&::freeaddrinfo)> owner(first, ::freeaddrinfo);
  std::set<std::string> addresses;
  for (const addrinfo* found = first; found != nullptr; found = found->ai_next) {
    if (found->ai_family == AF_INET || found->ai_family == AF_INET6)
      addresses.insert(ComparableAddress(*found));
  }
  return addresses;
}

}  // namespace

// A lookup cannot be interrupted, so it runs on a thread that may be left behind.
std::set<std::string> AddressesOfHost(const std::string& host,
                                      const std::function<bool()>& keep_going) {
  std::packaged_task<std::set<std::string>()> task([host] { return LookUpAddresses(host); });
  std::future<std::set<std::string>> result = task.get_future();
  std::thread thread;
  if (!StartThread(thread, std::move(task))) return {};
  while (result.wait_for(std::chrono::milliseconds(10)) != std::future_status::ready) {
    if (keep_going()) continue;
    thread.detach();
    return {};
  }
  thread.join();
  return result.get();
}

}  // namespace holdfast
