#include <malloc.h>

#include "commands/commands.hpp"

int main(int argc, char** argv) {
  // Simulated nodes start and end all the time. If their memory went back to the operating system
  // each time, a quarter of the run time would be page faults.
  ::mallopt(M_TOP_PAD, 64 << 20);
  ::mallopt(M_TRIM_THRESHOLD, 512 << 20);
  ::mallopt(M_MMAP_THRESHOLD, 32 << 20);
  return holdfast::lab::run(argc, argv);
}
