/** The counts of the frames that the gate's programs drop. The BPF programs (C) and weave-attach (C++) both include this file. */
#pragma once

#include <linux/types.h>

/** host/drop-counts.ts has the same order. */
enum DropReason { dropLocalOnly, dropRulesMissing, dropChecksumOffload, dropReasons };

/** The only value of the map `drops`. */
struct DropCounts {
  __u64 frames[dropReasons];
};
