/* neighbour [COUNTER]...: another program of a host, which loses packets although the measured links are sound.
 *
 * Its TCP connections go to port 8873 on loopback, which a rule of nftables must drop, so the kernel sends them again. It also
 * raises the counters in some files, as its RDMA traffic would. It goes into the background, and ends with its PID namespace. */
#include <arpa/inet.h>
#include <err.h>
#include <stdio.h>
#include <unistd.h>

enum { SOCKETS = 200 };

int main(int count, char **words) {
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(8873), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    int sockets[SOCKETS] = {0};
    if (daemon(1, 0)) err(1, "daemon");

    for (long turn = 0;; turn++, usleep(10000)) {
        int *own = &sockets[turn % SOCKETS];
        if (*own) close(*own);
        *own = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
        connect(*own, (struct sockaddr *)&address, sizeof address);
        for (int index = 1; index < count; index++) {
            FILE *counter = fopen(words[index], "r+");
            if (counter) fprintf(counter, "%ld\n", turn), fclose(counter);
        }
    }
}
