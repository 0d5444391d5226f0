// Preloaded while a profile is recorded. At exit, .NET 10 closes the file that DOTNET_JitStdOutFile names, although other threads
// may still compile and write to it, which crashes about one program in fifty. This fclose only flushes that file.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

int fclose(FILE *file) {
  const char *path = getenv("DOTNET_JitStdOutFile");
  struct stat log, closed;
  if (path && stat(path, &log) == 0 && fstat(fileno(file), &closed) == 0 && log.st_dev == closed.st_dev && log.st_ino == closed.st_ino)
    return fflush(file);
  return ((int (*)(FILE *))dlsym(RTLD_NEXT, "fclose"))(file);
}
