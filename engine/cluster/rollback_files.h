// The two files by which a data directory shows that it, or a part of it, is an old copy.
//
//     write-marks   one sector for each stream: its latest write mark (write_marks.h)
//     refused       why the cluster has refused this directory, as text
//
// All functions park.
#pragma once

#include "engine/cluster/write_marks.h"
#include "engine/io/disk.h"

namespace perdure::cluster {

// The file is only a lower bound, so a missing or damaged sector is ignored.
Result<WriteMarks> read_write_marks(io::Disk& disk, std::uint64_t storage_id);
Result<void> store_write_mark(io::Disk& disk, std::uint64_t storage_id, std::uint32_t sector,
                              const WriteMark& mark);

// Makes every later start fail too, before the node can vote. Returns the error to stop with.
Error refuse_directory(io::Disk& disk, const std::string& why);
// Errors: invalid, if the directory was refused; the disk's.
Result<void> check_not_refused(io::Disk& disk);

// The refusal of a node whose write marks the metadata store has lost.
Error refuse_other_history(io::Disk& disk);
Result<bool> has_other_history(io::Disk& disk);

}  // namespace perdure::cluster
