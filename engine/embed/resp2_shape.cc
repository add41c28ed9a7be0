#include "engine/embed/resp2_shape.h"

#include "holdfast/double_text.h"

namespace holdfast {

void ReshapeForResp2(Reply& reply) {
  using Type = Reply::Type;
  switch (reply.type) {
    case Type::kArray:
    case Type::kMap:
    case Type::kSet:
    case Type::kPush:
      reply.type = Type::kArray;
      for (Reply& element : reply.elements) ReshapeForResp2(element);
      return;
    case Type::kDouble:
      // `number` keeps its value, because programs for earlier versions read it.
      if (reply.text.empty()) reply.text = DoubleText(reply.number).view();
      [[fallthrough]];
    case Type::kBigNumber:
    case Type::kVerbatim:
      reply.type = Type::kBulkString;
      return;
    case Type::kBoolean:
      reply.type = Type::kInteger;
      return;
    case Type::kNull:
    case Type::kNullArray:
    case Type::kSimpleString:
    case Type::kError:
    case Type::kInteger:
    case Type::kBulkString:
      return;
  }
}

}  // namespace holdfast
