// Stalls a thread of librdkafka once, as a busy machine may: its refused batch no longer counts as in flight, and is not
// yet back in the queue. With debug=msg, librdkafka formats a line at that point.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <stdarg.h>
#include <string.h>
#include <unistd.h>

#define STALL_US 50000

int vsnprintf(char *text, size_t size, const char *format, va_list values) {
  static int has_stalled;
  if (strstr(format, "encountered error") && !has_stalled++) usleep(STALL_US);
  int (*original)(char *, size_t, const char *, va_list) = dlsym(RTLD_NEXT, "vsnprintf");
  return original(text, size, format, values);
}
