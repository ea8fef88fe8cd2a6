/*
  Included before every source. glibc 2.32 and 2.34 moved these functions from libpthread to libc and gave them new symbol versions.
  The original versions are the same code, and every glibc has them. Node has loaded libpthread already.
*/
#pragma once

#if defined(__x86_64__)
#define ORIGINAL_VERSION(name, onX64) __asm__(".symver " #name ", " #name "@GLIBC_" onX64)
#else
#define ORIGINAL_VERSION(name, onX64) __asm__(".symver " #name ", " #name "@GLIBC_2.17")
#endif

ORIGINAL_VERSION(pthread_condattr_setclock, "2.3.3");
ORIGINAL_VERSION(pthread_create, "2.2.5");
ORIGINAL_VERSION(pthread_getspecific, "2.2.5");
ORIGINAL_VERSION(pthread_join, "2.2.5");
ORIGINAL_VERSION(pthread_key_create, "2.2.5");
ORIGINAL_VERSION(pthread_key_delete, "2.2.5");
ORIGINAL_VERSION(pthread_mutex_consistent, "2.12");
ORIGINAL_VERSION(pthread_mutexattr_destroy, "2.2.5");
ORIGINAL_VERSION(pthread_mutexattr_init, "2.2.5");
ORIGINAL_VERSION(pthread_mutexattr_setpshared, "2.2.5");
ORIGINAL_VERSION(pthread_mutexattr_setrobust, "2.12");
ORIGINAL_VERSION(pthread_setspecific, "2.2.5");
ORIGINAL_VERSION(pthread_sigmask, "2.2.5");
