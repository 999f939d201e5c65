/* A static program. It uses no C library, because many systems have no static one.
 *
 *   static                 prints a line
 *   static sleep           sleeps
 *   static orphan          ends, and leaves a child that sleeps
 *   static wait            waits for a real alarm, in a call that has no timeout of its own
 *   static /PROGRAM ...    leaves that alarm to another program
 */
#include <signal.h>
#include <sys/syscall.h>

#ifdef __x86_64__
__asm__(".text; .globl _start\n"
        "_start: mov %rsp, %rdi; call begin\n"
        "kernel: mov %rdi, %rax; mov %rsi, %rdi; mov %rdx, %rsi; mov %rcx, %rdx; xor %r10, %r10; syscall; ret");
#else
__asm__(".text; .balign 4; .globl _start\n"
        "_start: mov x0, sp; bl begin\n"
        "kernel: mov x8, x0; mov x0, x1; mov x1, x2; mov x2, x3; mov x3, #0; svc #0; ret");
#endif

long kernel(long number, long first, long second, long third);

static const long long_time[] = {1000, 0}, alarm_setting[] = {0, 0, 1000, 0};

void begin(long *stack) {
    long count = stack[0];
    char **words = (char **)(stack + 1);
    char mode = count > 1 ? words[1][0] : 0;

    if (mode == 0) kernel(SYS_write, 1, (long)"static\n", 7);
    if (mode == 'o' && kernel(SYS_clone, SIGCHLD, 0, 0) == 0) mode = 's';
    if (mode == 's') kernel(SYS_nanosleep, (long)long_time, 0, 0);
    if (mode == 'w' || mode == '/') kernel(SYS_setitimer, 0, (long)alarm_setting, 0);
    if (mode == 'w') kernel(SYS_ppoll, 0, 0, 0);
    if (mode == '/') kernel(SYS_execve, (long)words[1], (long)(words + 1), (long)(words + count + 1));
    kernel(SYS_exit, 0, 0, 0);
}
