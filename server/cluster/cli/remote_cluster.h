// A running cluster as the command line reaches it, through the peer port of one of its nodes,
// which is called the contact. One thread uses it. An error is a sentence for the operator.
#pragma once

#include <chrono>
#include <functional>
#include <initializer_list>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "engine/config/config.h"
#include "holdfast/result.h"
#include "server/cluster/cli/cluster_command.h"
#include "server/tls/context.h"

namespace holdfast::cluster {

struct ListedNode {
  NodeId id = 0;
  std::string name;  // The id in its long form.
  NodeAddress address;
};

const ListedNode* FindListed(const std::vector<ListedNode>& nodes, NodeId id);
Result<std::string> NameOfMember(const std::vector<ListedNode>& members, NodeId id);

class RemoteCluster {
 public:
  using Condition = std::function<bool(NodeId leader, const std::vector<ListedNode>& members)>;
  static constexpr std::chrono::seconds kReplyTimeout{10};

  static Result<RemoteCluster> For(const ClusterCommand& command, const config::Config& config);
  // Has that node as its contact, which may belong to another group.
  RemoteCluster At(NodeAddress node) const;

  const NodeAddress& address() const { return contact_; }
  const std::shared_ptr<const server::tls::Context>& tls() const { return tls_; }

  // The first of these asks the contact. See AskNode.
  Result<std::string> Ask(std::initializer_list<std::string_view> command,
                          std::chrono::milliseconds timeout = kReplyTimeout) const;
  Result<std::string> Ask(const ListedNode& node,
                          std::initializer_list<std::string_view> command) const;
  Result<NodeId> ContactId() const;
  // The address at which other nodes and clients reach the contact.
  Result<NodeAddress> AnnouncedAddress() const;
  // The contact comes first, at the address at which it has been reached.
  Result<std::vector<ListedNode>> Members() const;
  // Asks the `witnesses` in turn until one of them leads and meets the condition, and returns it.
  // A follower's answer does not count, because it may be out of date.
  Result<ListedNode> AwaitLeader(const std::vector<ListedNode>& witnesses,
                                 const Condition& condition, std::string_view awaited) const;
  Result<ListedNode> FindLeader() const;

 private:
  RemoteCluster() = default;

  Result<std::vector<ListedNode>> MembersAt(const NodeAddress& node,
                                            std::chrono::milliseconds timeout) const;
  bool Leads(const ListedNode& node) const;
  std::string ProblemOfContact() const;

  std::shared_ptr<const server::tls::Context> tls_;
  NodeAddress contact_;
};

}  // namespace holdfast::cluster
