// Sends its argument to the power strip, and waits for the answer. It is linked statically.
#include <arpa/inet.h>
#include <stdio.h>
#include <unistd.h>

int main(int count, char **words) {
    struct sockaddr_in strip = {.sin_family = AF_INET, .sin_port = htons(23), .sin_addr = {inet_addr("192.0.2.5")}};
    int line = socket(AF_INET, SOCK_STREAM, 0);
    char answer[8];
    if (count != 2 || connect(line, (struct sockaddr *)&strip, sizeof strip) != 0) return 1;
    dprintf(line, "%s\n", words[1]);
    return read(line, answer, sizeof answer) <= 0;
}
