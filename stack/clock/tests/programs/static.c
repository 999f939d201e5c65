/* This is linked statically. With an argument, it waits for a real alarm in a call that has no timeout of its own. */
#include <unistd.h>

int main(int count, char **words) {
    if (count > 1) {
        alarm(1000);
        pause();
    }
    return 0;
}
