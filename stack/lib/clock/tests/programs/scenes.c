/* scenes SCENE [VARIANT]: waits in one of the ways of the C library. It fails if a result is not the documented one. */
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/futex.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <pthread.h>
#include <pty.h>
#include <sched.h>
#include <semaphore.h>
#include <setjmp.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/signalfd.h>
#include <sys/syscall.h>
#include <sys/sysinfo.h>
#include <sys/time.h>
#include <sys/timerfd.h>
#include <sys/times.h>
#include <sys/timex.h>
#include <sys/wait.h>
#include <threads.h>
#include <unistd.h>
#include <utmp.h>

/* Where the C library lacks a function, its scene uses what programs use there. */
#if !__GLIBC_PREREQ(2, 30)
#define sem_clockwait(semaphore, clock, end) sem_timedwait(semaphore, &date)
#define pthread_cond_clockwait(condition, mutex, clock, end) pthread_cond_timedwait(condition, mutex, &date)
#define pthread_mutex_clocklock(lock, clock, end) pthread_mutex_timedlock(lock, &date)
#define pthread_rwlock_clockrdlock(lock, clock, end) pthread_rwlock_timedrdlock(lock, &date)
#define pthread_rwlock_clockwrlock(lock, clock, end) pthread_rwlock_timedwrlock(lock, &date)
#endif
#if !__GLIBC_PREREQ(2, 31)
#define pthread_clockjoin_np(thread, result, clock, end) pthread_timedjoin_np(thread, result, &date)
#endif
#if !__GLIBC_PREREQ(2, 34)
#define execveat(...) syscall(SYS_execveat, __VA_ARGS__)
#endif

static const char *variant = "";
static const struct timespec long_time = {1000, 0};
static volatile sig_atomic_t events;
static char byte;

static int is(const char *name) { return strcmp(variant, name) == 0; }

static struct timespec after(clockid_t clock, int seconds) {
    struct timespec time;
    clock_gettime(clock, &time);
    time.tv_sec += seconds;
    return time;
}

/* The handler does not restart calls. */
static void on_alarm(void (*handler)(int)) { sigaction(SIGALRM, &(struct sigaction){.sa_handler = handler}, NULL); }

static void count_event(int signal) { events++; }

static pthread_t start_thread(void *(*work)(void *)) {
    pthread_t thread;
    assert(pthread_create(&thread, NULL, work, NULL) == 0);
    return thread;
}

static void *wait_for_ever(void *unused) {
    for (;;) pause();
}

static void reap(void) {
    int status;
    assert(wait(&status) > 0 && status == 0);
}

static void readings(void) {
    time_t date = time(NULL), uptime = after(CLOCK_MONOTONIC, 0).tv_sec;
    struct timeval day;
    struct timespec now;
    sleep(1000);
    assert(time(NULL) == date + 1000);
    assert(gettimeofday(&day, NULL) == 0 && day.tv_sec == date + 1000);
    assert(timespec_get(&now, TIME_UTC) == TIME_UTC && now.tv_sec == date + 1000);
    assert(after(CLOCK_BOOTTIME, 0).tv_sec == uptime + 1000);
    assert(after(CLOCK_PROCESS_CPUTIME_ID, 0).tv_sec < 1000);
    assert(syscall(SYS_clock_gettime, CLOCK_REALTIME, &now) == 0 && now.tv_sec == date + 1000);
}

/* Newer versions of the C library have no header for it. */
struct milli_time {
    time_t seconds;
    unsigned short millis, zone[2];
};
int ftime(struct milli_time *);

static void rare_readings(void) {
    struct tms used;
    time_t date = time(NULL) + 1000, uptime = after(CLOCK_MONOTONIC, 1000).tv_sec;
    clock_t ticks = times(&used) + 1000 * sysconf(_SC_CLK_TCK);
    struct milli_time old;
    struct sysinfo machine;
    struct timeval day;
    struct ntptimeval ntp;
    struct timex state = {0};
    sleep(1000);
    assert(times(&used) == ticks && syscall(SYS_times, &used) == ticks && used.tms_utime < 1000);
    assert(ftime(&old) == 0 && old.seconds == date);
    assert(sysinfo(&machine) == 0 && machine.uptime == uptime);
    assert(syscall(SYS_sysinfo, &machine) == 0 && machine.uptime == uptime);
    assert(syscall(SYS_gettimeofday, &day, NULL) == 0 && day.tv_sec == date);
    /* A container may refuse these calls. */
    assert(ntp_gettime(&ntp) < 0 || ntp.time.tv_sec == date);
    assert(adjtimex(&state) < 0 || state.time.tv_sec == date);
    assert(clock_adjtime(CLOCK_REALTIME, &state) < 0 || state.time.tv_sec == date);
    assert(syscall(SYS_adjtimex, &state) < 0 || state.time.tv_sec == date);
}

/* The standard input stays silent. All signals are blocked, which must not keep the clock from ending the wait. */
static void wait_once(void) {
    struct pollfd input = {0, POLLIN};
    struct timespec end = after(CLOCK_REALTIME, 1000);
    struct epoll_event event = {EPOLLIN};
    sigset_t all;
    fd_set inputs;
    sigfillset(&all);
    sigprocmask(SIG_SETMASK, &all, NULL);
    FD_ZERO(&inputs);
    FD_SET(0, &inputs);
    if (is("sleep")) assert(sleep(1000) == 0);
    if (is("usleep")) assert(usleep(1000000000) == 0);
    if (is("nanosleep")) assert(nanosleep(&long_time, NULL) == 0);
    if (is("until")) assert(clock_nanosleep(CLOCK_REALTIME, TIMER_ABSTIME, &end, NULL) == 0);
    if (is("poll")) assert(poll(&input, 1, 1000000) == 0);
    if (is("ppoll")) assert(ppoll(&input, 1, &long_time, &all) == 0);
    if (is("select")) assert(select(1, &inputs, NULL, NULL, &(struct timeval){1000}) == 0 && !FD_ISSET(0, &inputs));
    if (is("pselect")) assert(pselect(1, &inputs, NULL, NULL, &long_time, &all) == 0 && !FD_ISSET(0, &inputs));
    if (is("sigtimedwait")) assert(sigtimedwait(&all, NULL, &long_time) == -1 && errno == EAGAIN);
    if (is("epoll")) {
        int set = epoll_create1(0);
        assert(epoll_ctl(set, EPOLL_CTL_ADD, 0, &event) == 0 && epoll_wait(set, &event, 1, 1000000) == 0);
    }
}

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER, held_mutex = PTHREAD_MUTEX_INITIALIZER;
static pthread_rwlock_t held_lock = PTHREAD_RWLOCK_INITIALIZER;
static pthread_cond_t condition = PTHREAD_COND_INITIALIZER;

static void *time_out(void *unused) {
    const clockid_t clock = CLOCK_MONOTONIC;
    struct timespec date = after(CLOCK_REALTIME, 1000), steady = after(clock, 1000);
    int error = 0, word = 0;
    sem_t semaphore;
    sem_init(&semaphore, 0, 0);
    pthread_mutex_lock(&mutex);
    if (is("semaphore") && sem_clockwait(&semaphore, clock, &steady)) error = errno;
    if (is("futex") && syscall(SYS_futex, &word, FUTEX_WAIT_PRIVATE, 0, &long_time)) error = errno;
    if (is("condition")) error = pthread_cond_timedwait(&condition, &mutex, &date);
    if (is("steady-condition")) error = pthread_cond_clockwait(&condition, &mutex, clock, &steady);
    if (is("condition-with-clock")) {
        pthread_condattr_t settings;
        pthread_condattr_init(&settings);
        pthread_condattr_setclock(&settings, clock);
        pthread_cond_init(&condition, &settings);
        error = pthread_cond_timedwait(&condition, &mutex, &steady);
    }
    if (is("mutex")) error = pthread_mutex_timedlock(&held_mutex, &date);
    if (is("steady-mutex")) error = pthread_mutex_clocklock(&held_mutex, clock, &steady);
    if (is("reader")) error = pthread_rwlock_timedrdlock(&held_lock, &date);
    if (is("steady-reader")) error = pthread_rwlock_clockrdlock(&held_lock, clock, &steady);
    if (is("writer")) error = pthread_rwlock_timedwrlock(&held_lock, &date);
    if (is("steady-writer")) error = pthread_rwlock_clockwrlock(&held_lock, clock, &steady);
    if (is("join")) error = pthread_timedjoin_np(start_thread(wait_for_ever), NULL, &date);
    if (is("steady-join")) error = pthread_clockjoin_np(start_thread(wait_for_ever), NULL, clock, &steady);
    assert(error == ETIMEDOUT);
    return NULL;
}

static void thread(void) {
    pthread_mutex_lock(&held_mutex);
    pthread_rwlock_wrlock(&held_lock);
    pthread_join(start_thread(time_out), NULL);
}

static void *wake_later(void *unused) {
    sleep(300);
    pthread_cond_signal(&condition);
    return NULL;
}

static void woken(void) {
    struct timespec end = after(CLOCK_REALTIME, 1000);
    pthread_mutex_lock(&mutex);
    start_thread(wake_later);
    assert(pthread_cond_timedwait(&condition, &mutex, &end) == 0);
}

static void answered(void) {
    struct timeval left = {1000, 500000};
    int ends[2];
    fd_set inputs;
    assert(pipe(ends) == 0);
    if (fork() == 0) _exit(sleep(300) + write(ends[1], "x", 1));
    FD_ZERO(&inputs);
    FD_SET(ends[0], &inputs);
    assert(select(ends[0] + 1, &inputs, NULL, NULL, &left) == 1 && left.tv_sec == 700);
}

static void interrupted(void) {
    struct timespec left;
    on_alarm(count_event);
    alarm(300);
    assert(nanosleep(&(struct timespec){1000, 500000000}, &left) == -1 && errno == EINTR && left.tv_sec == 700);
}

static void repeating(void) {
    on_alarm(count_event);
    setitimer(ITIMER_REAL, &(struct itimerval){{50}, {100}}, NULL);
    while (events < 5) pause();
}

/* The ways in which programs like timeout(1) set a timer and wait for it. */
static void timer(void) {
    int number = is("other-signal") ? SIGUSR1 : is("real-time-signal") ? SIGRTMIN : SIGALRM, got;
    struct sigevent event = {.sigev_notify = SIGEV_SIGNAL, .sigev_signo = number, .sigev_value = {42}};
    if (is("silent")) event.sigev_notify = SIGEV_NONE;
    if (is("thread")) {
        /* This thread does not block the signal, so one for the whole process could be fatal. */
        start_thread(wait_for_ever);
        event.sigev_notify = SIGEV_THREAD_ID;
        event._sigev_un._tid = getpid();
    }
    sigset_t set;
    sigemptyset(&set);
    sigaddset(&set, number);
    pthread_sigmask(SIG_BLOCK, &set, NULL);

    timer_t id;
    struct itimerspec setting = {{0}, long_time};
    int flags = is("absolute") || is("past") ? TIMER_ABSTIME : 0;
    if (flags) setting.it_value = after(CLOCK_MONOTONIC, is("past") ? 500 : 1000);
    if (is("past")) sleep(1000);
    assert(timer_create(CLOCK_MONOTONIC, &event, &id) == 0);
    assert(timer_settime(id, 0, &(struct itimerspec){{0}, {0, -1}}, NULL) == -1 && errno == EINVAL);
    assert(timer_settime(id, flags, &setting, NULL) == 0);

    siginfo_t info;
    struct signalfd_siginfo record;
    if (is("sigwait")) assert(sigwait(&set, &got) == 0 && got == number);
    else if (is("signalfd")) assert(read(signalfd(-1, &set, 0), &record, sizeof record) > 0 && record.ssi_int == 42);
    else if (is("silent")) assert(sigtimedwait(&set, NULL, &(struct timespec){1000, 5000000}) == -1);
    else assert(sigwaitinfo(&set, &info) == number && info.si_code == SI_TIMER && info.si_int == 42);
    assert(timer_gettime(id, &setting) == 0 && setting.it_value.tv_sec == 0 && setting.it_value.tv_nsec == 0);
    assert(timer_getoverrun(id) == 0 && timer_delete(id) == 0);
}

static void inherited_alarm(void) {
    alarm(500);
    execlp("sleep", "sleep", "9000", NULL);
}

static void yield(void) { usleep(0); }

static void endless(void) { select(0, NULL, NULL, NULL, NULL); }

static void watch(void) {
    for (time_t end = time(NULL) + 5; time(NULL) < end;) {}
}

static void succeed(int signal) { _exit(0); }

/* Sends requests without a pause, until an alarm or a child ends it after a second. */
static void requests(void) {
    on_alarm(succeed);
    if (is("alarm")) alarm(1);
    else if (fork() == 0) {
        sleep(1);
        _exit(kill(getppid(), SIGALRM));
    }
    for (;;) assert(write(1, "x", 1) == 1 && read(0, &byte, 1) == 1);
}

static unsigned left_of_ten_seconds(int micros) {
    alarm(10);
    usleep(micros);
    return alarm(0);
}

static void rounding(void) {
    printf("%u %u %u\n", left_of_ten_seconds(700000), left_of_ten_seconds(300000), left_of_ten_seconds(9900000));
}

/* The C library waits here by itself, with a timeout that the clock does not see. */
static void lock_in_c11(void) {
    struct timespec end = after(CLOCK_REALTIME, 1000);
    mtx_t lock;
    mtx_init(&lock, mtx_timed);
    mtx_lock(&lock);
    mtx_timedlock(&lock, &end);
}

static sigjmp_buf way_out;

static void jump_out(int signal) { siglongjmp(way_out, 1); }

static void abandoned(void) {
    on_alarm(jump_out);
    alarm(100);
    if (sigsetjmp(way_out, 1) == 0) sleep(1000);
    on_alarm(count_event);
    alarm(is("sleep") ? 0 : 2000);
    if (is("sleep")) assert(sleep(2000) == 0);
    if (is("read")) assert(read(0, &byte, 1) == -1 && events == 1);
    if (is("pause")) assert(pause() == -1 && events == 1);
    if (is("unknown")) lock_in_c11();
}

static void sleep_long(int signal) { assert(sleep(2000) == 0); }

static void nested(void) {
    on_alarm(sleep_long);
    alarm(100);
    sleep(1000);
}

static void stopped(void) {
    pid_t child = fork();
    variant = "condition";
    if (child == 0) _exit(time_out(NULL) != NULL);
    sleep(100);
    kill(child, SIGSTOP);
    sleep(100);
    kill(child, SIGCONT);
    reap();
}

static void leave(void) {
    for (int count = 0; count < 8; count++) start_thread(wait_for_ever);
    sleep(100);
}

static void start(void) {
    char *words[] = {"sleep", "1000", NULL}, *none[] = {NULL};
    clearenv();
    assert(execl("/no/such/program", "none", NULL) == -1 && errno == ENOENT);
    /* These lists are so long that a part of them is passed on the stack. */
    if (is("execl")) execl("/bin/sleep", "sleep", "100", "100", "100", "100", "100", "100", "100", "300", NULL);
    if (is("execlp")) execlp("sleep", "sleep", "100", "100", "100", "100", "100", "100", "100", "300", NULL);
    if (is("execle")) execle("/bin/sh", "sh", "-c", "/bin/sleep $TIME", NULL, (char *[]){"TIME=1000", NULL});
    if (is("execv")) execv("/bin/sleep", words);
    if (is("fexecve")) fexecve(open("/bin/sleep", O_RDONLY), words, none);
    if (is("execveat")) execveat(AT_FDCWD, "/bin/sleep", words, none, 0);
    if (is("syscall")) syscall(SYS_execve, "/bin/sleep", words, none);
    assert(is("posix_spawn") && posix_spawn(NULL, "/bin/sleep", NULL, NULL, words, none) == 0);
    reap();
}

static void become(void) { assert(execl(variant, variant, "wait", NULL) == 0); }

static void spawn(void) {
    assert(posix_spawnp(NULL, variant, NULL, NULL, (char *[]){"program", NULL}, environ) == 0);
    reap();
}

static void missing(void) {
    assert(posix_spawn(NULL, "/bin/true", NULL, NULL, (char *[]){"true", NULL}, environ) == ENOSYS);
}

static void shells(void) { assert(system("sleep 1000") == 0 && pclose(popen("sleep 1000", "r")) == 0); }

/* The daemon leaves the process group, so it ends itself when its pipe has lost the reader. */
static void become_daemon(void) {
    int ends[2];
    assert(pipe(ends) == 0);
    if (fork() == 0) {
        close(ends[0]);
        assert(daemon(0, 0) == 0 && getsid(0) == getpid() && read(0, &byte, 1) == 0);
        _exit(poll(&(struct pollfd){ends[1]}, 1, 1000000) + write(ends[1], "x", 1));
    }
    close(ends[1]);
    assert(read(ends[0], &byte, 1) == 1);
}

static void open_terminal(int *master, int *slave, int least_bytes, int tenths) {
    struct termios modes;
    assert(openpty(master, slave, NULL, NULL, NULL) == 0 && tcgetattr(*slave, &modes) == 0);
    cfmakeraw(&modes);
    modes.c_cc[VMIN] = least_bytes;
    modes.c_cc[VTIME] = tenths;
    assert(tcsetattr(*slave, TCSANOW, &modes) == 0);
}

static void expect_byte(int file) {
    assert(poll(&(struct pollfd){file, POLLIN}, 1, 5000) == 1 && read(file, &byte, 1) == 1);
}

static void dialogue(void) {
    int master, slave;
    open_terminal(&master, &slave, 1, 0);
    if (fork() == 0) {
        close(master);
        while (read(slave, &byte, 1) == 1) write(slave, &byte, 1);
        _exit(0);
    }
    if (is("duplicated")) {
        int copy = dup(master);
        close(master);
        master = copy;
    }
    if (is("inherited") && fork() != 0) {
        close(master);
        reap();
        reap();
        return;
    }
    for (int round = 0; round < 300; round++) {
        write(master, "x", 1);
        expect_byte(master);
    }
}

/* This is how ssh asks for a password. */
static void prompt(void) {
    int master;
    if (forkpty(&master, NULL, NULL, NULL) == 0) _exit(write(1, "?", 1) + read(open("/dev/tty", O_RDWR), &byte, 1));
    expect_byte(master);
    assert(poll(&(struct pollfd){master, POLLIN}, 1, 1000000) == 0);
}

static void nagle(void) {
    struct sockaddr_in address = {AF_INET, 0, {htonl(INADDR_LOOPBACK)}};
    struct sockaddr *place = (struct sockaddr *)&address;
    socklen_t size = sizeof address;
    int listener = socket(AF_INET, SOCK_STREAM, 0), client = socket(AF_INET, SOCK_STREAM, 0);
    assert(bind(listener, place, size) == 0 && listen(listener, 1) == 0 && getsockname(listener, place, &size) == 0);
    assert(connect(client, place, size) == 0);
    int server = accept(listener, NULL, NULL);
    assert(setsockopt(client, IPPROTO_TCP, TCP_NODELAY, &(int){0}, sizeof(int)) == 0);
    for (int round = 0; round < 30; round++) {
        write(client, "a", 1);
        write(client, "b", 1);
        expect_byte(server);
        expect_byte(server);
        write(server, "c", 1);
        expect_byte(client);
    }
}

static void *count_later(void *unused) {
    if (is("unknown")) syscall(SYS_nanosleep, &long_time, NULL);
    sleep(1);
    events++;
    return NULL;
}

/* The event is due after one second, and the loop gives up after two. */
static void spin(void) {
    time_t end = time(NULL) + 2;
    on_alarm(count_event);
    if (is("alarm") || is("poll")) alarm(1);
    else start_thread(count_later);
    while (events == 0) is("poll") ? poll(NULL, 0, 0) : assert(time(NULL) < end);
}

static void *sleep_in_thread(void *unused) { return (void *)(long)sleep(1000); }

static void cancelled(void) {
    pthread_t sleeper = start_thread(sleep_in_thread);
    void *result;
    sleep(300);
    assert(pthread_cancel(sleeper) == 0 && pthread_join(sleeper, &result) == 0 && result == PTHREAD_CANCELED);
}

/* While waitpid(2) looks through the children, the status of the caller says that it sleeps. */
static void impatient(void) {
    for (int count = 0; count < 50; count++)
        if (fork() == 0) wait_for_ever(NULL);
    for (int second = 0; second < 100; second++) {
        sleep(1);
        for (int count = 0; count < 5000; count++) assert(waitpid(-1, NULL, WNOHANG) == 0);
    }
}

static void ignore_timer(union sigval value) {}

/* Each variant does something that the clock cannot govern. Most then wait for it in a call without a timeout. */
static void foreign(void) {
    struct itimerspec setting = {{1000}, {1000}};
    struct timeval limit = {1000};
    struct sigevent event = {.sigev_notify = SIGEV_SIGNAL, .sigev_signo = SIGRTMIN};
    struct sigevent call = {.sigev_notify = SIGEV_THREAD, .sigev_notify_function = ignore_timer};
    int tcp = socket(AF_INET, SOCK_STREAM, 0), timer = timerfd_create(CLOCK_MONOTONIC, 0), master, slave, raw_id;
    timer_t id;
    if (is("timerfd")) timerfd_settime(timer, 0, &setting, NULL);
    if (is("raw-timerfd")) syscall(SYS_timerfd_settime, timer, 0, &setting, NULL);
    if (is("receive-timeout")) setsockopt(tcp, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof limit);
    if (is("send-timeout")) setsockopt(tcp, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof limit);
    if (is("raw-receive-timeout")) syscall(SYS_setsockopt, tcp, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof limit);
    if (is("cork")) setsockopt(tcp, IPPROTO_TCP, TCP_CORK, &(int){1}, sizeof(int));
    if (is("timer-with-thread") && timer_create(CLOCK_MONOTONIC, &call, &id) == 0) timer_settime(id, 0, &setting, NULL);
    if (is("overrun") && timer_create(CLOCK_MONOTONIC, NULL, &id) == 0 && timer_settime(id, 0, &setting, NULL) == 0)
        timer_getoverrun(id);
    if (is("queued-signals") && timer_create(CLOCK_MONOTONIC, &event, &id) == 0) timer_settime(id, 0, &setting, NULL);
    if (is("raw-timer") && syscall(SYS_timer_create, CLOCK_MONOTONIC, NULL, &raw_id) == 0)
        syscall(SYS_timer_settime, raw_id, 0, &setting, NULL);
    if (is("raw-itimer")) syscall(SYS_setitimer, ITIMER_REAL, &(struct itimerval){{0}, {1000}}, NULL);
    if (is("raw-sleep")) syscall(SYS_nanosleep, &long_time, NULL);
    if (is("raw-poll")) syscall(SYS_ppoll, NULL, 0, &(struct timespec){1000}, NULL, 8);
    if (is("uptime-file")) open("/proc/uptime", O_RDONLY);
    if (is("uptime-stream")) fopen("/proc/uptime", "r");
    if (is("raw-uptime-file")) syscall(SYS_openat, AT_FDCWD, "/proc/uptime", O_RDONLY);
    if (is("c11-lock")) lock_in_c11();
    if (is("namespace")) unshare(CLONE_NEWPID);
    if (is("system") && clearenv() == 0) system(":");
    if (is("popen") && clearenv() == 0) pclose(popen(":", "r"));
    for (int count = 0; is("crowd") && count < 300; count++) start_thread(sleep_in_thread);
    open_terminal(&master, &slave, 0, 255);
    /* These reads time out in real time, so they are repeated until the keeper has looked. */
    while (is("timed-terminal")) read(slave, &byte, 1);
    if (is("timed-own-terminal") && fork() == 0) {
        close(master);
        login_tty(slave);
        while (read(open("/dev/tty", O_RDWR), &byte, 1) == 0) {}
        _exit(0);
    }
    if (is("master")) read(master, &byte, 1);
    if (is("duplicated-master")) read(dup(master), &byte, 1);
    poll(&(struct pollfd){timer, POLLIN}, 1, -1);
}

// It ignores the keeper's signal while another thread sleeps.
static void deaf(void) {
    pthread_t sleeper = start_thread(sleep_in_thread);
    sleep(1);
    signal(62, SIG_IGN);
    pthread_join(sleeper, NULL);
}

// A child is killed in a wait, and is reaped only after the deadline of that wait.
static void unreaped(void) {
    pid_t child = fork();
    if (child == 0) _exit(sleep(500));
    sleep(100);
    kill(child, SIGKILL);
    sleep(900);
    wait(NULL);
}

int main(int count, char **words) {
    const struct {
        const char *name;
        void (*play)(void);
    } scenes[] = {
        {"abandoned", abandoned}, {"answered", answered}, {"become", become},       {"daemon", become_daemon},
        {"dialogue", dialogue},   {"foreign", foreign},   {"leave", leave},         {"interrupted", interrupted},
        {"nagle", nagle},         {"nested", nested},     {"prompt", prompt},       {"readings", readings},
        {"repeating", repeating}, {"rounding", rounding}, {"shells", shells},       {"spin", spin},
        {"start", start},         {"stopped", stopped},   {"thread", thread},       {"wait", wait_once},
        {"woken", woken},         {"cancelled", cancelled}, {"impatient", impatient}, {"deaf", deaf},
        {"unreaped", unreaped},   {"timer", timer},       {"endless", endless},     {"watch", watch},
        {"requests", requests},   {"spawn", spawn},       {"missing", missing},     {"inherited-alarm", inherited_alarm},
        {"yield", yield},         {"rare-readings", rare_readings},
    };
    if (count > 2) variant = words[2];
    for (size_t at = 0; at < sizeof scenes / sizeof *scenes; at++) {
        if (strcmp(scenes[at].name, words[1]) == 0) {
            scenes[at].play();
            return 0;
        }
    }
    return 2;
}
