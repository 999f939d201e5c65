# The warm interpreter: imports what the script's runs can share, then forks a run for each request on its control
# socket.
#
# Requests: `run`, number, sandbox or nothing, folder, count of arguments, arguments, variables (with three
# descriptors), and `kill`, number. Answers: `ready` or `refused` once; for each run `began`, number, process, then
# `ended`, number, wait status; or `failed`, number, why, when the script was not touched. Fields end in NUL, one
# datagram a message.


# For the type checker only, as in `plan.py`, which stands before this file in the program.
TYPE_CHECKING = False
if TYPE_CHECKING:
    from types import CodeType
    from typing import Any, Callable

    from follow import LineFollower, become_script, hide_own_frames
    from plan import change_path, leading, plan
    from sdk import import_sdk, sdk_imports
    from shortcuts import quick_exit, take_shortcuts


def serve(script: str, mode: str, libraries: "list[str]") -> None:
    import sys

    there_at_start = set(sys.modules)
    import _signal  # type: ignore[import-not-found]
    import _socket
    import gc
    import marshal
    import os
    import select
    import time
    if mode != "free":
        import ctypes

    # A script sees the modules that it imports, and no others.
    for name in set(sys.modules) - there_at_start:
        del sys.modules[name]

    control = _socket.socket(fileno=os.dup(0))
    os.set_inheritable(control.fileno(), False)
    null = os.open(os.devnull, os.O_RDWR)
    os.dup2(null, 0)
    os.close(null)

    def tell(*fields: object) -> None:
        control.send(b"\0".join(str(field).encode("utf-8", "replace") for field in fields))

    # Returns the result of `work`, which runs in a fork so that it leaves nothing behind in this process.
    def in_fork(work: "Callable[..., Any]", *arguments: object) -> "Any":
        reader, writer = os.pipe()
        child = os.fork()
        if child == 0:
            try:
                os.close(reader)
                control.close()
                for stream in (1, 2):
                    os.dup2(0, stream)
                answer = (True, work(*arguments))
            except BaseException as error:
                answer = (False, repr(error))
            with os.fdopen(writer, "wb") as pipe:
                pipe.write(marshal.dumps(answer))
            os._exit(0)
        os.close(writer)
        with os.fdopen(reader, "rb") as pipe:
            message = pipe.read()
        os.waitpid(child, 0)
        done, result = marshal.loads(message) if message else (False, "a fork died")
        if not done:
            raise RuntimeError(result)
        return result

    def open_descriptors() -> "set[str]":
        # A Python that was built without getrandom(2) keeps this device open, and forks can share it.
        names = os.listdir("/proc/self/fd")
        return {name for name in names if os.path.realpath("/proc/self/fd/" + name) != "/dev/urandom"}

    def read_script() -> bytes:
        with open(script, "rb") as file:
            return file.read()

    # The variables that shared libraries have read, with their values.
    variables_read: "dict[str, str | None]" = {}

    follower = LineFollower()

    # Imports what the runs can share. It raises an error if a fork would then differ from a new process.
    def warm() -> None:
        if not (sys.flags.isolated or getattr(sys.flags, "safe_path", False)):
            sys.path[0] = os.path.dirname(os.path.realpath(script))
        sys.argv = [script]
        path, descriptors = list(sys.path), open_descriptors()
        steps = in_fork(leading, read_script(), script)
        if libraries:
            for kind, *step in steps:
                if kind == "path":
                    change_path(*step)
            variables_read.update(import_sdk(in_fork(sdk_imports, read_script(), script, libraries)))
            sys.path[:] = path
        order, unclean = in_fork(plan, steps)
        for kind, *step in order:
            if kind == "path":
                change_path(*step)
            else:
                __import__(step[0])
        sys.path[:] = path
        take_shortcuts()
        left = [name for name in unclean if name in sys.modules]
        if left:
            raise RuntimeError("imported although it differs from run to run: " + left[0])
        if len(os.listdir("/proc/self/task")) != 1:
            raise RuntimeError("a library starts threads when it is imported")
        if len(open_descriptors()) != len(descriptors):
            raise RuntimeError("a library opens files when it is imported")

    class Silence:
        """Takes the place of standard error, to learn whether anything would be said."""

        said = False

        def write(self, text: str) -> None:
            self.said = True

        def flush(self) -> None:
            pass

    compiled: "dict[tuple[int, ...], CodeType | None]" = {}

    def code_ahead() -> "CodeType | None":
        """The script's code, unless compiling says anything: then each run compiles, and says it."""
        status = os.stat(script)
        state = (status.st_mtime_ns, status.st_ctime_ns, status.st_size, status.st_ino)
        if state not in compiled:
            compiled.clear()
            error, sys.stderr = sys.stderr, Silence()
            try:
                code = compile(read_script(), script, "exec", dont_inherit=True)
                compiled[state] = None if sys.stderr.said else code
            except Exception:
                compiled[state] = None
            finally:
                sys.stderr = error
        return compiled[state]

    fork_rules = os.environ.pop("FENCELAB_FORK_RULES", "")
    # The sandbox has added its library when this process entered, and the programs of a fork need that library too.
    sandbox_libraries = [path for path in os.environ.get("LD_PRELOAD", "").split(":") if path.endswith("/redirect.so")]
    replaced_names = os.environ.get("FENCELAB_REPLACED")

    def join_sandbox(keeper: str) -> None:
        """Moves this fork into the sandbox of its case, without rights over it, as `enter` of helper.rs does."""
        libc = ctypes.CDLL(None, use_errno=True)

        def check(result: int) -> None:
            if result != 0:
                raise OSError(ctypes.get_errno(), "cannot join the sandbox")

        for name, kind in (("net", 0x40000000), ("ipc", 0x8000000), ("mnt", 0x20000)):
            with open("/proc/%s/ns/%s" % (keeper, name), "rb") as namespace:
                check(libc.setns(namespace.fileno(), kind))
        if mode == "sandboxed":
            check(libc.unshare(0x10000000))
            for name, text in (("setgroups", b"deny"), ("uid_map", b"0 0 1"), ("gid_map", b"0 0 1")):
                with open("/proc/self/" + name, "wb") as file:
                    file.write(text)
        if fork_rules:
            landlock_restrict_self = 446
            check(libc.syscall(landlock_restrict_self, int(fork_rules), 0))
            os.close(int(fork_rules))
        if os.geteuid() != 0:
            capabilities_version = 0x20080522
            check(libc.capset((ctypes.c_uint32 * 2)(capabilities_version, 0), (ctypes.c_uint32 * 6)()))

    def become(
        descriptors: "list[int]", folder: str, arguments: "list[str]", variables: "list[str]"
    ) -> "dict[str, Any]":
        """Makes this fork what a new process would be."""
        os.setpgid(0, 0)
        _signal.set_wakeup_fd(-1)
        _signal.signal(_signal.SIGCHLD, _signal.SIG_DFL if before is None else before)
        for end in wake:
            os.close(end)
        for number, descriptor in enumerate(descriptors):
            os.dup2(descriptor, number)
            os.close(descriptor)
        os.chdir(folder)
        os.environ.clear()
        for variable in variables:
            name, _, value = variable.partition("=")
            os.environ[name] = value
        if sandbox_libraries:
            os.environ["LD_PRELOAD"] = ":".join([os.environ.get("LD_PRELOAD", ""), sandbox_libraries[-1]]).lstrip(":")
        if replaced_names is not None:
            os.environ["FENCELAB_REPLACED"] = replaced_names
        follower.trace_path = os.environ.get("FENCELAB_TRACE")
        follower.begin_run()
        # The first reading makes this process join a virtual clock, if the variables name one.
        time.monotonic()
        for name, read in variables_read.items():
            if os.environ.get(name) != read:
                raise RuntimeError("a shared library has read another value of " + name)
        random, logging = sys.modules.get("random"), sys.modules.get("logging")
        if random is not None:
            random.seed()
        if hasattr(logging, "_startTime"):
            is_in_nanoseconds = isinstance(vars(logging)["_startTime"], int)
            vars(logging)["_startTime"] = time.time_ns() if is_in_nanoseconds else time.time()  # novermin
        return become_script(script, arguments)

    def execute(code: "CodeType | None", source: bytes, namespace: "dict[str, Any]") -> int:
        """Returns the script's exit code. An unusual exit or an error is raised, for the interpreter to report."""
        try:
            if code is None:
                code = compile(source, script, "exec", dont_inherit=True)
            exec(follower.code_of(script) or code, namespace)
            return 0
        except SystemExit as end:
            if end.code is None or (isinstance(end.code, int) and 0 <= end.code <= 255):
                return end.code or 0
            raise
        except BaseException as error:
            hide_own_frames(error)
            raise

    # Process to number of run. A process is also a group, and nobody else's until it is waited for.
    running: "dict[int, str]" = {}

    def kill(group: int) -> None:
        try:
            os.killpg(group, _signal.SIGKILL)
        except OSError:
            # Nobody is left in it.
            pass

    def stop_all() -> None:
        for group in running:
            kill(group)
        for child in running:
            os.waitpid(child, 0)
        os._exit(0)

    def reap() -> None:
        while running:
            child, status = os.waitpid(-1, os.WNOHANG)
            if child == 0:
                return
            number = running.pop(child, None)
            if number is not None:
                tell("ended", number, status)

    try:
        warm()
        end_run = quick_exit()
    except BaseException as error:
        tell("refused", str(error) or repr(error))
        os._exit(0)

    # What the libraries made stays for good, so a fork need not look at it, and copy its pages, when it collects
    # garbage.
    if sys.version_info >= (3, 7):
        gc.freeze()  # novermin
    # The end of a run makes the pipe `wake` readable, so that one poll waits for both requests and children.
    before = _signal.getsignal(_signal.SIGCHLD)
    wake = os.pipe()
    for end in wake:
        os.set_blocking(end, False)
    _signal.signal(_signal.SIGCHLD, lambda number, frame: None)
    _signal.set_wakeup_fd(wake[1])
    poll = select.poll()
    poll.register(control.fileno(), select.POLLIN)
    poll.register(wake[0], select.POLLIN)
    tell("ready")

    def until_a_fork() -> "tuple[CodeType | None, bytes, dict[str, Any]]":
        """Serves until this process is a fork that is to run the script, and gives what that needs."""
        while True:
            ready = [descriptor for descriptor, _ in poll.poll()]
            if wake[0] in ready:
                os.read(wake[0], 4096)
                reap()
            if control.fileno() not in ready:
                continue
            message, ancillary, _, _ = control.recvmsg(1 << 18, 256, _socket.MSG_CMSG_CLOEXEC)
            if not message:
                stop_all()
            descriptors = []
            for _, _, data in ancillary:
                descriptors += [int.from_bytes(data[at:at + 4], sys.byteorder) for at in range(0, len(data), 4)]
            kind, number, *fields = os.fsdecode(message).split("\0")
            if kind == "kill":
                for group, other in running.items():
                    if other == number:
                        kill(group)
                continue
            child = None
            try:
                if len(descriptors) != 3:
                    raise OSError("its streams did not arrive")
                code = code_ahead()
                child = os.fork()
            except OSError as error:
                tell("failed", number, error)
            if child == 0:
                try:
                    running.clear()
                    keeper = fields.pop(0)
                    if keeper:
                        join_sandbox(keeper)
                    count = int(fields[1])
                    source = read_script() if code is None else b""
                    namespace = become(descriptors, fields[0], fields[2:2 + count], fields[2 + count:])
                    tell("began", number, os.getpid())
                    control.close()
                    return code, source, namespace
                except BaseException as error:
                    try:
                        tell("failed", number, error)
                    finally:
                        os._exit(1)
            for descriptor in descriptors:
                os.close(descriptor)
            if child:
                try:
                    os.setpgid(child, child)
                except OSError:
                    # It did so itself, or is over.
                    pass
                running[child] = number

    try:
        run = until_a_fork()
    except BaseException:
        # The lab is gone, or this file is wrong: nothing may be left behind.
        stop_all()
    # Only a fork gets here.
    status = execute(*run)
    end_run(status)
    sys.exit(status)


import sys  # noqa: E402

mode, *needed = sys.argv[2].split()
serve(sys.argv[3], mode, needed)
