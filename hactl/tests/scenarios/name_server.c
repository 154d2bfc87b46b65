/* Stands in for the name servers of a process that preloads it. No question leaves the process.
 *
 * Each name has the address in the file `dns` of the working directory. The file then has the
 * milliseconds that a look-up takes. With the address `-`, look-ups fail after that time. */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <netdb.h>
#include <stdio.h>
#include <unistd.h>

typedef int look_up(const char *, const char *, const struct addrinfo *, struct addrinfo **);

int getaddrinfo(const char *name, const char *port, const struct addrinfo *hints, struct addrinfo **answer) {
    (void)name;
    FILE *file = fopen("dns", "r");
    if (file == NULL) {
        return EAI_SYSTEM;
    }
    char address[64];
    unsigned milliseconds;
    int fields = fscanf(file, "%63s %u", address, &milliseconds);
    fclose(file);
    if (fields != 2) {
        return EAI_FAIL;
    }
    usleep(milliseconds * 1000);
    if (address[0] == '-') {
        return EAI_AGAIN;
    }
    look_up *of_system = (look_up *)dlsym(RTLD_NEXT, "getaddrinfo");
    return of_system(address, port, hints, answer);
}
