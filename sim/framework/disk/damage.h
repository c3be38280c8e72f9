// sim/framework/disk/damage.h
//
// What a disk does to bytes that it had made durable (faults/disk: bit_rot, misdirected_write).
//
// A place is found by walking down the folders, and drawing a name in each: by bytes, nearly
// all damage would fall into the zeros of segments that were never used.
//
// The system under test may spare the end of a file (SystemUnderTest::corruptible_bytes).
#pragma once

#include <cstdint>

#include "sim/framework/disk/disk_store.h"

namespace perdure::sim {

// Nothing happens to a disk on which nothing is durable.
void flip_bits(DiskStore& disk, Dice dice, std::uint32_t bits);
// Half of the time within one file.
void misdirect_a_sector(DiskStore& disk, Dice dice);

}  // namespace perdure::sim
