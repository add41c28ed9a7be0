// How writes land in the live tier: sorted into one file per column family, which RocksDB takes in
// together, or not at all.
#include <fmt/core.h>
#include <rocksdb/convenience.h>
#include <rocksdb/snapshot.h>
#include <rocksdb/sst_file_writer.h>

#include <algorithm>

#include "engine/support/thread_cpu.h"
#include "holdfast/check.h"
#include "snapshot/rocks/landing_files.h"
#include "snapshot/rocks/live_tier.h"
#include "snapshot/rocks/piece_writer.h"
#include "snapshot/rocks/rocks_database.h"

namespace holdfast::snapshot {
namespace {

// A queue that is being drained begins with the deletions of all its consumed pieces. A plain seek
// would read all of them, and the pieces under them, until a compaction has removed both.
constexpr uint64_t kMostSkippedChunks = 16;

// Returns the id of the first value that has a chunk or a piece from this key on, or 0 if there is
// none. A run of deleted pieces counts too, if the iterator gives up in it.
Result<uint64_t> SeekValue(rocksdb::Iterator& chunks, std::string_view from) {
  chunks.Seek(ToSlice(from));
  if (chunks.Valid()) return FromBigEndian(ToView(chunks.key()));
  std::string deleted;
  const rocksdb::Status status = chunks.status().IsIncomplete()
                                     ? chunks.GetProperty("rocksdb.iterator.internal-key", &deleted)
                                     : chunks.status();
  HF_TRY_STATUS(FromRocks(status, "looking for unreferenced long values"));
  return deleted.empty() ? 0 : FromBigEndian(deleted);
}

}  // namespace

// What is to be in the files, gathered in any order. Files that were not taken in are removed.
class LiveTier::Landing {
 public:
  explicit Landing(Database& database)
      : database_(database),
        pieces_(*database.pieces, [this](uint64_t id, uint64_t number, std::string_view bytes) {
          PutView(kChunks, NumberedPieceKey(id, number), bytes);
        }) {}
  ~Landing() {
    for (const Pending& pending : pending_) {
      if (!pending.path.empty()) static_cast<void>(database_.options.env->DeleteFile(pending.path));
    }
  }
  Landing(const Landing&) = delete;
  Landing& operator=(const Landing&) = delete;

  // Where the row is, or goes. What cannot be read now is taken for not there: next to no store has
  // any of 0.1.0's.
  std::string PlaceOf(const ColdKey& key) const {
    return database_.PlaceOf(kRows, key).value_or(EncodeColdKey(key));
  }

  // The bytes that Add is about to copy for this family.
  void Reserve(Family family, size_t bytes, size_t changes) {
    pending_[family].bytes.reserve(bytes);
    pending_[family].changes.reserve(changes);
  }

  // Of several changes of a key the last counts. Keys and rows are copied.
  void Put(Family family, std::string_view key) {
    Add(family, false, [&](std::string& bytes) { bytes += key; }, [](std::string&) {});
  }
  void PutRow(const ColdKey& key, const ColdHeader& header, std::string_view payload) {
    if (IsCut(key.name)) [[unlikely]]
      return PutLongNamed(key, header, payload);
    Add(
        kRows, false, [&](std::string& bytes) { AppendColdKey(bytes, key); },
        [&](std::string& bytes) { AppendColdRow(bytes, header, payload); });
  }
  // `value` stays where it is until the landing is over.
  void PutView(Family family, std::string_view key, std::string_view value) {
    Add(family, false, [&](std::string& bytes) { bytes += key; }, [](std::string&) {});
    pending_[family].changes.back().view = value;
  }
  // See PieceWriter::Add.
  bool PutPieces(const memtable::CollectionImage& image, uint64_t most_bytes) {
    const uint64_t before = pieces_.bytes();
    const bool complete = pieces_.Add(image, most_bytes);
    written_.push_back({.image = &image, .piece_bytes = pieces_.bytes() - before});
    return complete;
  }
  // Puts the pieces, completes the header, and returns the payload of the row.
  std::string PutCollection(const memtable::CollectionImage& image, ColdHeader& header) {
    HF_CHECK(PutPieces(image, UINT64_MAX));
    std::string roots = PieceWriter::Describe(image, header);
    written_.back().row_bytes = header.payload_bytes;
    return roots;
  }
  void Erase(Family family, std::string_view key) {
    Add(family, true, [&](std::string& bytes) { bytes += key; }, [](std::string&) {});
  }
  void EraseRow(const ColdKey& key) { Erase(kRows, PlaceOf(key)); }
  // Nothing else of this landing may lie in the range.
  void EraseRange(Family family, std::string from, std::string end) {
    HF_CHECK(from < end);
    pending_[family].ranges.emplace_back(std::move(from), std::move(end));
  }

  Status Write() {
    if (pieces_.bytes() > 0) {  // N7
      counter_ = BigEndianKey(database_.pieces->NextNumber());
      PutView(kReferences, PieceCounterKey(), counter_);
    }
    for (size_t family = 0; family < kFamilies; ++family) {
      if (pending_[family].Empty()) continue;
      HF_TRY_STATUS(WriteFile(static_cast<Family>(family)));
    }
    return {};
  }

  std::vector<rocksdb::IngestExternalFileArg> Files() const {
    std::vector<rocksdb::IngestExternalFileArg> files;
    for (size_t family = 0; family < kFamilies; ++family) {
      if (pending_[family].path.empty()) continue;
      rocksdb::IngestExternalFileArg& file = files.emplace_back();
      file.column_family = database_.family(static_cast<Family>(family));
      file.external_files = {pending_[family].path};
      file.options.move_files = true;
      // Or the number would be written into a file that checkpoints share.
      file.options.write_global_seqno = false;
    }
    return files;
  }

  // RocksDB has taken the files in.
  void NoteLanded() {
    pieces_.MarkLanded();
    database_.piece_bytes_landed.fetch_add(pieces_.bytes());
    for (const Written& written : written_) {
      const memtable::TreeHold& hold = *written.image->pages.hold();
      database_.garbage->NotePieces(hold.value()->id(), written.piece_bytes);
      if (written.row_bytes == 0) continue;
      const memtable::TreeHold* second = written.image->second.hold().get();
      const uint64_t base_bytes =
          hold.base().bytes + (second != nullptr ? second->base().bytes : 0);
      database_.garbage->NoteRow(hold.value()->id(), base_bytes, written.row_bytes);
    }
  }

 private:
  struct Written {
    const memtable::CollectionImage* image = nullptr;
    uint64_t piece_bytes = 0;
    uint64_t row_bytes = 0;  // It is 0 if the row lands later.
  };
  // Key and row lie in the family's `bytes`, one behind the other.
  struct Change {
    uint64_t prefix = 0;  // the first 8 bytes of the key, as a number that sorts like them
    uint64_t at = 0;      // also the order of time
    uint64_t value_bytes = 0;
    uint32_t key_bytes = 0;
    bool erase = false;
    std::string_view view = {};  // the value, if it does not lie there
  };
  struct Pending {
    std::string bytes;
    std::vector<Change> changes;
    std::vector<std::pair<std::string, std::string>> ranges;
    std::string path;

    bool Empty() const { return changes.empty() && ranges.empty(); }
    std::string_view Key(const Change& change) const {
      return std::string_view(bytes).substr(change.at, change.key_bytes);
    }
    std::string_view Value(const Change& change) const {
      if (!change.view.empty()) return change.view;
      return std::string_view(bytes).substr(change.at + change.key_bytes, change.value_bytes);
    }
    bool Before(const Change& first, const Change& second) const {
      if (first.prefix != second.prefix) return first.prefix < second.prefix;
      const int order = Key(first).compare(Key(second));
      return order != 0 ? order < 0 : first.at < second.at;
    }
    bool SameKey(const Change& first, const Change& second) const {
      return first.prefix == second.prefix && Key(first) == Key(second);
    }
  };

  void PutLongNamed(const ColdKey& key, const ColdHeader& header, std::string_view payload) {
    const std::string place = PlaceOf(key);
    const bool is_whole = place.size() == kColdKeyNameOffset + key.name.size();
    Add(
        kRows, false, [&](std::string& bytes) { bytes += place; },
        [&](std::string& bytes) {
          if (!is_whole) AppendRowName(bytes, key.name);
          AppendColdRow(bytes, header, payload);
        });
  }

  template <typename AppendKey, typename AppendValue>
  void Add(Family family, bool erase, const AppendKey& append_key, const AppendValue& append) {
    Pending& pending = pending_[family];
    Change change{.at = pending.bytes.size(), .erase = erase};
    append_key(pending.bytes);
    const std::string_view key = std::string_view(pending.bytes).substr(change.at);
    HF_CHECK(!key.empty() && key.size() <= UINT32_MAX);
    change.key_bytes = static_cast<uint32_t>(key.size());
    for (size_t i = 0; i < sizeof(change.prefix); ++i)
      change.prefix = change.prefix << 8 | (i < key.size() ? static_cast<uint8_t>(key[i]) : 0);
    append(pending.bytes);
    change.value_bytes = pending.bytes.size() - change.at - change.key_bytes;
    pending.changes.push_back(change);
  }

  Status WriteFile(Family family) {
    Pending& pending = pending_[family];
    HF_CHECK(pending.path.empty() && !pending.Empty());
    std::ranges::sort(pending.changes, [&pending](const Change& first, const Change& second) {
      return pending.Before(first, second);
    });
    pending.path =
        fmt::format("{}/{}{}", database_.directory, kLandingName, database_.next_file.fetch_add(1));
    rocksdb::SstFileWriter file(rocksdb::EnvOptions(database_.options), database_.landing,
                                database_.family(family), false);
    rocksdb::Status status = file.Open(pending.path);
    for (size_t i = 0; i < pending.changes.size() && status.ok(); ++i) {
      const Change& change = pending.changes[i];
      if (i + 1 < pending.changes.size() && pending.SameKey(change, pending.changes[i + 1]))
        continue;
      const rocksdb::Slice key = ToSlice(pending.Key(change));
      status = change.erase ? file.Delete(key) : file.Put(key, ToSlice(pending.Value(change)));
    }
    for (const auto& [from, end] : pending.ranges) {
      if (status.ok()) status = file.DeleteRange(ToSlice(from), ToSlice(end));
    }
    if (status.ok()) status = file.Finish();
    return FromRocks(status, fmt::format("writing {}", pending.path));
  }

  Database& database_;
  std::array<Pending, kFamilies> pending_;
  PieceWriter pieces_;
  std::vector<Written> written_;
  std::string counter_;
};

Status LiveTier::TakeIn(const std::function<void(Landing&)>& fill, bool urgent) {
  Landing landing(*database_);
  Status written;
  const auto build = [&] {
    fill(landing);
    written = landing.Write();
  };
  if (urgent) {
    build();
  } else {
    database_->writer->Run([&] {
      const int64_t before_ns = ThreadCpuNs();
      build();
      database_->cpu_ns.fetch_add(ThreadCpuNs() - before_ns);
    });
  }
  HF_TRY_STATUS(written);
  const std::lock_guard lock(database_->landing_mutex);
  return TakeInLocked(landing);
}

Status LiveTier::TakeInLocked(Landing& landing) {
  const auto files = landing.Files();
  HF_CHECK(files.size() <= kFamilies);
  if (files.empty()) return {};
  // RocksDB puts a file as far down as nothing lies in its way, and gives it the sequence number of
  // the level where it ends up. That of an upper level may be lower than those of the rows below it
  // that the file replaces (a file that lands beside a compaction into the level below leaves such
  // a level): they would come back. While there is a snapshot every file gets a number above all
  // others, and a place in level 0.
  rocksdb::ManagedSnapshot newest(database_->db.get());
  HF_CHECK(newest.snapshot() != nullptr);
  HF_TRY_STATUS(
      FromRocks(database_->db->IngestExternalFiles(files), "ingesting files into the cold tier"));
  landing.NoteLanded();
  return {};
}

Status LiveTier::Land(std::span<const ColdWrite> writes) {
  return TakeIn([&](Landing& landing) { Fill(landing, writes); },
                std::ranges::any_of(writes, &ColdWrite::frees_memory));
}

void LiveTier::Fill(Landing& landing, std::span<const ColdWrite> writes) {
  size_t bytes = 0;
  for (const ColdWrite& write : writes) {
    bytes += kColdKeyNameOffset + write.key.name.size();
    if (!write.erase)
      bytes +=
          kMostRowHeaderBytes + (write.payload.size() > kInlineBytes ? 0 : write.payload.size());
  }
  landing.Reserve(kRows, bytes, writes.size());
  for (const ColdWrite& write : writes) {
    if (write.erase) {
      landing.EraseRow(write.key);
      continue;
    }
    ColdHeader header = write.header;
    std::string joined;
    std::string_view payload = write.payload;
    if (write.collection != nullptr && write.collection->InPieces()) {
      payload = joined = landing.PutCollection(*write.collection, header);
    } else if (write.collection != nullptr) {
      payload = joined = memtable::JoinedRun(write.collection->pages, write.collection->shape);
    }
    HF_CHECK(header.value_id == 0 || header.paged || payload.empty());
    if (header.value_id == 0) header.payload_bytes = payload.size();
    if (payload.size() > kInlineBytes) {
      PutString(landing, payload, header);
      payload = {};
    }
    landing.PutRow(write.key, header, payload);
    const UnixMs expiries[] = {header.expiry_ms, write.first_field_expiry_ms};
    const bool expires = expiries[0] != memtable::kNoExpiry || expiries[1] != memtable::kNoExpiry;
    if (!expires && header.value_id == 0) continue;
    const std::string key = landing.PlaceOf(write.key);  // where who follows a hint finds the row
    for (const UnixMs expiry_ms : expiries) {
      if (expiry_ms != memtable::kNoExpiry)
        landing.Put(kExpiries, BigEndianKey(static_cast<uint64_t>(expiry_ms), key));
    }
    if (header.value_id != 0) landing.Put(kReferences, BigEndianKey(header.value_id, key));
  }
}

uint64_t LiveTier::NewValueId() {
  const uint64_t value_id = database_->next_value_id.fetch_add(1);
  HF_CHECK(value_id != 0);
  return value_id;
}

std::shared_ptr<memtable::StoredValue> LiveTier::NewValue() {
  return database_->pieces->Value(NewValueId());
}

std::shared_ptr<memtable::Collection> LiveTier::OpenChunks(uint64_t value_id, uint64_t length) {
  return database_->pieces->OpenChunks(value_id, length);
}

void LiveTier::PutString(Landing& landing, std::string_view payload, ColdHeader& header) {
  header.value_id = NewValueId();
  for (uint64_t at = 0; at < payload.size(); at += kChunkBytes) {
    landing.PutView(kChunks, BigEndianKey(header.value_id, BigEndianKey(at / kChunkBytes)),
                    payload.substr(at, kChunkBytes));
  }
}

// In files of their own, which take some tens of milliseconds each.
Result<bool> LiveTier::LandPieces(const memtable::CollectionImage& image) {
  constexpr uint64_t kMostBytes = uint64_t{16} << 20;
  bool complete = false;
  HF_TRY_STATUS(TakeIn([&](Landing& landing) { complete = landing.PutPieces(image, kMostBytes); }));
  return complete;
}

Status LiveTier::ForgetHints(std::span<const ExpiryHint> hints) {
  return TakeIn([&](Landing& landing) {
    for (const ExpiryHint& hint : hints) {
      const auto key = DecodeColdKey(hint.cold_key);
      HF_CHECK(key);
      const std::string when = BigEndianKey(static_cast<uint64_t>(hint.expiry_ms));
      landing.Erase(kExpiries,
                    database_->PlaceOf(kExpiries, *key, when).value_or(when + EncodeColdKey(*key)));
    }
  });
}

// The hint for a field of a hash cannot be checked against the header of the row, so it stays.
Result<std::vector<std::string>> LiveTier::StaleAmong(std::vector<std::string> hints) {
  std::vector<std::string> stale;
  for (std::string& hint : hints) {
    if (hint.size() < sizeof(uint64_t))
      return MakeError(ErrorCode::kCorruption, "an entry in the expiry index is too short");
    const std::string_view place = std::string_view(hint).substr(sizeof(uint64_t));
    rocksdb::PinnableSlice row;
    const rocksdb::Status found =
        database_->db->Get(database_->read, database_->family(kRows), ToSlice(place), &row);
    if (!found.IsNotFound()) {
      HF_TRY_STATUS(FromRocks(found, "reading a cold key"));
      const ColdHeader header = HF_TRY(DecodeColdRow(ToView(row))).header;
      if (header.fields_expire || static_cast<uint64_t>(header.expiry_ms) == FromBigEndian(hint))
        continue;
    }
    stale.push_back(std::move(hint));
  }
  return stale;
}

Result<std::string> LiveTier::SweepHints(const std::string& from, size_t at_most) {
  HF_CHECK(at_most > 0);
  std::vector<std::string> hints;
  const auto hint = database_->Iterate(kExpiries, nullptr);
  for (hint->Seek(ToSlice(from)); hint->Valid() && hints.size() < at_most; hint->Next())
    hints.emplace_back(ToView(hint->key()));
  HF_TRY_STATUS(FromRocks(hint->status(), "looking for stale entries in the expiry index"));
  std::string next(hint->Valid() ? ToView(hint->key()) : std::string_view());
  hints = HF_TRY(StaleAmong(std::move(hints)));
  Landing landing(*database_);
  // A row may have landed with the same hint since then, so they are checked again under the lock.
  const std::lock_guard lock(database_->landing_mutex);
  hints = HF_TRY(StaleAmong(std::move(hints)));
  for (const std::string& stale : hints) landing.Erase(kExpiries, stale);
  HF_TRY_STATUS(landing.Write());
  HF_TRY_STATUS(TakeInLocked(landing));
  return next;
}

Status LiveTier::EraseChunks(std::span<const std::string> keys) {
  return TakeIn([&](Landing& landing) {
    for (const std::string& key : keys) landing.Erase(kChunks, key);
  });
}

// Whole files first: afterwards that would take the file of the tombstone along, and what older
// files hold of the space would be back.
Status LiveTier::DropSpace(SpaceId space) {
  const std::string from = ColdKeyBound(space, 0);
  const std::string end = ColdKeyBound(space, memtable::kOrderEnd);
  const rocksdb::Slice first = ToSlice(from);
  const rocksdb::Slice behind = ToSlice(end);
  HF_TRY_STATUS(FromRocks(rocksdb::DeleteFilesInRange(database_->db.get(), database_->family(kRows),
                                                      &first, &behind, false),
                          "removing the files of a flushed database"));
  // RocksDB 7.8 gives a file that overlaps nothing the sequence number 0, and an assertion of its
  // compaction fails at a range tombstone with that number: no tombstone where there is no row.
  const auto row = database_->Iterate(kRows, &behind);
  row->Seek(first);
  // What cannot be read is there.
  if (!row->Valid() && row->status().ok()) return {};
  database_->full_compaction->NoteDead(kRows, database_->BytesBetween(kRows, from, end));
  return TakeIn([&](Landing& landing) { landing.EraseRange(kRows, from, end); });
}

// A paged collection that was copied has pieces which only the copy reached. When one of its rows
// has gone, the value is swept.
Status LiveTier::LookForLostRows(uint64_t value_id) {
  if (HF_TRY(NamersOf(value_id)).stale_hints.empty()) return {};
  Landing landing(*database_);
  // A row may have landed under such a name since then, so they are checked again under the lock.
  const std::lock_guard lock(database_->landing_mutex);
  const Namers namers = HF_TRY(NamersOf(value_id));
  if (namers.rows.empty()) return {};
  for (const std::string& hint : namers.stale_hints) landing.Erase(kReferences, hint);
  database_->garbage->NoteUnknownGarbage(value_id);
  HF_TRY_STATUS(landing.Write());
  return TakeInLocked(landing);
}

// What may be nameless, or have names that it lost. Others land meanwhile, so it is asked again.
uint64_t LiveTier::FindSuspects(uint64_t from, size_t at_most, const IsHeld& is_held,
                                std::vector<uint64_t>& suspects) {
  rocksdb::ReadOptions options = database_->read;
  options.max_skippable_internal_keys = kMostSkippedChunks;
  const std::unique_ptr<rocksdb::Iterator> chunks(
      database_->db->NewIterator(options, database_->family(kChunks)));
  // What cannot be read stays, and does not keep the others.
  const auto skip = [this](const Error& error) { database_->errors->Note(error); };
  uint64_t next = from;
  for (size_t looked = 0; looked < at_most; ++looked) {
    const Result<uint64_t> found = SeekValue(*chunks, BigEndianKey(next));
    if (!found) skip(found.error());
    if (!found && ++next < database_->next_value_id.load()) continue;
    const uint64_t value_id = found.value_or(0);
    if (value_id == 0) return 0;
    HF_CHECK(value_id >= next && value_id < database_->next_value_id.load());
    next = value_id + 1;
    // The chunks of a string come before its pieces.
    if (SeekValue(*chunks, NumberedPieceKey(value_id, 0)).value_or(0) == value_id) {
      if (const Status looked_for = LookForLostRows(value_id); !looked_for)
        skip(looked_for.error());
    }
    if (is_held(value_id)) continue;
    std::vector<std::string> references;
    const Result<bool> named = Named(value_id, references);
    if (!named) skip(named.error());
    if (named && (!*named || references.size() > 1)) suspects.push_back(value_id);
  }
  return next;
}

Result<uint64_t> LiveTier::SweepValues(uint64_t from, size_t at_most, const IsHeld& is_referenced) {
  // The order matters, because the reference to a string may be exchanged for a hold meanwhile.
  const IsHeld is_held = [&](uint64_t value_id) {
    return is_referenced(value_id) || database_->pieces->IsHeld(value_id);
  };
  std::vector<uint64_t> suspects;
  const uint64_t next = FindSuspects(from, at_most, is_held, suspects);
  HF_CHECK(next == 0 || next > from || at_most == 0);
  HF_CHECK(std::ranges::is_sorted(suspects) && suspects.size() <= at_most);
  if (suspects.empty()) return next;
  Landing landing(*database_);
  std::vector<ValueRange> freed;
  // Or the chunks of a value might be there, and its row and references not yet.
  const std::lock_guard lock(database_->landing_mutex);
  for (const uint64_t value_id : suspects) {
    std::vector<std::string> references;
    // Asked first: who is about to name it may have read its row just now.
    if (is_held(value_id)) continue;
    const Result<bool> named = Named(value_id, references);
    if (!named) continue;
    if (*named) {
      references.pop_back();  // the one that is right; the others are of former names
    } else if (!freed.empty() && freed.back().end == value_id) {
      ++freed.back().end;
    } else {
      freed.push_back({value_id, value_id + 1});
    }
    for (const std::string& reference : references) landing.Erase(kReferences, reference);
  }
  for (const ValueRange& range : freed) {
    const std::string first = BigEndianKey(range.first);
    const std::string end = BigEndianKey(range.end);
    database_->values_freed.fetch_add(range.end - range.first);
    database_->garbage->Forget(range.first, range.end);
    database_->full_compaction->NoteDead(kChunks, database_->BytesBetween(kChunks, first, end));
    landing.EraseRange(kChunks, first, end);
  }
  HF_TRY_STATUS(landing.Write());
  HF_TRY_STATUS(TakeInLocked(landing));
  return next;
}

}  // namespace holdfast::snapshot
