#include "engine/core/core.h"

#include "engine/core/change_feed.h"
#include "engine/core/primary_position.h"

namespace holdfast {

Core::Core(const StoreParts& parts)
    : parts_(parts),
      feed_(std::make_unique<ChangeFeed>(*parts.config, log_, *parts.random)),
      position_(std::make_unique<PositionKeeper>()) {}

Core::~Core() = default;

}  // namespace holdfast
