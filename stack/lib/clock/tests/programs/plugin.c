/* Calls replaced functions whose originals are in librt, libutil and libpthread before glibc 2.34. */
#include <assert.h>
#include <errno.h>
#include <pty.h>
#include <semaphore.h>
#include <time.h>

void play(void) {
    timer_t timer;
    struct itimerspec setting = {{0}, {1000}};
    assert(timer_create(CLOCK_MONOTONIC, NULL, &timer) == 0 && timer_settime(timer, 0, &setting, NULL) == 0);
    assert(timer_gettime(timer, &setting) == 0 && setting.it_value.tv_sec > 0);
    assert(timer_getoverrun(timer) == 0 && timer_delete(timer) == 0);

    int master, slave;
    assert(openpty(&master, &slave, NULL, NULL, NULL) == 0);

    sem_t semaphore;
    sem_init(&semaphore, 0, 0);
    assert(sem_timedwait(&semaphore, &(struct timespec){0}) == -1 && errno == ETIMEDOUT);
}
