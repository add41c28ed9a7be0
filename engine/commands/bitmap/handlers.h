// The handlers of the bitmap family; table.cc names them. Each runs under the locks of its keys, on
// the thread that executes the command, and answers errors through the context's sink.
#pragma once

#include "engine/commands/context.h"
#include "engine/commands/spec/plan_context.h"

namespace holdfast::commands {

// single_bit.cc
void GetBit(CommandContext& ctx);
void SetBit(CommandContext& ctx);
void PlanGetBit(PlanContext& plan);
void PlanSetBit(PlanContext& plan);

// bit_range.cc
void BitCount(CommandContext& ctx);
void BitPos(CommandContext& ctx);
void PlanBitCount(PlanContext& plan);
void PlanBitPos(PlanContext& plan);

// bit_operation.cc
void BitOp(CommandContext& ctx);

// bit_field.cc
void BitField(CommandContext& ctx);
void BitFieldRo(CommandContext& ctx);
void PlanBitField(PlanContext& plan);  // This is also the plan of BITFIELD_RO.
// KeySpecFlag bits: GET alone only reads.
uint16_t KeyUseOfBitField(std::span<const std::string_view> args);

}  // namespace holdfast::commands
