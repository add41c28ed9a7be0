// The simulated network. Like the mesh, it has one ordered link for each direction between two
// nodes. A link that breaks loses the end of what was sent, and is dialled again after a while. A
// link that is cut keeps its messages, as TCP does, until the cut heals or the link breaks.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <utility>

#include "server/cluster/raft/messages.h"
#include "tests/cluster/simulation/world.h"

namespace holdfast::cluster::simulation {

class Links {
 public:
  struct Delivery {
    NodeId from = 0;
    std::optional<Message> message;  // Without one, the receiver notices that the link has ended.
  };

  Links(World& world, Micros most_delay) : world_(world), most_delay_(most_delay) {}

  // A process listens from Attach to Detach. `receiver` is woken when something arrives.
  void Attach(NodeId id, Thread& receiver) { receivers_[id] = &receiver; }
  void Detach(NodeId id, bool noticed);

  void Send(NodeId from, NodeId to, const Message& message);
  bool Connected(NodeId from, NodeId to);
  bool IsCongested(NodeId from, NodeId to) { return Of(from, to).queue.size() >= kLongQueue; }
  // Takes something that arrives by `time` from a random link.
  std::optional<Delivery> Take(NodeId to, Micros time);
  Micros NextArrival(NodeId to) const;

  void Break(NodeId from, NodeId to, bool noticed);
  void CutUntil(NodeId from, NodeId to, Micros time);
  bool IsCut(NodeId from, NodeId to) { return world_.now() < Of(from, to).cut_until; }

 private:
  static constexpr size_t kLongQueue = 40;

  struct Packet {
    Micros arrival = 0;
    std::optional<Message> message;
  };
  struct Link {
    bool open = false;
    Micros dial_at = 0;
    Micros cut_until = 0;
    std::deque<Packet> queue;

    Micros NextArrival() const {
      return queue.empty() ? kNever : std::max(queue.front().arrival, cut_until);
    }
  };

  Link& Of(NodeId from, NodeId to) { return incoming_[to][from]; }
  void Push(NodeId from, NodeId to, std::optional<Message> message);

  World& world_;
  const Micros most_delay_;
  std::map<NodeId, Thread*> receivers_;
  std::map<NodeId, std::map<NodeId, Link>> incoming_;
};

// The network as one node sees it.
class Endpoint final : public Network {
 public:
  Endpoint(Links& links, NodeId id) : links_(links), id_(id) {}

  void Send(NodeId to, const Message& message) override { links_.Send(id_, to, message); }
  uint64_t QueuedBytes(NodeId to) const override {
    return links_.IsCongested(id_, to) ? UINT32_MAX : 0;
  }
  bool Connected(NodeId to) const override { return links_.Connected(id_, to); }

 private:
  Links& links_;
  const NodeId id_;
};

}  // namespace holdfast::cluster::simulation
