#include "engine/commands/json/change.h"

#include <algorithm>
#include <deque>
#include <memory>
#include <new>
#include <unordered_map>
#include <vector>

#include "engine/commands/prepared_work.h"
#include "engine/commands/shared/collections.h"
#include "engine/commands/shared/recording_sink.h"
#include "engine/commands/shared/windows.h"
#include "holdfast/check.h"

namespace holdfast::commands::documents {
namespace {

struct ChangeRequest {
  std::string_view event;
  const Limits& limits;
  const PathArgument& path;
  Operation operation;
  bool has_one_match;
};

bool HasLongArguments(const CommandContext& ctx) {
  constexpr size_t kBriefBytes = size_t{64} << 10;  // These are parsed in about a millisecond.
  size_t bytes = 0;
  for (const std::string_view argument : ctx.args) bytes += argument.size();
  return bytes > kBriefBytes;
}

memtable::CollectionView DocumentIn(const memtable::Entry* entry) {
  return memtable::CollectionView(StateOf(entry) == KeyState::kDocument ? entry : nullptr);
}

void NotifyKeys(const CommandContext& ctx, std::string_view event, const NotifiedKeys& keys) {
  for (size_t i = 0; i < keys.size(); ++i)
    ctx.Notify(EventClass::kModule, event, ctx.keys[keys[i]]);
}

void ChangeInPlace(CommandContext& ctx, const ChangeRequest& request) {
  KeyDocument document(ctx.access, ctx.keys[0], ctx.access.ForWrite(ctx.keys[0]));
  Allowance allowance;
  Editor editor(document, 1, allowance);
  Editor* const editors[] = {&editor};
  Effects effects(ctx.access.log() != nullptr);
  NotifiedKeys notified;
  Change change{ctx.args, request.limits, request.path, editors, ctx.reply, effects, notified};
  if (const Status done = request.operation(change); !done) {
    HF_CHECK(!editor.changed());
    return ctx.reply.Error(done.error().message);
  }
  document.Finish();
  effects.Log(ctx);
  NotifyKeys(ctx, request.event, notified);
}

// The drafts of a command's keys, and all else that the command has produced.
class DraftedChange : public PreparedWork {
 public:
  using Entries = std::span<const memtable::Entry* const>;
  enum class Mode : uint8_t { kBriefly, kUnderLocks, kWithoutLocks };
  DraftedChange(CommandContext& ctx, Entries entries, Mode mode);

  // Returns false after replying with an error that the operation has not caused.
  bool Run(CommandContext& ctx, const ChangeRequest& request, bool in_windows);
  bool LackedSteps() const { return !outcome_ && allowance_.spare_steps == 0; }
  bool StandsFor(Entries entries, bool is_step) const;
  void Commit(CommandContext& ctx, std::string_view event);

 private:
  struct DraftedKey {
    DraftedKey(keyspace::Keyspace& keyspace, const memtable::Entry* entry, size_t of_key,
               Allowance& allowance)
        : key(of_key), draft(keyspace, entry), editor(draft, 1 + 3 * of_key, allowance) {}
    size_t key;
    Draft draft;
    Editor editor;
  };

  Allowance allowance_;
  std::deque<DraftedKey> keys_;
  std::vector<Editor*> editors_;
  Effects effects_;
  NotifiedKeys notified_;
  std::unique_ptr<ReplyRecording> reply_;
  Status outcome_;
};

// While the command holds no locks, the AOF may be turned on or the first replica may attach. Its
// effects are therefore collected even if the store has no log yet.
DraftedChange::DraftedChange(CommandContext& ctx, Entries entries, Mode mode)
    : allowance_(mode == Mode::kBriefly ? Allowance::Brief() : Allowance()),
      effects_(mode == Mode::kWithoutLocks || ctx.access.log() != nullptr),
      reply_(RecordingFor(ctx.reply)) {
  std::unordered_map<std::string_view, Editor*> by_name;
  for (size_t i = 0; i < entries.size(); ++i) {
    Editor*& editor = by_name[ctx.keys[i].name()];
    if (editor == nullptr)
      editor = &keys_.emplace_back(ctx.access.keyspace(), entries[i], i, allowance_).editor;
    editors_.push_back(editor);
  }
}

bool DraftedChange::Run(CommandContext& ctx, const ChangeRequest& request, bool in_windows) {
  if (in_windows) {
    for (DraftedKey& key : keys_) key.draft.OpenWindow(ctx);
  }
  Change change{ctx.args,       request.limits, request.path, editors_,
                reply_->sink(), effects_,       notified_};
  Status ran;
  try {
    ran = memtable::RunInWindows([&] { outcome_ = request.operation(change); });
  } catch (const std::bad_alloc&) {
    ran = MakeError(ErrorCode::kNoSpace, {});
  }
  for (DraftedKey& key : keys_) key.draft.CloseWindow();
  if (!ran) FailInWindow(ctx, ran.error());
  return ran.has_value();
}

// A command that has changed nothing counts as having run when the drafts were made.
bool DraftedChange::StandsFor(Entries entries, bool is_step) const {
  const auto is_changed = [](const DraftedKey& key) { return key.draft.changed(); };
  if (!outcome_ || std::ranges::none_of(keys_, is_changed)) return true;
  return std::ranges::all_of(
      keys_, [&](const DraftedKey& key) { return key.draft.StandsFor(entries[key.key], is_step); });
}

void DraftedChange::Commit(CommandContext& ctx, std::string_view event) {
  if (!outcome_) return ctx.reply.Error(outcome_.error().message);
  for (DraftedKey& key : keys_) key.draft.Commit(ctx.access, ctx.keys[key.key]);
  effects_.Log(ctx);
  NotifyKeys(ctx, event, notified_);
  reply_->ReplayTo(ctx.reply);
}

// Whether the path that follows a key of JSON.MSET, or the path of another command, may visit much.
bool MaySearch(const CommandContext& ctx, const ChangeRequest& request, size_t key) {
  if (request.path.IsRoot() && !request.has_one_match && 2 + 3 * key < ctx.args.size())
    return PathArgument(ctx.args[2 + 3 * key], request.limits).MayMatchSeveral();
  return !request.has_one_match;
}

// Returns false, and has done nothing, if the paths take many steps.
bool ChangeBriefly(CommandContext& ctx, const ChangeRequest& request,
                   DraftedChange::Entries entries) {
  DraftedChange change(ctx, entries, DraftedChange::Mode::kBriefly);
  if (!change.Run(ctx, request, /*in_windows=*/false)) return true;
  if (change.LackedSteps()) return false;
  change.Commit(ctx, request.event);
  return true;
}

void ChangeDrafts(CommandContext& ctx, const ChangeRequest& request) {
  using Mode = DraftedChange::Mode;
  std::vector<const memtable::Entry*> entries;
  bool needs_windows = false;
  bool takes_long = HasLongArguments(ctx) || (ctx.prepared != nullptr && *ctx.prepared != nullptr);
  for (size_t i = 0; i < ctx.keys.size(); ++i) {
    entries.push_back(ctx.access.Peek(ctx.keys[i]));
    const memtable::CollectionView document = DocumentIn(entries.back());
    needs_windows |= NeedsWindow(ctx, document);
    takes_long = takes_long || (document.size() > kManyItems && MaySearch(ctx, request, i));
  }
  if (!needs_windows && !takes_long && ChangeBriefly(ctx, request, entries)) return;
  const auto stands = [&](const PreparedWork& work) {
    return static_cast<const DraftedChange&>(work).StandsFor(entries, RunsAsStep(ctx));
  };
  const auto begin = [&] {
    return std::make_shared<DraftedChange>(ctx, entries, Mode::kWithoutLocks);
  };
  const WorkStep step =
      needs_windows ? NextStepInWindow(ctx, stands, begin) : NextStep(ctx, stands, begin);
  if (step == WorkStep::kHere) {
    DraftedChange change(ctx, entries, Mode::kUnderLocks);
    if (change.Run(ctx, request, needs_windows)) change.Commit(ctx, request.event);
  } else if (step == WorkStep::kAside) {
    static_cast<DraftedChange&>(**ctx.prepared).Run(ctx, request, /*in_windows=*/true);
  } else if (step == WorkStep::kDone) {
    static_cast<DraftedChange&>(**ctx.prepared).Commit(ctx, request.event);
  }
}

}  // namespace

void RunChange(CommandContext& ctx, std::string_view event, std::string_view path,
               Operation operation) {
  const Limits limits = Limits::Of(ctx);
  const PathArgument parsed(path, limits);
  const ChangeRequest request{event, limits, parsed, operation, !parsed.MayMatchSeveral()};
  if (!request.has_one_match || (ctx.prepared != nullptr && HasLongArguments(ctx)) ||
      (ctx.in_window && DocumentIn(ctx.access.Peek(ctx.keys[0])).HasColdParts()))
    return ChangeDrafts(ctx, request);
  ChangeInPlace(ctx, request);
}

void RunChangeOfKeys(CommandContext& ctx, std::string_view event, Operation operation) {
  const Limits limits = Limits::Of(ctx);
  const PathArgument root("$", limits);
  ChangeDrafts(ctx, {event, limits, root, operation, /*has_one_match=*/false});
}

}  // namespace holdfast::commands::documents
