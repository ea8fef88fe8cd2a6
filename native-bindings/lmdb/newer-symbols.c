// Symbols that new headers refer to, and that glibc 2.28 and the libstdc++ of GCC 8 lack. They are not visible outside the addon.
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

// glibc 2.32: whether atomic operations can be left out.
char __libc_single_threaded = 0;

// glibc 2.33. The linker sends calls here (--wrap). On x64 and arm64, glibc's `struct stat` is that of the kernel.
int __wrap_stat(const char* path, struct stat* result) { return syscall(SYS_newfstatat, AT_FDCWD, path, result, 0); }
int __wrap_fstat(int descriptor, struct stat* result) { return syscall(SYS_fstat, descriptor, result); }

// GCC 11: std::__throw_bad_array_new_length(). The addon catches no exceptions, so throwing one would abort too.
void _ZSt28__throw_bad_array_new_lengthv(void) { abort(); }
