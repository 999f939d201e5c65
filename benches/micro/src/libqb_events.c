/* Writes as many events into libqb's blackbox as the argument says. */
#include <stdlib.h>
#include <qb/qblog.h>

int main(int argc, char **argv)
{
    qb_log_init("bench", LOG_USER, LOG_EMERG);
    qb_log_ctl(QB_LOG_SYSLOG, QB_LOG_CONF_ENABLED, QB_FALSE);
    qb_log_filter_ctl(QB_LOG_BLACKBOX, QB_LOG_FILTER_ADD, QB_LOG_FILTER_FILE, "*", LOG_TRACE);
    qb_log_ctl(QB_LOG_BLACKBOX, QB_LOG_CONF_SIZE, 1 << 20);
    if (argc != 2 || qb_log_ctl(QB_LOG_BLACKBOX, QB_LOG_CONF_ENABLED, QB_TRUE) != 0)
        return 1;
    for (long number = atol(argv[1]); number > 0; number--)
        qb_log(LOG_DEBUG, "ordered number=%ld node=%s", number, "node1");
    qb_log_fini();
}
