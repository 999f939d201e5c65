/* delay PORT BRIDGE NANOSECONDS [LATER]: delays the short IPv4 packets that enter a bridge by one port. Not every kernel has netem.
 *
 * With LATER, half of the source ports get that delay instead, as behind a bond with a late member.
 *
 * It takes a copy of each such packet, and hands that to the bridge later. A rule of nftables must drop the original.
 * It goes into the background when it is ready, and ends with its PID namespace. */
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <err.h>
#include <linux/filter.h>
#include <linux/if_ether.h>
#include <linux/if_packet.h>
#include <linux/sockios.h>
#include <net/if.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <time.h>
#include <unistd.h>

enum { SHORT = 256, SECOND = 1000000000, SOURCE_PORT_LOW_BYTE = 10 + 14 + 20 + 1 };

static int open_on(const char *interface, int protocol) {
    struct sock_filter short_ipv4[] = {
        BPF_STMT(BPF_LD | BPF_H | BPF_ABS, 12), BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, ETH_P_IP, 0, 3),
        BPF_STMT(BPF_LD | BPF_H | BPF_ABS, 16), BPF_JUMP(BPF_JMP | BPF_JGT | BPF_K, SHORT, 1, 0),
        BPF_STMT(BPF_RET | BPF_K, -1), BPF_STMT(BPF_RET | BPF_K, 0)};
    struct sock_fprog filter = {sizeof short_ipv4 / sizeof *short_ipv4, short_ipv4};
    struct sockaddr_ll address = {.sll_family = AF_PACKET, .sll_protocol = htons(protocol), .sll_ifindex = if_nametoindex(interface)};
    int on = 1, packets = socket(AF_PACKET, SOCK_RAW, 0);

    /* The header of virtio says that a checksum is still to be filled in. */
    if (setsockopt(packets, SOL_PACKET, PACKET_VNET_HDR, &on, sizeof on) || setsockopt(packets, SOL_PACKET, PACKET_IGNORE_OUTGOING, &on, sizeof on)
        || setsockopt(packets, SOL_SOCKET, SO_ATTACH_FILTER, &filter, sizeof filter) || bind(packets, (struct sockaddr *)&address, sizeof address))
        err(1, "%s", interface);
    return packets;
}

int main(int count, char **words) {
    if (count < 4) errx(2, "usage: delay PORT BRIDGE NANOSECONDS [LATER]");
    int port = open_on(words[1], ETH_P_ALL), bridge = open_on(words[2], 0);
    if (daemon(1, 0)) err(1, "daemon");

    for (char packet[1024];;) {
        struct timespec due;
        ssize_t length = read(port, packet, sizeof packet);
        if (length < 0 || ioctl(port, SIOCGSTAMPNS, &due)) return 1;

        long nanoseconds = due.tv_nsec + atol(words[packet[SOURCE_PORT_LOW_BYTE] & 2 ? count - 1 : 3]);
        due = (struct timespec){due.tv_sec + nanoseconds / SECOND, nanoseconds % SECOND};
        clock_nanosleep(CLOCK_REALTIME, TIMER_ABSTIME, &due, NULL);
        /* A packet that the bridge does not take is lost, as on a wire. */
        if (write(bridge, packet, length) < 0) continue;
    }
}
