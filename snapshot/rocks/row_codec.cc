#include "snapshot/rocks/row_codec.h"

namespace holdfast::snapshot {

Result<ColdRow> RowCodec::Decode(std::string_view stored, std::string&) const {
  return DecodeColdRow(stored);
}

Result<ColdRow> RowCodec::DecodeHeader(std::string_view stored, std::string& scratch) const {
  return Decode(stored, scratch);
}

}  // namespace holdfast::snapshot
