#include "engine/commands/geo/search_request.h"

#include <fmt/core.h>

#include <climits>
#include <utility>
#include <vector>

#include "engine/commands/arguments.h"
#include "engine/commands/geo/place_arguments.h"

namespace holdfast::commands::geo {
namespace {

// Each function answers false if it has answered an error.
class SearchReader {
 public:
  SearchReader(const ArgumentReader& in, SearchForm form, const MemberScores& scores)
      : in_(in), form_(form), scores_(scores) {}

  std::optional<SearchRequest> Read() {
    if (!ReadStart()) return std::nullopt;
    for (; at_ < in_.args().size(); ++at_) {
      if (!ReadOption()) return std::nullopt;
    }
    if (!Check()) return std::nullopt;
    return request_;
  }

 private:
  bool IsSearch() const {
    return form_ == SearchForm::kSearch || form_ == SearchForm::kSearchStore;
  }
  bool Is(std::string_view option) const { return IsToken(in_.args()[at_], option); }
  // So many arguments follow the option's name.
  bool Has(size_t arguments) const { return at_ + arguments < in_.args().size(); }
  bool Refuse(std::string_view error) {
    in_.Refuse(error);
    return false;
  }

  bool ReadStart();
  bool ReadOption();
  bool ReadWord();
  bool ReadCount();
  bool ReadTarget();
  bool ReadSearchOption();
  bool ReadMember(size_t index);
  bool ReadPosition(size_t index);
  bool ReadCircle(size_t index);
  bool ReadBox(size_t index);
  bool ReadPolygon();
  bool IsPolygon() const { return !request_.shape.vertices.empty(); }
  bool Check();

  const ArgumentReader& in_;
  const SearchForm form_;
  const MemberScores& scores_;
  SearchRequest request_;
  size_t at_ = 0;  // the option that is read
  bool from_member_ = false;
  bool from_position_ = false;
  bool is_circle_ = false;
  bool is_box_ = false;
};

// What stands in its place without a name.
bool SearchReader::ReadStart() {
  switch (form_) {
    case SearchForm::kRadius:
    case SearchForm::kRadiusReadOnly:
      at_ = 6;
      return ReadPosition(2) && ReadCircle(4);
    case SearchForm::kByMember:
    case SearchForm::kByMemberReadOnly:
      at_ = 5;
      return !scores_ || (ReadMember(2) && ReadCircle(3));
    case SearchForm::kSearch:
      at_ = 2;
      return true;
    case SearchForm::kSearchStore:
      at_ = 3;
      request_.target = 1;
      return true;
  }
  return false;
}

bool SearchReader::ReadOption() {
  if (ReadWord()) return true;
  if (Is("count") && Has(1)) return ReadCount();
  return IsSearch() ? ReadSearchOption() : ReadTarget();
}

// False: it is another option.
bool SearchReader::ReadWord() {
  if (Is("withdist")) return request_.with_distance = true;
  if (Is("withhash")) return request_.with_score = true;
  if (Is("withcoord")) return request_.with_position = true;
  if (Is("any")) return request_.any = true;
  const bool ascending = Is("asc");
  if (!ascending && !Is("desc")) return false;
  request_.order = ascending ? SearchOrder::kNearestFirst : SearchOrder::kFarthestFirst;
  return true;
}

bool SearchReader::ReadCount() {
  const auto count = in_.Integer(++at_);
  if (!count) return false;
  if (*count <= 0) return Refuse("ERR COUNT must be > 0");
  request_.count = static_cast<uint64_t>(*count);
  return true;
}

// GEORADIUS and GEORADIUSBYMEMBER.
bool SearchReader::ReadTarget() {
  const bool distances = Is("storedist");
  const bool stores = form_ == SearchForm::kRadius || form_ == SearchForm::kByMember;
  if (!stores || !Has(1) || !(distances || Is("store"))) return Refuse(errors::kSyntax);
  request_.target = ++at_;
  request_.store_distances = distances;
  return true;
}

bool SearchReader::ReadSearchOption() {
  if (Is("storedist") && form_ == SearchForm::kSearchStore) return request_.store_distances = true;
  // A polygon has its own centre, so it excludes all the other options here.
  const bool has_centre_or_size = from_member_ || from_position_ || is_circle_ || is_box_;
  if (Is("bypolygon") && Has(2) && !has_centre_or_size) return ReadPolygon();
  if (IsPolygon()) return Refuse(errors::kSyntax);
  const size_t index = at_ + 1;
  if (Is("frommember") && Has(1) && !from_position_) {
    at_ += 1;
    from_member_ = true;
    return !scores_ || ReadMember(index);
  }
  if (Is("fromlonlat") && Has(2) && !from_member_) {
    at_ += 2;
    from_position_ = true;
    return ReadPosition(index);
  }
  if (Is("byradius") && Has(2) && !is_box_) {
    at_ += 2;
    is_circle_ = true;
    return ReadCircle(index);
  }
  if (Is("bybox") && Has(3) && !is_circle_) {
    at_ += 3;
    is_box_ = true;
    return ReadBox(index);
  }
  return Refuse(errors::kSyntax);
}

bool SearchReader::ReadMember(size_t index) {
  const auto score = scores_(in_.args()[index]);
  if (!score) return Refuse("ERR could not decode requested zset member");
  request_.shape.centre = PositionOf(*score);
  return true;
}

bool SearchReader::ReadPosition(size_t index) {
  const auto position = PositionArgument(in_, index);
  if (position) request_.shape.centre = *position;
  return position.has_value();
}

bool SearchReader::ReadCircle(size_t index) {
  const auto radius = in_.Double(index, "ERR need numeric radius");
  if (!radius) return false;
  if (*radius < 0) return Refuse("ERR radius cannot be negative");
  const auto unit = UnitArgument(in_, index + 1);
  if (!unit) return false;
  request_.shape.radius = *radius;
  request_.shape.metres_per_unit = *unit;
  return true;
}

bool SearchReader::ReadBox(size_t index) {
  const auto width = in_.Double(index, "ERR need numeric width");
  if (!width) return false;
  const auto height = in_.Double(index + 1, "ERR need numeric height");
  if (!height) return false;
  if (*height < 0 || *width < 0) return Refuse("ERR height or width cannot be negative");
  const auto unit = UnitArgument(in_, index + 2);
  if (!unit) return false;
  request_.shape.is_box = true;
  request_.shape.width = *width;
  request_.shape.height = *height;
  request_.shape.metres_per_unit = *unit;
  return true;
}

bool SearchReader::ReadPolygon() {
  const auto count = in_.IntegerIn(++at_, INT_MIN, INT_MAX, "ERR invalid number of vertices");
  if (!count) return false;
  if (*count < 3 || !Has(2 * static_cast<size_t>(*count)))
    return Refuse("ERR GEOSEARCH BYPOLYGON must have at least 3 vertices");
  std::vector<Position> vertices;
  for (int64_t i = 0; i < *count; ++i, at_ += 2) {
    const auto vertex = PositionArgument(in_, at_ + 1);
    if (!vertex) return false;
    vertices.push_back(*vertex);
  }
  request_.shape = Shape::Polygon(std::move(vertices));
  return true;
}

// What only all options together tell.
bool SearchReader::Check() {
  if (request_.target &&
      (request_.with_distance || request_.with_score || request_.with_position)) {
    return Refuse(fmt::format(
        "ERR {} is not compatible with WITHDIST, WITHHASH and WITHCOORD options",
        form_ == SearchForm::kSearchStore ? "GEOSEARCHSTORE" : "STORE option in GEORADIUS"));
  }
  if (IsSearch() && !IsPolygon() && !from_member_ && !from_position_) {
    return Refuse(fmt::format("ERR exactly one of FROMMEMBER or FROMLONLAT can be specified for {}",
                              UntilNul(in_.args()[0])));
  }
  if (IsSearch() && !IsPolygon() && !is_circle_ && !is_box_) {
    return Refuse(fmt::format("ERR exactly one of BYRADIUS and BYBOX can be specified for {}",
                              UntilNul(in_.args()[0])));
  }
  if (request_.any && request_.count == 0)
    return Refuse("ERR the ANY argument requires COUNT argument");
  // The first few of many make sense only in an order.
  if (request_.count != 0 && !request_.any && request_.order == SearchOrder::kAsFound)
    request_.order = SearchOrder::kNearestFirst;
  return true;
}

}  // namespace

std::optional<SearchRequest> ReadSearch(const ArgumentReader& in, SearchForm form,
                                        const MemberScores& scores) {
  return SearchReader(in, form, scores).Read();
}

}  // namespace holdfast::commands::geo
