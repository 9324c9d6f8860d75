// The switches of C++ mutants. They are in a file that the runner (shared-switches.ts) and every process of the mutated program share.
#pragma once
#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include <cstdint>
#include <cstdlib>

struct MutantSwitches {
  // The index of the mutant that is switched on, or -1.
  int32_t active;
  // For each mutant, whether it would have changed a value.
  uint8_t isReached[UINT16_MAX];
};

inline MutantSwitches *mapMutantSwitches() {
  const int file = open(getenv("WEAVE_MUTANT_SWITCHES"), O_RDWR);
  void *mapped = mmap(nullptr, sizeof(MutantSwitches), PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
  if (mapped == MAP_FAILED) abort();
  close(file);
  return static_cast<MutantSwitches *>(mapped);
}

inline MutantSwitches *const mutantSwitches = mapMutantSwitches();

// The first two arguments are the indexes of a condition's mutants; -1: there is no such mutant.
inline bool mutantSwitch(int alwaysTrue, int alwaysFalse, bool value) {
  const int mutant = value ? alwaysFalse : alwaysTrue;
  if (mutant < 0) return value;
  mutantSwitches->isReached[mutant] = 1;
  return mutant == mutantSwitches->active ? !value : value;
}
