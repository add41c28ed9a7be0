#include "tests/cluster/simulation/links.h"

#include <algorithm>

namespace holdfast::cluster::simulation {

void Links::Detach(NodeId id, bool noticed) {
  receivers_.erase(id);
  for (auto& [from, link] : incoming_[id]) {
    link.queue.clear();
    link.open = false;
  }
  for (const auto& [to, receiver] : receivers_) Break(id, to, noticed);
}

bool Links::Connected(NodeId from, NodeId to) {
  Link& link = Of(from, to);
  if (!link.open)
    link.open = world_.now() >= std::max(link.dial_at, link.cut_until) && receivers_.contains(to);
  return link.open;
}

void Links::Send(NodeId from, NodeId to, const Message& message) {
  if (Connected(from, to)) Push(from, to, message);
}

void Links::Push(NodeId from, NodeId to, std::optional<Message> message) {
  Dice& dice = world_.dice();
  const Micros most = dice.Below(300) == 0 ? 30 * kMs : most_delay_;
  Link& link = Of(from, to);
  link.queue.push_back({world_.now() + dice.Between(20, most), std::move(message)});
  receivers_.at(to)->WakeAt(link.NextArrival());
}

std::optional<Links::Delivery> Links::Take(NodeId to, Micros time) {
  std::pair<const NodeId, Link>* chosen = nullptr;
  uint64_t ready = 0;
  for (auto& link : incoming_[to]) {
    if (link.second.NextArrival() <= time && world_.dice().Below(++ready) == 0) chosen = &link;
  }
  if (chosen == nullptr) return std::nullopt;
  Delivery delivery{chosen->first, std::move(chosen->second.queue.front().message)};
  chosen->second.queue.pop_front();
  return delivery;
}

Micros Links::NextArrival(NodeId to) const {
  Micros next = kNever;
  if (const auto links = incoming_.find(to); links != incoming_.end()) {
    for (const auto& [from, link] : links->second) next = std::min(next, link.NextArrival());
  }
  return next;
}

void Links::Break(NodeId from, NodeId to, bool noticed) {
  Link& link = Of(from, to);
  if (!std::exchange(link.open, false)) return;
  link.queue.resize(world_.dice().Below(link.queue.size() + 1));
  link.dial_at = world_.now() + world_.dice().Between(kMs, 50 * kMs);
  if (noticed) Push(from, to, std::nullopt);
}

void Links::CutUntil(NodeId from, NodeId to, Micros time) {
  Link& link = Of(from, to);
  link.cut_until = std::max(link.cut_until, time);
}

}  // namespace holdfast::cluster::simulation
