/**
 * The counts of the frames that the gate's programs drop. The BPF programs (C) and weave-attach (C++) both include this
 * file.
 */
#pragma once

#include <linux/types.h>

/** The reasons for a drop. `reasonsOfPrograms` in host/filter/drop-counts.ts must list them in the same order. */
enum DropReason { dropLocalOnly, dropRulesMissing, dropChecksumOffload, dropReasons };

/** The value of the single element of the BPF map `drops`: the number of dropped frames for each `DropReason`. */
struct DropCounts {
  __u64 frames[dropReasons];
};
