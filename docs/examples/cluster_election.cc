// Leader election among three processes, each of which embeds one node of a cluster. The parent
// process stands for a resource that only the leader may use. It remembers the highest term that it
// has seen, and so it can reject a former leader that does not yet know that it was replaced.
//
// Output:
//   a process leads, and its term is accepted: true
//   the leader's process was killed
//   another process leads: true
//   its term is accepted: true
//   the former leader's term is accepted: false

#include <netinet/in.h>
#include <poll.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <csignal>
#include <cstdint>
#include <iostream>
#include <string>
#include <vector>

#include "holdfast/cluster.h"
#include "holdfast/db.h"
#include "holdfast/result.h"

namespace {

using holdfast::ErrorCode, holdfast::MakeError, holdfast::Result, holdfast::Status;
using Ports = std::array<uint16_t, 3>;

// A process sends this to its parent when it has become the leader, and with term 0 when it has
// joined the cluster.
struct Report {
  int64_t process = 0;
  uint64_t term = 0;
};

class GuardedResource {
 public:
  bool Accepts(uint64_t term) {
    if (term < highest_term_) return false;
    highest_term_ = term;
    return true;
  }

 private:
  uint64_t highest_term_ = 0;
};

// Runs one node until the parent has closed its end of the socket.
Status RunProcess(size_t index, const Ports& ports, int parent) {
  const auto report = [parent](uint64_t term) {
    const Report sent = {.process = getpid(), .term = term};
    send(parent, &sent, sizeof(sent), MSG_NOSIGNAL);
  };
  const std::string name = "node-" + std::to_string(index + 1);
  holdfast::ClusterOptions cluster = {.peer_port = ports[index],
                                      .found = index == 0,
                                      .certificate_file = "certificates/" + name + ".crt",
                                      .key_file = "certificates/" + name + ".key",
                                      .ca_file = "certificates/ca.crt",
                                      // An application starts the leader's work here, and stops
                                      // it in on_follower.
                                      .on_leader = report};
  for (const uint16_t port : ports) cluster.peers.push_back("127.0.0.1:" + std::to_string(port));
  const auto db =
      HF_TRY(holdfast::Db::Open({.directory = name, .cluster = holdfast::Cluster(cluster)}));
  report(0);
  char byte = 0;
  recv(parent, &byte, 1, 0);
  return db->Close();
}

// A real application has fixed ports.
Result<Ports> FreePorts() {
  Ports ports = {};
  std::vector<int> sockets;
  for (uint16_t& port : ports) {
    sockaddr_in address = {};
    address.sin_family = AF_INET;
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    socklen_t size = sizeof(address);
    auto* generic = reinterpret_cast<sockaddr*>(&address);
    const int fd = sockets.emplace_back(socket(AF_INET, SOCK_STREAM, 0));
    if (fd < 0 || bind(fd, generic, size) != 0 || getsockname(fd, generic, &size) != 0)
      return MakeError(ErrorCode::kIoError, "cannot find a free port");
    port = ntohs(address.sin_port);
  }
  for (const int fd : sockets) close(fd);
  return ports;
}

// The processes are forked before any store is open, because a child cannot use its parent's.
Status StartProcesses(const std::array<int, 2>& channel) {
  HF_TRY_STATUS(holdfast::MakeClusterCertificates("certificates", 3));
  const Ports ports = HF_TRY(FreePorts());
  for (size_t index = 0; index < ports.size(); ++index) {
    const pid_t child = fork();
    if (child < 0) return MakeError(ErrorCode::kIoError, "cannot start a process");
    if (child > 0) continue;
    close(channel[0]);
    const Status status = RunProcess(index, ports, channel[1]);
    if (!status) std::cerr << status.error().message << '\n';
    _exit(status ? 0 : 1);
  }
  return {};
}

Result<Report> NextReport(int channel) {
  pollfd watched = {.fd = channel, .events = POLLIN, .revents = 0};
  Report report;
  if (poll(&watched, 1, 60'000) == 1 && recv(channel, &report, sizeof(report), 0) > 0)
    return report;
  return MakeError(ErrorCode::kUnavailable, "no process has reported for a minute");
}

Status Demonstrate(int channel) {
  Report first;
  for (int joined = 0; joined < 3 || first.term == 0;) {
    const Report report = HF_TRY(NextReport(channel));
    if (report.term == 0) ++joined;
    if (report.term > first.term) first = report;
  }
  GuardedResource resource;
  std::cout << std::boolalpha;
  std::cout << "a process leads, and its term is accepted: " << resource.Accepts(first.term)
            << '\n';

  kill(static_cast<pid_t>(first.process), SIGKILL);
  std::cout << "the leader's process was killed\n";
  Report second = first;
  while (second.process == first.process) second = HF_TRY(NextReport(channel));
  std::cout << "another process leads: " << (second.term != 0) << '\n';
  std::cout << "its term is accepted: " << resource.Accepts(second.term) << '\n';
  std::cout << "the former leader's term is accepted: " << resource.Accepts(first.term) << '\n';
  return {};
}

}  // namespace

int main() {
  std::array<int, 2> channel = {};
  if (socketpair(AF_UNIX, SOCK_SEQPACKET, 0, channel.data()) != 0) return 1;
  Status status = StartProcesses(channel);
  if (status) status = Demonstrate(channel[0]);
  close(channel[0]);
  while (wait(nullptr) > 0) {
  }
  if (!status) std::cerr << status.error().message << '\n';
  return status ? 0 : 1;
}
