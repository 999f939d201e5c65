/* A stand-in for libibverbs that connects processes. It shows whether a program is right, and nothing about speed.
 *
 * It refuses what ibv_modify_qp(3), ibv_create_ah(3), ibv_reg_mr(3) and ibv_post_send(3) forbid, and logs why. A packet arrives
 * only if its address, queue pair, sequence number, partition and keys are right.
 *
 * STAND_IN_FABRIC    a folder that all processes share. The file `log` there has the complaints.
 * STAND_IN_ADAPTERS  a folder like /sys/class/infiniband. A port may have the further files `stand_in/mtu` (an ibv_mtu),
 *                    `stand_in/flags`, `stand_in/bytes_per_s`, `stand_in/short_ns` (what a short message takes instead),
 *                    `stand_in/is_dead` and `stand_in/loses_one_in`. RC counts such a loss in `hw_counters`, and still delivers;
 *                    a message that no other follows waits for the timeout. With `stand_in/slow_member` or `stand_in/late_member`,
 *                    half of the times that the device is opened give a quarter of the rate, or three times the delay.
 *
 * ibv_post_send returns when its requests have completed. All processes share one lock, so none may be frozen. */
#define _GNU_SOURCE
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <infiniband/verbs.h>
#include <limits.h>
#include <pthread.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

#undef ibv_query_port
#undef ibv_reg_mr

enum { READS = 16, INLINE = 128, GRH = 40, PORTS = 2, GIDS = 4, KEYS = 4, SHORT = 256, OBJECTS = 64, DEPTH = 4096 };

struct port {
    enum ibv_port_state state;
    enum ibv_mtu mtu;
    int is_ethernet, flags, has_gid[GIDS], is_roce_v2[GIDS];
    uint16_t lid, pkeys[KEYS];
    union ibv_gid gids[GIDS];
    long bytes_per_s, short_ns, is_dead, loses_one_in;
};
struct adapter { struct ibv_context context; struct port ports[PORTS]; int port_count; };
struct channel { struct ibv_comp_channel channel; int number; };
struct handle { struct ibv_ah ah; struct ibv_ah_attr attr; };

/* The objects that other processes see. Each begins with the id of its process, which is 0 if it is free. */
struct region { pid_t process; struct ibv_pd *pd; struct ibv_mr mr; int access; };
struct queue { pid_t process; int channel, size, is_armed; unsigned first, count; struct ibv_wc entries[DEPTH]; };
struct buffer { uint64_t id; struct ibv_sge sge; };
struct pair {
    pid_t process;
    uint32_t number, receive_queue;
    enum ibv_qp_type type;
    enum ibv_qp_state state;
    struct ibv_pd *pd;
    struct port port;
    struct ibv_qp_cap cap;
    struct ibv_qp_attr attr;
    unsigned first, count, unsignaled;
    struct buffer buffers[DEPTH];
};
static struct {
    pthread_mutex_t mutex;
    int serial;
    struct region regions[OBJECTS];
    struct queue queues[OBJECTS];
    struct pair pairs[OBJECTS];
} *fabric;

static struct ibv_cq *own_queues[OBJECTS];

static int open_shared(const char *name, int number, int flags) {
    char path[PATH_MAX];
    snprintf(path, sizeof path, number ? "%s/%s%d" : "%s/%s", getenv("STAND_IN_FABRIC"), name, number);
    if (number && flags & O_CREAT) mkfifo(path, 0600);
    return open(path, flags | O_CLOEXEC, 0600);
}

static void note(const char *format, ...) {
    va_list values;
    va_start(values, format);
    int log = open_shared("log", 0, O_WRONLY | O_CREAT | O_APPEND);
    vdprintf(log, format, values);
    close(log);
    va_end(values);
}

static int lock(void) {
    if (pthread_mutex_lock(&fabric->mutex) == EOWNERDEAD) pthread_mutex_consistent(&fabric->mutex);
    return 0;
}
static void unlock(int *unused) { (void)unused; pthread_mutex_unlock(&fabric->mutex); }
#define LOCK __attribute__((cleanup(unlock))) int locked = lock()
#define NEED(condition, result) \
    do { if (!(condition)) { note("%s needs %s\n", __func__, #condition); errno = EINVAL; return result; } } while (0)
#define NEW(type) ((struct type *)calloc(1, sizeof(struct type)))
#define TAKE_FREE(table) take_free(fabric->table, sizeof *fabric->table)

__attribute__((constructor)) static void join_fabric(void) {
    int memory = open_shared("memory", 0, O_RDWR | O_CREAT);
    if (flock(memory, LOCK_EX) || ftruncate(memory, sizeof *fabric)) abort();
    fabric = mmap(NULL, sizeof *fabric, PROT_READ | PROT_WRITE, MAP_SHARED, memory, 0);
    if (!fabric->serial) {
        pthread_mutexattr_t kind;
        pthread_mutexattr_init(&kind);
        pthread_mutexattr_setpshared(&kind, PTHREAD_PROCESS_SHARED);
        pthread_mutexattr_setrobust(&kind, PTHREAD_MUTEX_ROBUST);
        pthread_mutex_init(&fabric->mutex, &kind);
        fabric->serial = 1;
    }
    flock(memory, LOCK_UN);
    close(memory);
    /* The others move data with process_vm_writev(2). */
    prctl(PR_SET_PTRACER, PR_SET_PTRACER_ANY);
    srandom(getpid() ^ time(NULL));
}

static int is_alive(pid_t process) { return process && kill(process, 0) == 0; }

/* Returns the index of an object that now belongs to this process. */
static int take_free(void *table, size_t size) {
    for (int index = 0; index < OBJECTS; index++) {
        pid_t *process = (pid_t *)((char *)table + index * size);
        if (is_alive(*process)) continue;
        *process = getpid();
        return index;
    }
    abort();
}

/* Returns the first line of a file of a port, which is empty if the file is missing. */
static const char *port_file(struct ibv_device *device, int port, const char *name, int index) {
    static __thread char text[PATH_MAX];
    char file[64];
    snprintf(file, sizeof file, name, index);
    snprintf(text, sizeof text, "%s/%s/ports/%d/%s", getenv("STAND_IN_ADAPTERS"), device->name, port, file);
    FILE *stream = fopen(text, "r");
    if (!stream || !fgets(text, sizeof text, stream)) *text = 0;
    if (stream) fclose(stream);
    return text;
}

static struct port read_port(struct ibv_device *device, int number) {
#define NUMBER(name, index) strtol(port_file(device, number, name, index), NULL, 0)
    struct port port = {.state = NUMBER("state", 0), .lid = NUMBER("lid", 0), .flags = NUMBER("stand_in/flags", 0)};
    port.mtu = NUMBER("stand_in/mtu", 0) ?: IBV_MTU_4096;
    port.bytes_per_s = NUMBER("stand_in/bytes_per_s", 0);
    port.short_ns = NUMBER("stand_in/short_ns", 0);
    if (NUMBER("stand_in/slow_member", 0) && random() % 2) port.bytes_per_s /= 4;
    if (NUMBER("stand_in/late_member", 0) && random() % 2) port.short_ns *= 3;
    port.is_dead = NUMBER("stand_in/is_dead", 0);
    port.loses_one_in = NUMBER("stand_in/loses_one_in", 0);
    port.is_ethernet = *port_file(device, number, "link_layer", 0) == 'E';
    for (int index = 0; index < KEYS; index++) port.pkeys[index] = NUMBER("pkeys/%d", index);

    for (int index = 0; index < GIDS; index++) {
        port.is_roce_v2[index] = strstr(port_file(device, number, "gid_attrs/types/%d", index), "v2") != NULL;
        const char *text = port_file(device, number, "gids/%d", index);
        port.has_gid[index] = *text != 0;
        /* A colon follows each two bytes. */
        for (int at = 0; *text && at < 16; at++) sscanf(text + at * 2 + at / 2, "%2hhx", &port.gids[index].raw[at]);
    }
    return port;
}

static struct port *port_of(struct ibv_context *context, int number) {
    static struct port missing;
    struct adapter *adapter = (struct adapter *)context;
    return number >= 1 && number <= adapter->port_count ? &adapter->ports[number - 1] : &missing;
}

static int is_valid_path(struct ibv_context *context, struct ibv_ah_attr *path) {
    struct port *port = port_of(context, path->port_num);
    NEED(port->state == IBV_PORT_ACTIVE, 0);
    NEED(port->is_ethernet || (path->dlid > 0 && path->dlid < 0xc000), 0);
    NEED(path->sl < 16 && path->src_path_bits == 0, 0);
    NEED(path->is_global || !(port->is_ethernet || port->flags & IBV_QPF_GRH_REQUIRED), 0);
    NEED(!path->is_global || (path->grh.sgid_index < GIDS && port->has_gid[path->grh.sgid_index] && path->grh.hop_limit > 0), 0);
    if (path->sl || path->grh.traffic_class)
        note("a path has service level %d and traffic class %d\n", path->sl, path->grh.traffic_class);
    return 1;
}

static int has_gid(struct port *port, union ibv_gid *gid) {
    for (int index = 0; index < GIDS; index++)
        if (port->has_gid[index] && !memcmp(&port->gids[index], gid, sizeof *gid)) return 1;
    return 0;
}

/* Returns the queue pair that a packet reaches. A virtual function gets only packets that name its GID. */
static struct pair *route(struct pair *from, struct ibv_ah_attr *path, uint32_t number) {
    struct pair *to = &fabric->pairs[number % OBJECTS];
    if (!is_alive(to->process) || to->number != number || to->state < IBV_QPS_RTR || to->type != from->type) return NULL;
    if (to->port.is_dead || from->port.is_dead) return NULL;
    if (to->port.lid != path->dlid || to->port.gids->global.subnet_prefix != from->port.gids->global.subnet_prefix) return NULL;
    if (to->port.pkeys[to->attr.pkey_index] != from->port.pkeys[from->attr.pkey_index]) return NULL;
    if (path->is_global ? !has_gid(&to->port, &path->grh.dgid) : to->port.flags & IBV_QPF_GRH_REQUIRED) return NULL;
    return to;
}

static int may_access(struct pair *pair, uint32_t key, int is_remote, uint64_t address, uint64_t length, int access) {
    for (struct region *it = fabric->regions; it < fabric->regions + OBJECTS; it++) {
        uint64_t start = (uintptr_t)it->mr.addr;
        if (it->process == pair->process && it->pd == pair->pd && key == (is_remote ? it->mr.rkey : it->mr.lkey))
            return (it->access & access) == access && address >= start && address + length <= start + it->mr.length;
    }
    return 0;
}

static void complete(int index, struct ibv_wc entry) {
    struct queue *queue = &fabric->queues[index];
    if ((int)queue->count == queue->size) abort();
    queue->entries[(queue->first + queue->count++) % DEPTH] = entry;
    if (!queue->is_armed) return;

    queue->is_armed = 0;
    int events = open_shared("events", queue->channel, O_RDWR);
    if (write(events, &index, sizeof index) < 0) abort();
    close(events);
}

static void copy(struct pair *peer, int is_read, const void *here, uint64_t there, size_t length) {
    struct iovec local = {(void *)here, length}, remote = {(void *)there, length};
    if ((is_read ? process_vm_readv : process_vm_writev)(peer->process, &local, 1, &remote, 1, 0) < 0 && errno != ESRCH)
        note("the memory of a peer cannot be reached: %m\n");
}

/* Carries out one work request. */
static enum ibv_wc_status transfer(struct pair *from, struct ibv_send_wr *wr, char *data, uint32_t length) {
    int is_ud = from->type == IBV_QPT_UD, is_read = wr->opcode == IBV_WR_RDMA_READ;
    int is_send = wr->opcode == IBV_WR_SEND || wr->opcode == IBV_WR_SEND_WITH_IMM;
    int has_immediate = wr->opcode == IBV_WR_SEND_WITH_IMM || wr->opcode == IBV_WR_RDMA_WRITE_WITH_IMM;
    struct ibv_ah_attr *path = is_ud ? &((struct handle *)wr->wr.ud.ah)->attr : &from->attr.ah_attr;
    struct pair *to = route(from, path, is_ud ? wr->wr.ud.remote_qpn : from->attr.dest_qp_num);
    /* With 7 retries, a sender waits for a buffer without a limit. */
    while (to && !is_ud && (is_send || has_immediate) && !to->count && from->attr.rnr_retry == 7) {
        unlock(NULL);
        usleep(100);
        lock();
        to = route(from, path, from->attr.dest_qp_num);
    }

    if (is_ud) {
        NEED(is_send && length <= 128u << from->port.mtu, IBV_WC_LOC_LEN_ERR);
        if (!to || to->attr.qkey != wr->wr.ud.remote_qkey || !to->count || length > 128u << to->port.mtu) return IBV_WC_SUCCESS;
    } else {
        NEED(to && route(to, &to->attr.ah_attr, to->attr.dest_qp_num) == from, IBV_WC_RETRY_EXC_ERR);
        NEED(to->attr.rq_psn == from->attr.sq_psn, IBV_WC_RETRY_EXC_ERR);
        NEED(to->attr.path_mtu == from->attr.path_mtu, IBV_WC_REM_INV_REQ_ERR);
    }
    if (!is_send) {
        int access = is_read ? IBV_ACCESS_REMOTE_READ : IBV_ACCESS_REMOTE_WRITE;
        NEED(to->attr.qp_access_flags & access, IBV_WC_REM_ACCESS_ERR);
        NEED(may_access(to, wr->wr.rdma.rkey, 1, wr->wr.rdma.remote_addr, length, access), IBV_WC_REM_ACCESS_ERR);
        NEED(!is_read || (from->attr.max_rd_atomic > 0 && from->attr.max_rd_atomic <= to->attr.max_dest_rd_atomic), IBV_WC_REM_INV_REQ_ERR);
        copy(to, is_read, data, wr->wr.rdma.remote_addr, length);
        if (!has_immediate) return IBV_WC_SUCCESS;
    }

    NEED(to->count > 0, IBV_WC_RNR_RETRY_EXC_ERR);
    struct buffer buffer = to->buffers[to->first++ % DEPTH];
    uint32_t header = is_ud ? GRH : 0;
    to->count--;
    if (is_send) {
        char filler[GRH];
        NEED(header + length <= buffer.sge.length, IBV_WC_REM_INV_REQ_ERR);
        if (header) copy(to, 0, memset(filler, 0xee, header), buffer.sge.addr, header);
        copy(to, 0, data, buffer.sge.addr + header, length);
    }
    complete(to->receive_queue, (struct ibv_wc){.wr_id = buffer.id, .opcode = IBV_WC_RECV, .byte_len = header + length,
        .imm_data = wr->imm_data, .src_qp = from->number, .slid = from->port.lid,
        .wc_flags = (has_immediate ? IBV_WC_WITH_IMM : 0) | (is_ud && path->is_global ? IBV_WC_GRH : 0)});
    return IBV_WC_SUCCESS;
}

/* Waits until the wire has carried a message. A sender that has overslept catches up, unless it has paused for long. */
static void wait_for_wire(struct port *port, uint32_t length) {
    static const int64_t SECOND = 1000000000, PAUSE = 50000000;
    static int64_t free_at;
    if (!port->bytes_per_s) return;

    struct timespec time;
    clock_gettime(CLOCK_MONOTONIC, &time);
    int64_t now = time.tv_sec * SECOND + time.tv_nsec;
    if (port->short_ns && length <= SHORT) free_at = now + port->short_ns;
    else free_at = (now > free_at + PAUSE ? now : free_at) + length * SECOND / port->bytes_per_s;
    time = (struct timespec){free_at / SECOND, free_at % SECOND};
    clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &time, NULL);
}

/* Counts a packet that was sent again, as mlx5 does. */
static void count_retransmission(struct ibv_device *device, int port) {
    char path[PATH_MAX];
    long count = atol(port_file(device, port, "hw_counters/packet_seq_err", 0));
    snprintf(path, sizeof path, "%s/%s/ports/%d/hw_counters/packet_seq_err", getenv("STAND_IN_ADAPTERS"), device->name, port);
    FILE *stream = fopen(path, "r+");
    if (stream) fprintf(stream, "%ld\n", count + 1), fclose(stream);
}

static int post_send(struct ibv_qp *qp, struct ibv_send_wr *wr, struct ibv_send_wr **bad) {
    struct pair *pair = &fabric->pairs[qp->handle];
    for (; (*bad = wr); wr = wr->next) {
        struct ibv_sge sge = wr->num_sge ? *wr->sg_list : (struct ibv_sge){0};
        int is_read = wr->opcode == IBV_WR_RDMA_READ, is_inline = wr->send_flags & IBV_SEND_INLINE;
        int is_lost = pair->port.loses_one_in && random() % pair->port.loses_one_in == 0, is_ud = pair->type == IBV_QPT_UD;
        wait_for_wire(&pair->port, sge.length);
        if (is_lost && !is_ud && !wr->next) usleep((4096L << pair->attr.timeout) / 1000);

        LOCK;
        NEED(qp->state == IBV_QPS_RTS && wr->num_sge <= 1, EINVAL);
        NEED(++pair->unsignaled <= pair->cap.max_send_wr, ENOMEM);
        NEED(!is_inline || (!is_read && sge.length <= pair->cap.max_inline_data), EINVAL);
        NEED(is_inline || !wr->num_sge || may_access(pair, sge.lkey, 0, sge.addr, sge.length, is_read ? IBV_ACCESS_LOCAL_WRITE : 0), EINVAL);
        if (is_lost && !is_ud) count_retransmission(qp->context->device, pair->attr.port_num);
        enum ibv_wc_status status = is_lost && is_ud ? IBV_WC_SUCCESS : transfer(pair, wr, (char *)sge.addr, sge.length);
        if (status != IBV_WC_SUCCESS || wr->send_flags & IBV_SEND_SIGNALED) {
            pair->unsignaled = 0;
            complete(qp->send_cq->handle, (struct ibv_wc){.wr_id = wr->wr_id, .status = status});
        }
    }
    return 0;
}

static int post_recv(struct ibv_qp *qp, struct ibv_recv_wr *wr, struct ibv_recv_wr **bad) {
    LOCK;
    struct pair *pair = &fabric->pairs[qp->handle];
    for (; (*bad = wr); wr = wr->next) {
        NEED(qp->state != IBV_QPS_RESET && wr->num_sge == 1 && pair->count < pair->cap.max_recv_wr, EINVAL);
        NEED(may_access(pair, wr->sg_list->lkey, 0, wr->sg_list->addr, wr->sg_list->length, IBV_ACCESS_LOCAL_WRITE), EINVAL);
        pair->buffers[(pair->first + pair->count++) % DEPTH] = (struct buffer){wr->wr_id, *wr->sg_list};
    }
    return 0;
}

static int poll_cq(struct ibv_cq *cq, int room, struct ibv_wc *entries) {
    struct queue *queue = &fabric->queues[cq->handle];
    /* A node that polls must not keep the lock from the others. */
    if (!__atomic_load_n(&queue->count, __ATOMIC_SEQ_CST)) return 0;

    LOCK;
    int taken = 0;
    for (; taken < room && queue->count; queue->count--) entries[taken++] = queue->entries[queue->first++ % DEPTH];
    return taken;
}

static int req_notify_cq(struct ibv_cq *cq, int solicited_only) { LOCK; fabric->queues[cq->handle].is_armed = !solicited_only; return 0; }

int ibv_modify_qp(struct ibv_qp *qp, struct ibv_qp_attr *attr, int mask) {
    LOCK;
    static const int required[2][4] = {
        {0, IBV_QP_PKEY_INDEX | IBV_QP_PORT | IBV_QP_ACCESS_FLAGS,
         IBV_QP_AV | IBV_QP_PATH_MTU | IBV_QP_DEST_QPN | IBV_QP_RQ_PSN | IBV_QP_MAX_DEST_RD_ATOMIC | IBV_QP_MIN_RNR_TIMER,
         IBV_QP_SQ_PSN | IBV_QP_MAX_QP_RD_ATOMIC | IBV_QP_RETRY_CNT | IBV_QP_RNR_RETRY | IBV_QP_TIMEOUT},
        {0, IBV_QP_PKEY_INDEX | IBV_QP_PORT | IBV_QP_QKEY, 0, IBV_QP_SQ_PSN}};
    struct pair *pair = &fabric->pairs[qp->handle];
    struct ibv_qp_attr next = pair->attr;
    struct port *port = port_of(qp->context, mask & IBV_QP_PORT ? attr->port_num : next.port_num);
    NEED(attr->qp_state == IBV_QPS_RESET || (attr->qp_state == qp->state + 1 && attr->qp_state <= IBV_QPS_RTS), EINVAL);
    NEED(mask == (IBV_QP_STATE | required[qp->qp_type == IBV_QPT_UD][attr->qp_state]), EINVAL);
#define TAKE(bit, field, condition) if (mask & bit) { NEED(condition, EINVAL); next.field = attr->field; }
    TAKE(IBV_QP_PORT, port_num, port->state == IBV_PORT_ACTIVE)
    TAKE(IBV_QP_PKEY_INDEX, pkey_index, attr->pkey_index < KEYS && port->pkeys[attr->pkey_index])
    TAKE(IBV_QP_ACCESS_FLAGS, qp_access_flags, attr->qp_access_flags < 16)
    TAKE(IBV_QP_QKEY, qkey, attr->qkey >> 31 == 0)
    TAKE(IBV_QP_AV, ah_attr, is_valid_path(qp->context, &attr->ah_attr) && attr->ah_attr.port_num == next.port_num)
    TAKE(IBV_QP_PATH_MTU, path_mtu, attr->path_mtu >= IBV_MTU_256 && attr->path_mtu <= port->mtu)
    TAKE(IBV_QP_DEST_QPN, dest_qp_num, attr->dest_qp_num >> 24 == 0)
    TAKE(IBV_QP_RQ_PSN, rq_psn, attr->rq_psn >> 24 == 0)
    TAKE(IBV_QP_SQ_PSN, sq_psn, attr->sq_psn >> 24 == 0)
    TAKE(IBV_QP_MAX_DEST_RD_ATOMIC, max_dest_rd_atomic, attr->max_dest_rd_atomic <= READS)
    TAKE(IBV_QP_MAX_QP_RD_ATOMIC, max_rd_atomic, attr->max_rd_atomic <= READS)
    TAKE(IBV_QP_MIN_RNR_TIMER, min_rnr_timer, attr->min_rnr_timer < 32)
    TAKE(IBV_QP_TIMEOUT, timeout, attr->timeout < 32)
    TAKE(IBV_QP_RETRY_CNT, retry_cnt, attr->retry_cnt < 8)
    TAKE(IBV_QP_RNR_RETRY, rnr_retry, attr->rnr_retry < 8)
    if (attr->qp_state == IBV_QPS_RESET) pair->count = pair->unsignaled = 0;
    pair->attr = next;
    pair->port = *port;
    pair->state = qp->state = attr->qp_state;
    return 0;
}

struct ibv_qp *ibv_create_qp(struct ibv_pd *pd, struct ibv_qp_init_attr *attr) {
    LOCK;
    /* Programs find the limit for inline data by trying, so this is no mistake. */
    if (attr->cap.max_inline_data > INLINE) return errno = EINVAL, NULL;
    NEED(attr->send_cq && attr->recv_cq && attr->cap.max_recv_wr > 0 && attr->cap.max_recv_wr <= DEPTH, NULL);

    int index = TAKE_FREE(pairs);
    struct pair *pair = &fabric->pairs[index];
    memset(pair, 0, offsetof(struct pair, buffers));
    pair->process = getpid();
    pair->number = ++fabric->serial * OBJECTS + index;
    pair->receive_queue = attr->recv_cq->handle;
    pair->type = attr->qp_type;
    pair->pd = pd;
    pair->cap = attr->cap;

    struct ibv_qp *qp = NEW(ibv_qp);
    *qp = (struct ibv_qp){.context = pd->context, .pd = pd, .send_cq = attr->send_cq, .recv_cq = attr->recv_cq, .handle = index,
        .qp_num = pair->number, .qp_type = attr->qp_type};
    return qp;
}

struct ibv_mr *ibv_reg_mr(struct ibv_pd *pd, void *address, size_t length, int access) {
    LOCK;
    NEED(!(access & IBV_ACCESS_REMOTE_WRITE) || access & IBV_ACCESS_LOCAL_WRITE, NULL);
    /* This is no mistake, but it is slower on some processors. */
    if (!(access & IBV_ACCESS_RELAXED_ORDERING)) note("a region has strict ordering\n");

    int index = TAKE_FREE(regions), key = 2 * ++fabric->serial;
    fabric->regions[index] = (struct region){getpid(), pd, {pd->context, pd, address, length, index, key, key + 1}, access};
    return memcpy(NEW(ibv_mr), &fabric->regions[index].mr, sizeof(struct ibv_mr));
}

struct ibv_ah *ibv_create_ah(struct ibv_pd *pd, struct ibv_ah_attr *attr) {
    NEED(is_valid_path(pd->context, attr), NULL);
    struct handle *handle = NEW(handle);
    handle->attr = *attr;
    return &handle->ah;
}

static int is_visible(const struct dirent *entry) { return entry->d_name[0] != '.'; }

struct ibv_device **ibv_get_device_list(int *count) {
    struct dirent **names;
    int found = scandir(getenv("STAND_IN_ADAPTERS"), &names, is_visible, alphasort);
    struct ibv_device **list = calloc(OBJECTS, sizeof *list);
    for (*count = 0; *count < found; ++*count) {
        list[*count] = NEW(ibv_device);
        strncat(list[*count]->name, names[*count]->d_name, IBV_SYSFS_NAME_MAX - 1);
    }
    return list;
}

struct ibv_context *ibv_open_device(struct ibv_device *device) {
    struct adapter *adapter = NEW(adapter);
    adapter->context = (struct ibv_context){.device = device, .async_fd = eventfd(0, 0),
        .ops = {.poll_cq = poll_cq, .req_notify_cq = req_notify_cq, .post_send = post_send, .post_recv = post_recv}};
    for (int number = 1; number <= PORTS && *port_file(device, number, "state", 0); number++)
        adapter->ports[adapter->port_count++] = read_port(device, number);
    return &adapter->context;
}

int ibv_query_device(struct ibv_context *context, struct ibv_device_attr *attr) {
    *attr = (struct ibv_device_attr){.max_qp_wr = DEPTH, .max_cqe = DEPTH, .max_qp_rd_atom = READS, .max_qp_init_rd_atom = READS,
        .phys_port_cnt = ((struct adapter *)context)->port_count};
    return 0;
}

int ibv_query_port(struct ibv_context *context, uint8_t number, struct _compat_ibv_port_attr *attr) {
    struct port *port = port_of(context, number);
    NEED(port->state, EINVAL);
    struct ibv_port_attr found = {.state = port->state, .active_mtu = port->mtu, .gid_tbl_len = GIDS, .lid = port->lid,
        .link_layer = port->is_ethernet ? IBV_LINK_LAYER_ETHERNET : IBV_LINK_LAYER_INFINIBAND, .flags = port->flags};
    memcpy(attr, &found, offsetof(struct ibv_port_attr, port_cap_flags2));
    return 0;
}

int _ibv_query_gid_ex(struct ibv_context *context, uint32_t number, uint32_t index, struct ibv_gid_entry *entry, uint32_t flags, size_t size) {
    struct port *port = port_of(context, number);
    NEED(flags == 0 && size == sizeof *entry && index < GIDS, EINVAL);
    *entry = (struct ibv_gid_entry){.gid = port->gids[index], .port_num = number,
        .gid_type = port->is_roce_v2[index] ? IBV_GID_TYPE_ROCE_V2 : IBV_GID_TYPE_IB};
    return port->has_gid[index] ? 0 : ENODATA;
}

struct ibv_comp_channel *ibv_create_comp_channel(struct ibv_context *context) {
    LOCK;
    struct channel *channel = NEW(channel);
    channel->number = ++fabric->serial;
    channel->channel = (struct ibv_comp_channel){.context = context, .fd = open_shared("events", channel->number, O_RDWR | O_CREAT)};
    return &channel->channel;
}

struct ibv_cq *ibv_create_cq(struct ibv_context *context, int entries, void *own, struct ibv_comp_channel *channel, int vector) {
    LOCK;
    NEED(entries <= DEPTH, NULL);
    int index = TAKE_FREE(queues);
    struct queue *queue = &fabric->queues[index];
    queue->channel = ((struct channel *)channel)->number;
    queue->size = entries;
    queue->is_armed = queue->count = 0;

    struct ibv_cq *cq = own_queues[index] = NEW(ibv_cq);
    *cq = (struct ibv_cq){.context = context, .channel = channel, .cq_context = own, .handle = index, .cqe = entries};
    return cq;
}

int ibv_get_cq_event(struct ibv_comp_channel *channel, struct ibv_cq **cq, void **own) {
    int index;
    if (read(channel->fd, &index, sizeof index) != sizeof index) return -1;
    *cq = own_queues[index];
    *own = (*cq)->cq_context;
    (*cq)->comp_events_completed++;
    return 0;
}

struct ibv_pd *ibv_alloc_pd(struct ibv_context *context) { struct ibv_pd *pd = NEW(ibv_pd); pd->context = context; return pd; }
const char *ibv_get_device_name(struct ibv_device *device) { return device->name; }
int ibv_get_async_event(struct ibv_context *context, struct ibv_async_event *event) { return -1; }
void ibv_ack_async_event(struct ibv_async_event *event) {}
void ibv_ack_cq_events(struct ibv_cq *cq, unsigned events) { cq->comp_events_completed -= events; }

/* The tests are short, so most memory is never freed. */
void ibv_free_device_list(struct ibv_device **list) { free(list); }
int ibv_close_device(struct ibv_context *context) { return close(context->async_fd); }
int ibv_destroy_comp_channel(struct ibv_comp_channel *channel) { return close(channel->fd); }
int ibv_destroy_cq(struct ibv_cq *cq) { LOCK; NEED(cq->comp_events_completed == 0, EBUSY); return fabric->queues[cq->handle].process = 0; }
int ibv_destroy_qp(struct ibv_qp *qp) { LOCK; return fabric->pairs[qp->handle].process = 0; }
int ibv_dereg_mr(struct ibv_mr *mr) { LOCK; return fabric->regions[mr->handle].process = 0; }
int ibv_destroy_ah(struct ibv_ah *ah) { free(ah); return 0; }
int ibv_dealloc_pd(struct ibv_pd *pd) { return 0; }
