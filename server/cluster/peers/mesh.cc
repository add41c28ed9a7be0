#include "server/cluster/peers/mesh.h"

#include <fmt/core.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <map>
#include <optional>
#include <set>
#include <string_view>
#include <utility>

#include "holdfast/check.h"
#include "server/cluster/peers/hello_check.h"
#include "server/cluster/peers/incoming_link.h"
#include "server/cluster/peers/outgoing_link.h"
#include "server/cluster/peers/peer_acceptor.h"
#include "server/net/peer/peer_stream.h"

namespace holdfast::cluster {
namespace {

constexpr size_t kMostUngreetedLinks = 64;
constexpr size_t kMostLinkedPeers = 4 * Members::kMostMembers;

// Passes on each line at most once a minute, and only so many different lines in that time.
class ThrottledLogger final : public Logger {
 public:
  explicit ThrottledLogger(Logger* logger) : logger_(logger) {}

  void Write(LogLevel level, std::string_view line) override {
    if (logger_ == nullptr) return;
    if (const auto now = std::chrono::steady_clock::now(); now >= period_end_) {
      written_.clear();
      period_end_ = now + std::chrono::minutes(1);
    }
    if (written_.size() < kMostLines && written_.emplace(line).second) logger_->Write(level, line);
  }

 private:
  static constexpr size_t kMostLines = 32;

  Logger* const logger_;
  std::set<std::string> written_;
  std::chrono::steady_clock::time_point period_end_;
};

class TlsMesh final : public Mesh, IncomingLink::Owner, OutgoingLink::Owner {
 public:
  TlsMesh(asio::io_context& context, MeshOptions options)
      : context_(context),
        options_(std::move(options)),
        incoming_log_(options_.logger),
        outgoing_log_(options_.logger),
        acceptor_(context, incoming_log_, [this](char mark, int fd, std::string address) {
          OnSocket(mark, fd, std::move(address));
        }) {}

  Status Listen() { return acceptor_.Listen(options_.bind, options_.port); }

  void Send(NodeId to, const Message& message) override {
    if (OutgoingLink* link = LinkTo(to)) link->Send(message);
  }

  uint64_t QueuedBytes(NodeId to) const override {
    const OutgoingLink* link = LinkTo(to);
    return link != nullptr ? link->QueuedBytes() : 0;
  }

  bool Connected(NodeId to) const override {
    const OutgoingLink* link = LinkTo(to);
    return link != nullptr && link->connected();
  }

  uint32_t NewestLevelOf(NodeId id) const override {
    const auto found = peers_.find(id);
    return found != peers_.end() ? found->second.newest_level : 0;
  }

  uint32_t LevelOfPeers() const override { return level_of_peers_; }

  void Flush() override {
    for (const auto& [id, peer] : peers_) peer.outgoing->Flush();
  }

  void SetPeers(const std::vector<Member>& members) override {
    const NodeId own = options_.hello().id;
    for (auto& [id, peer] : peers_) {
      if (std::ranges::find(members, id, &Member::id) == members.end()) peer.listed.reset();
    }
    for (const Member& member : members) {
      if (member.id == own || member.id == 0) continue;
      Peer& peer = peers_[member.id];
      if (peer.listed == member.address) continue;
      // An address from a hello yields only to a changed one, and only while the peer is silent.
      if (!peer.outgoing || (peer.listed && !peer.incoming)) DialAt(member.id, member.address);
      peer.listed = member.address;
    }
    ForgetUnwantedPeers();
  }

  void SetSeeds(const std::vector<NodeAddress>& addresses) override {
    std::erase_if(seeds_, [&](const Seed& seed) {
      return std::ranges::find(addresses, seed.inquiry->address()) == addresses.end();
    });
    for (const NodeAddress& address : addresses) {
      const auto is_there = [&](const Seed& seed) { return seed.inquiry->address() == address; };
      if (std::ranges::none_of(seeds_, is_there)) seeds_.push_back({NewLink(address, 0)});
    }
    ForgetUnwantedPeers();
  }

  std::vector<NodeId> SeedIds() const override {
    std::vector<NodeId> ids;
    for (const auto& [id, peer] : peers_) {
      if (IsSeed(id)) ids.push_back(id);
    }
    return ids;
  }

  std::string LastRefusal() const override {
    for (const auto& [id, peer] : peers_) {
      if (!peer.outgoing->refusal().empty()) return RefusalText(*peer.outgoing);
    }
    for (const Seed& seed : seeds_) {
      if (!seed.inquiry->refusal().empty()) return RefusalText(*seed.inquiry);
    }
    return {};
  }

 private:
  struct Peer {
    std::optional<NodeAddress> listed;  // SetPeers has given this address.
    std::unique_ptr<IncomingLink> incoming;
    std::unique_ptr<OutgoingLink> outgoing;  // It is never null.
    uint32_t newest_level = 0;
  };

  struct Seed {
    std::unique_ptr<OutgoingLink> inquiry;
    NodeId id = 0;  // This node has answered last.
  };

  static std::string RefusalText(const OutgoingLink& link) {
    return fmt::format("the link to {} is refused: {}", PeerEndpointText(link.address()),
                       link.refusal());
  }

  OutgoingLink* LinkTo(NodeId id) const {
    const auto found = peers_.find(id);
    return found != peers_.end() ? found->second.outgoing.get() : nullptr;
  }

  bool IsSeed(NodeId id) const { return std::ranges::find(seeds_, id, &Seed::id) != seeds_.end(); }

  std::unique_ptr<OutgoingLink> NewLink(const NodeAddress& address, NodeId expected) {
    OutgoingLink::Owner& owner = *this;
    return std::make_unique<OutgoingLink>(context_, options_, owner, address, expected);
  }

  void DialAt(NodeId id, const NodeAddress& address) {
    std::unique_ptr<OutgoingLink>& link = peers_[id].outgoing;
    if (link) return link->DialNow(address);
    link = NewLink(address, id);
  }

  void ForgetUnwantedPeers() {
    std::erase_if(peers_, [&](const auto& entry) {
      const auto& [id, peer] = entry;
      return !peer.listed && !peer.incoming && !IsSeed(id);
    });
  }

  void OnSocket(char mark, int fd, std::string address) {
    if ((mark == server::kTwinMark || mark == server::kTunnelMark) && options_.on_twin)
      return options_.on_twin(mark, fd, std::move(address));
    if (mark != server::kRaftMark) {
      ::close(fd);
      return LogIncomingProblem(address, "this port is only for other nodes of the cluster");
    }
    // The oldest link makes room, so that idle ones cannot keep peers out.
    if (ungreeted_.size() >= kMostUngreetedLinks) ungreeted_.erase(ungreeted_.begin());
    IncomingLink::Owner& owner = *this;
    ungreeted_.push_back(
        std::make_unique<IncomingLink>(context_, options_, owner, fd, std::move(address)));
  }

  // The port is left out, because it would make every line a different one.
  void LogIncomingProblem(std::string_view address, std::string_view problem) {
    incoming_log_.Write(LogLevel::kWarning,
                        fmt::format("Closed a cluster connection from {}: {}",
                                    address.substr(0, address.rfind(':')), problem));
  }

  std::unique_ptr<IncomingLink> TakeUngreeted(const IncomingLink& link) {
    const auto found = std::ranges::find(ungreeted_, &link, &std::unique_ptr<IncomingLink>::get);
    HF_CHECK(found != ungreeted_.end());
    std::unique_ptr<IncomingLink> taken = std::move(*found);
    ungreeted_.erase(found);
    return taken;
  }

  void OnGreeted(IncomingLink& link, const Hello& hello) override {
    std::unique_ptr<IncomingLink> greeted = TakeUngreeted(link);
    if (!peers_.contains(hello.id) && peers_.size() >= kMostLinkedPeers)
      return LogIncomingProblem(link.remote_address(), "too many nodes are connected");
    const auto known = peers_.find(hello.id);
    if (known != peers_.end() && known->second.incoming &&
        known->second.outgoing->address() != hello.address) {
      incoming_log_.Write(
          LogLevel::kWarning,
          fmt::format("Node {} has connected from {} while its link from {} is still open. If two "
                      "nodes run on copies of one directory, stop the copy at once",
                      NodeIdText(hello.id), PeerEndpointText(hello.address),
                      PeerEndpointText(known->second.outgoing->address())));
    }
    peers_[hello.id].incoming = std::move(greeted);
    DialAt(hello.id, hello.address);
    NoteLevels(hello);
  }

  void NoteLevels(const Hello& hello) {
    peers_.at(hello.id).newest_level = hello.newest_level;
    level_of_peers_ = std::max<uint32_t>(level_of_peers_, hello.level_in_force);
  }

  void OnEnded(IncomingLink& link, const std::string& problem) override {
    if (!problem.empty()) LogIncomingProblem(link.remote_address(), problem);
    const NodeId id = link.peer();
    if (id == 0) {
      TakeUngreeted(link).reset();
      return;
    }
    peers_.at(id).incoming.reset();
    ForgetUnwantedPeers();
    if (options_.on_link_ended) options_.on_link_ended(id);
  }

  void OnAnswered(OutgoingLink& link, const Hello& hello) override {
    if (link.expected() == 0) return OnSeedAnswered(link, hello.id);
    NoteLevels(hello);
    outgoing_log_.Write(LogLevel::kNotice,
                        fmt::format("Connected to node {} at {}", NodeIdText(hello.id),
                                    PeerEndpointText(link.address())));
    OnDrained(link);
  }

  void OnSeedAnswered(const OutgoingLink& inquiry, NodeId id) {
    if (id == options_.hello().id) return;
    for (Seed& seed : seeds_) {
      if (seed.inquiry.get() == &inquiry) seed.id = id;
    }
    const auto known = peers_.find(id);
    if (known == peers_.end() || (!known->second.incoming && !Connected(id)))
      DialAt(id, inquiry.address());
    ForgetUnwantedPeers();
  }

  void OnDrained(OutgoingLink& link) override {
    if (options_.on_writable) options_.on_writable(link.expected());
  }

  void OnFailed(OutgoingLink& link, const std::string& reason) override {
    outgoing_log_.Write(link.refusal().empty() ? LogLevel::kNotice : LogLevel::kWarning,
                        fmt::format("There is no link to the node at {}: {}",
                                    PeerEndpointText(link.address()), reason));
    if (link.expected() == 0) return;
    // Another node may now have the address of the seed.
    for (const Seed& seed : seeds_) {
      if (seed.id == link.expected()) seed.inquiry->InquireAgain();
    }
  }

  asio::io_context& context_;
  const MeshOptions options_;
  // There are two, so that strangers cannot crowd out the lines about this node's own links.
  ThrottledLogger incoming_log_;
  ThrottledLogger outgoing_log_;
  std::map<NodeId, Peer> peers_;
  std::vector<Seed> seeds_;
  uint32_t level_of_peers_ = commands::kFirstLevel;
  std::vector<std::unique_ptr<IncomingLink>> ungreeted_;  // The oldest comes first.
  PeerAcceptor acceptor_;
};

// Stops the context at the first outcome of an inquiry.
class JoinInquiry final : public OutgoingLink::Owner {
 public:
  explicit JoinInquiry(asio::io_context& context) : context_(context) {}

  void OnAnswered(OutgoingLink& /*link*/, const Hello& peer) override {
    outcome_ = peer;
    context_.stop();
  }

  void OnFailed(OutgoingLink& link, const std::string& reason) override {
    const std::string address = PeerEndpointText(link.address());
    outcome_ = link.refusal().empty()
                   ? MakeError(ErrorCode::kUnavailable,
                               fmt::format("could not reach the node at {}: {}", address, reason))
                   : MakeError(ErrorCode::kDenied,
                               fmt::format("the link to {} is refused: {}", address, reason));
    context_.stop();
  }

  const Result<Hello>& outcome() const { return outcome_; }

 private:
  asio::io_context& context_;
  Result<Hello> outcome_;
};

}  // namespace

Result<std::unique_ptr<Mesh>> Mesh::Open(asio::io_context& context, MeshOptions options) {
  HF_CHECK(options.tls && options.hello);
  auto mesh = std::make_unique<TlsMesh>(context, std::move(options));
  HF_TRY_STATUS(mesh->Listen());
  return mesh;
}

Result<Hello> AskToJoin(const NodeAddress& seed, const Hello& own,
                        const std::shared_ptr<const server::tls::Context>& tls) {
  asio::io_context context(1);
  MeshOptions options;
  options.tls = [&] { return tls; };
  options.hello = [&] { return own; };
  JoinInquiry inquiry(context);
  OutgoingLink link(context, options, inquiry, seed, 0);
  context.run();  // Every step of a dial has a timeout.
  return inquiry.outcome();
}

}  // namespace holdfast::cluster
