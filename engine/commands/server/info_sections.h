// The functions that fill INFO's sections, and the table rows that define most of their fields.
#pragma once

#include <concepts>
#include <cstdint>
#include <span>
#include <string_view>

#include "engine/commands/shared/info_view.h"
#include "engine/stats/info_field.h"

namespace holdfast::commands {

// Defines a field by its name, its type, and either a constant or a lambda that reads the value.
class InfoFieldSpec {
 public:
  constexpr InfoFieldSpec(std::string_view name, InfoType type, int64_t constant)
      : name_(name), type_(type), number_(constant) {}
  constexpr InfoFieldSpec(std::string_view name, InfoType type, std::string_view constant)
      : name_(name), type_(type), text_(constant) {}
  // `Reader` is a lambda without captures that returns a number, a bool or a string.
  template <std::invocable<const InfoView&> Reader>
  constexpr InfoFieldSpec(std::string_view name, InfoType type, Reader /*reader*/)
      : name_(name), type_(type), read_(&Call<Reader>) {}

  InfoField Read(const InfoView& view) const {
    if (read_ != nullptr) return {name_, type_, read_(view)};
    if (!text_.empty()) return {name_, type_, text_};
    return {name_, type_, number_};
  }

 private:
  template <typename Reader>
  static InfoValue Call(const InfoView& view) {
    return ToInfoValue(Reader()(view));
  }

  std::string_view name_;
  InfoType type_;
  InfoValue (*read_)(const InfoView&) = nullptr;
  std::string_view text_;
  int64_t number_ = 0;
};

void AddInfoFields(std::span<const InfoFieldSpec> specs, const InfoView& view,
                   InfoSection& section);

// Each function adds the fields and records of one section, in the order of Redis's output.
void FillServerSection(const InfoView& view, InfoSection& section);
void FillClientsSection(const InfoView& view, InfoSection& section);
void FillMemorySection(const InfoView& view, InfoSection& section);
void FillPersistenceSection(const InfoView& view, InfoSection& section);
void FillTieringSection(const InfoView& view, InfoSection& section);
void FillAdviceSection(const InfoView& view, InfoSection& section);
void FillStatsSection(const InfoView& view, InfoSection& section);
void FillReplicationSection(const InfoView& view, InfoSection& section);
void FillCpuSection(const InfoView& view, InfoSection& section);
void FillModulesSection(const InfoView& view, InfoSection& section);
void FillCommandstatsSection(const InfoView& view, InfoSection& section);
void FillErrorstatsSection(const InfoView& view, InfoSection& section);
void FillLatencystatsSection(const InfoView& view, InfoSection& section);
void FillKeyspaceSection(const InfoView& view, InfoSection& section);

}  // namespace holdfast::commands
