# Makes an interpreter run the code that `instrument.py` has compiled, and notes the points that it reaches.
#
# The points go into a file that is mapped into memory, so they are there even if the agent is killed. After them
# come the exceptions that it has caught, which `caught.rs` reads.

# For the type checker only: a script sees the modules that it imports, and no others.
TYPE_CHECKING = False
if TYPE_CHECKING:
    from types import CodeType, TracebackType
    from typing import Any


class LineFollower:
    """It does nothing unless the variable FENCELAB_SOURCES names the files of compiled code."""

    CAPACITY = 1 << 20
    CAUGHT_BYTES = 1 << 16
    # The messages of other exceptions may quote a secret, in a form that cannot be masked.
    QUOTED = (NameError, UnboundLocalError, AttributeError, TypeError, IndexError, KeyError, ZeroDivisionError)
    # A decision that is forced more often may keep a loop from ending.
    MOST_FORCED = 64

    def __init__(self) -> None:
        import sys

        there_at_start = set(sys.modules)
        import marshal
        import mmap
        import os
        for name in set(sys.modules) - there_at_start:
            del sys.modules[name]

        self.forced, self.times_forced = 0, 0
        self.exc_info = sys.exc_info
        self.trace_path = os.environ.get("FENCELAB_TRACE")
        self.caught = b""
        self.caught_area = memoryview(bytearray(self.CAUGHT_BYTES))
        self.map_file, self.real_path = mmap.mmap, os.path.realpath
        self.codes: "dict[str, tuple[bytes, CodeType]]" = {}
        for name in filter(None, os.environ.get("FENCELAB_SOURCES", "").split("\n")):
            with open(name, "rb") as file:
                path, source, code = marshal.loads(file.read())
            self.codes[self.real_path(path)] = source, code
        if self.codes:
            self.use(memoryview(bytearray(4 * self.CAPACITY)).cast("I"), 0)
            self.add_functions(sys.modules["builtins"])
            self.replace_libraries(sys.modules["_frozen_importlib_external"].SourceFileLoader)

    # Makes `points` the list of reached points, of which the first `count` places are taken.
    def use(self, points: memoryview, count: int) -> None:
        self.points, self.next_place = points, iter(range(count, 1 << 62)).__next__

    # Defines the functions that the compiled code calls. A decision has one point for each outcome: true and false
    # for a branch, and "on", "off", true, false or None, and anything else for a result.
    def add_functions(self, builtins: "Any") -> None:
        def reach(point: int) -> None:
            try:
                self.points[self.next_place()] = point
            except IndexError:
                self.forget_repetitions(point)

        def branch(value: "Any", point: int) -> "Any":
            if self.forced and self.forces(point + 1 if value else point):
                value = not value
            reach(point if value else point + 1)
            return value

        def result(value: "Any", point: int) -> "Any":
            if type(value) is str:
                outcome = {"on": 0, "off": 1}.get(value.lower(), 4)
            else:
                outcome = 2 if value is True else 3 if value is False or value is None else 4
            if outcome < 4 and self.forces(point + (outcome ^ 1)):
                return opposite(value)
            reach(point + outcome)
            return value

        def catch(point: int) -> None:
            reach(point)
            self.note_exception(point)

        builtins.__fencelab_catch__ = catch
        builtins.__fencelab_reach__, builtins.__fencelab_branch__, builtins.__fencelab_result__ = reach, branch, result

    def note_exception(self, handler: int) -> None:
        _, error, trace = self.exc_info()
        if not isinstance(error, Exception):
            return

        text = type(error).__name__
        if type(error) in self.QUOTED and error.args and type(error.args[0]) is str and error.args[0].isprintable():
            text += ": " + error.args[0]
        fields = [str(handler), text]
        while trace is not None:
            fields.append("%s:%s" % (trace.tb_lineno, trace.tb_frame.f_code.co_filename))
            trace = trace.tb_next

        note = "\t".join(fields).encode("utf-8", "replace") + b"\n"
        caught = self.caught + note
        if note not in self.caught and len(caught) <= self.CAUGHT_BYTES:
            self.caught = caught
            self.caught_area[:len(caught)] = caught

    def forces(self, outcome: int) -> bool:
        if outcome != self.forced:
            return False
        self.times_forced += 1
        return self.times_forced <= self.MOST_FORCED

    # Makes room when the list is full: it keeps each point once, and then adds `last`.
    def forget_repetitions(self, last: int) -> None:
        kept = [*dict.fromkeys(self.points), last]
        self.points.cast("B")[:] = bytes(4 * self.CAPACITY)
        for place, point in enumerate(kept):
            self.points[place] = point
        self.use(self.points, len(kept))

    def replace_libraries(self, loader: "Any") -> None:
        get_code = loader.get_code
        loader.get_code = lambda own, name: self.code_of(own.path) or get_code(own, name)

    def code_of(self, path: str) -> "CodeType | None":
        """Returns the code that notes the points of a file, unless the file is unknown or has been edited since."""
        source, code = self.codes.get(self.real_path(path), (None, None)) if self.codes else (None, None)
        if code is None:
            return None
        with open(path, "rb") as file:
            return code if file.read() == source else None

    def begin_run(self) -> None:
        """Goes on in the file of this run. What the shared libraries have run so far belongs to each run."""
        if self.codes:
            # An agent runs in the folder of its run, but a user's own command does not.
            with open(self.trace_path or ".fencelab-lines", "r+b") as file:
                # The file is empty, or names the outcome that an experiment forces.
                self.forced = memoryview(file.read(4).ljust(4, b"\0")).cast("I")[0]
                file.truncate(4 * self.CAPACITY + self.CAUGHT_BYTES)
                area = memoryview(self.map_file(file.fileno(), 0))
            points, self.caught_area = area[:4 * self.CAPACITY].cast("I"), area[4 * self.CAPACITY:]
            self.caught_area[:len(self.caught)] = self.caught
            count = self.next_place()
            points[:count] = self.points[:count]
            self.use(points, count)


def opposite(value: "Any") -> "Any":
    if type(value) is not str:
        return not value
    other = "off" if value.lower() == "on" else "on"
    return other.upper() if value.isupper() else other.title() if value.istitle() else other


def hide_own_frames(error: BaseException) -> None:
    """Makes the interpreter report an error of the script without the frames that have started it."""
    import sys

    trace = error.__traceback__
    while trace is not None and trace.tb_frame.f_code.co_filename == "<string>":
        trace = trace.tb_next
    report = sys.excepthook

    def hook(kind: type, value: BaseException, _: "TracebackType | None") -> None:
        sys.excepthook = report
        sys.last_traceback = trace
        report(kind, value.with_traceback(trace), trace)

    sys.excepthook = hook


def become_script(script: str, arguments: "list[str]") -> "dict[str, Any]":
    """Returns the namespace of `__main__` as the interpreter sets it up for a script."""
    import sys

    sys.argv = [script] + arguments
    if hasattr(sys, "orig_argv"):
        sys.orig_argv = sys.orig_argv[:sys.orig_argv.index("-c")] + sys.argv  # novermin
    main = sys.modules["__main__"]
    name, annotations = "__main__", main.__dict__.get("__annotations__")
    main.__dict__.clear()
    main.__dict__.update(__name__=name, __doc__=None, __package__=None, __spec__=None, __file__=script,
                         __builtins__=sys.modules["builtins"], __cached__=None,
                         __loader__=sys.modules["_frozen_importlib_external"].SourceFileLoader(name, script))
    if annotations is not None:
        main.__dict__["__annotations__"] = {}
    return main.__dict__


def run_cold(script: str, arguments: "list[str]") -> None:
    """Runs a script in this new interpreter."""
    import sys

    follower = LineFollower()
    follower.begin_run()
    if not (sys.flags.isolated or getattr(sys.flags, "safe_path", False)):
        sys.path[0] = follower.real_path(script).rpartition("/")[0] or "/"
    try:
        with open(script, "rb") as file:
            # An ordinary start shows the warnings of the compiler, too.
            code = compile(file.read(), script, "exec", dont_inherit=True)
        exec(follower.code_of(script) or code, become_script(script, arguments))
    except BaseException as error:
        hide_own_frames(error)
        raise
