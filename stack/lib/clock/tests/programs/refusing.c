/* Ends before any preloaded library has started, as a program with AddressSanitizer does. */
#include <unistd.h>

static void refuse(void) { _exit(1); }

__attribute__((used, section(".preinit_array"))) static void (*first)(void) = refuse;

int main(void) { return 0; }
