#include "server/cluster/log/members.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "aof/format/crc32c.h"
#include "engine/support/parse_text.h"

namespace holdfast::cluster {
namespace {

constexpr std::string_view kBarrierNote =
    "*1\r\n$5\r\nMULTI\r\n#HF:barrier\r\n*1\r\n$4\r\nEXEC\r\n";
constexpr std::string_view kMembersNoteStart = "*1\r\n$5\r\nMULTI\r\n#HF:members\r\n";
constexpr std::string_view kNoteEnd = "*1\r\n$4\r\nEXEC\r\n";
constexpr size_t kMostNoteBytes = size_t{16} << 10;
constexpr size_t kMostHostBytes = 253;
constexpr uint16_t kHighestSlot = 16383;

// Returns 0 for text that is not a number. The comparison with the formatted note rejects it later.
template <typename Number>
Number NoteNumber(std::string_view text, int base = 10) {
  return ParseNumber<Number>(text, base).value_or(0);
}

void ReadNoteLine(std::string_view line, Members& members) {
  const std::string_view name = TakeUntil(line, " ");
  if (name == "#HF:slots") {
    members.first_slot = NoteNumber<uint16_t>(TakeUntil(line, "-"));
    members.last_slot = NoteNumber<uint16_t>(line);
  } else if (name == "#HF:member") {
    Member member;
    member.id = NoteNumber<NodeId>(TakeUntil(line, " "), 16);
    member.votes = TakeUntil(line, " ") == "voter";
    member.address.host = TakeUntil(line, " ");
    member.address.port = NoteNumber<uint16_t>(TakeUntil(line, " "));
    member.address.peer_port = NoteNumber<uint16_t>(line);
    members.list.push_back(std::move(member));
  } else if (name == "#HF:removed") {
    members.removed.push_back(NoteNumber<NodeId>(line, 16));
  }
}

// Returns the rule that the members break, or an empty text.
std::string_view BrokenMembersRule(const Members& members) {
  if (members.list.size() > Members::kMostMembers) return "it has too many members";
  if (members.removed.size() > Members::kMostRemoved) return "it has too many removed nodes";
  if (members.CountVoters() == 0) return "it has no voter";
  if (members.first_slot > members.last_slot || members.last_slot > kHighestSlot) {
    return "its range of slots is invalid";
  }
  NodeId previous = 0;
  for (const Member& member : members.list) {
    if (member.id <= previous) return "its ids are not positive and increasing";
    if (!IsValidHost(member.address.host)) return "a host is invalid";
    previous = member.id;
  }
  for (const NodeId id : members.removed) {
    if (id == 0 || members.Find(id) != nullptr || std::ranges::count(members.removed, id) != 1) {
      return "the id of a removed node is 0 or appears twice";
    }
  }
  return {};
}

}  // namespace

const Member* Members::Find(NodeId id) const {
  const auto found = std::ranges::find(list, id, &Member::id);
  return found == list.end() ? nullptr : &*found;
}

size_t Members::CountVoters() const {
  return static_cast<size_t>(std::ranges::count(list, true, &Member::votes));
}

bool Members::WasRemoved(NodeId id) const {
  return std::ranges::find(removed, id) != removed.end();
}

void Members::Put(Member member) {
  const auto place = std::ranges::lower_bound(list, member.id, {}, &Member::id);
  if (place != list.end() && place->id == member.id) {
    *place = std::move(member);
  } else {
    list.insert(place, std::move(member));
  }
}

void Members::Remove(NodeId id) {
  std::erase_if(list, [id](const Member& member) { return member.id == id; });
  if (id == 0 || WasRemoved(id)) return;
  removed.push_back(id);
  if (removed.size() > kMostRemoved) removed.erase(removed.begin());
}

EntryKind KindOf(std::string_view payload) {
  if (payload.starts_with(kMembersNoteStart)) return EntryKind::kMembers;
  return payload == kBarrierNote ? EntryKind::kBarrier : EntryKind::kCommands;
}

std::string_view BarrierNote() { return kBarrierNote; }

std::string FormatMembersNote(const Members& members) {
  std::string note(kMembersNoteStart);
  note += fmt::format("#HF:slots {}-{}\r\n", members.first_slot, members.last_slot);
  for (const Member& member : members.list) {
    note += fmt::format("#HF:member {:016x} {} {} {} {}\r\n", member.id,
                        member.votes ? "voter" : "standby", member.address.host,
                        member.address.port, member.address.peer_port);
  }
  for (const NodeId id : members.removed) note += fmt::format("#HF:removed {:016x}\r\n", id);
  note += kNoteEnd;
  return note;
}

Result<Members> ParseMembersNote(std::string_view payload) {
  const auto invalid = [](std::string_view reason) {
    return MakeError(ErrorCode::kCorruption, "invalid members note: " + std::string(reason));
  };
  if (payload.size() > kMostNoteBytes) return invalid("it is too long");
  Members members;
  for (std::string_view rest = payload; !rest.empty();) {
    ReadNoteLine(TakeUntil(rest, "\r\n"), members);
  }
  // Only what the formatter writes is accepted, so the lines can be read leniently.
  if (FormatMembersNote(members) != payload) return invalid("it is malformed");
  if (const std::string_view rule = BrokenMembersRule(members); !rule.empty()) return invalid(rule);
  return members;
}

bool IsValidHost(std::string_view host) {
  const auto allowed = [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
           std::string_view(".-_:%").contains(c);
  };
  return !host.empty() && host.size() <= kMostHostBytes && std::ranges::all_of(host, allowed);
}

NodeId MakeNodeId(std::string_view certificate_name, uint64_t random) {
  const NodeId id = (NodeId{aof::Crc32c(0, certificate_name)} << 32) | (random & UINT32_MAX);
  return id == 0 ? 1 : id;
}

bool IdFitsName(NodeId id, std::string_view certificate_name) {
  return id != 0 && (id >> 32) == aof::Crc32c(0, certificate_name);
}

}  // namespace holdfast::cluster
