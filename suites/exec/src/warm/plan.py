# What an interpreter may import once for many runs of a script. Found out in forks, so that nothing of it stays behind.
#
# A module is clean if its import does nothing that another process, another environment or another moment could see
# differently. Clean modules are shared; any other is imported anew by each run, and its own imports are looked at in
# turn.

# For the type checker only: a script sees the modules that it imports, and no others.
TYPE_CHECKING = False
if TYPE_CHECKING:
    import ast
    from types import FrameType, ModuleType
    from typing import Any, Callable

# Functions that tell one process or moment from another, or leave a mark that a fork does not keep.
TELLING = {
    "time": {"time", "time_ns", "monotonic", "monotonic_ns", "perf_counter", "perf_counter_ns", "process_time",
             "process_time_ns", "thread_time", "thread_time_ns", "clock_gettime", "clock_gettime_ns", "localtime",
             "gmtime", "ctime", "asctime", "strftime", "sleep"},
    "posix": {"getpid", "getppid", "getpgid", "getpgrp", "getsid", "getcwd", "getcwdb", "chdir", "fchdir", "urandom",
              "getrandom", "times", "putenv", "unsetenv", "setpgid", "setsid", "fork", "forkpty", "posix_spawn",
              "posix_spawnp", "system", "pipe", "pipe2", "openpty", "write", "umask", "nice"},
    "builtins": {"print", "input", "breakpoint"},
    "_warnings": {"warn", "warn_explicit"},
    "_thread": {"start_new_thread", "start_new", "start_joinable_thread"},
    "_signal": {"signal", "alarm", "setitimer", "set_wakeup_fd", "pthread_sigmask"},
    "_posixsubprocess": {"fork_exec"},
}
# The moment an object of the type is asked for.
MOMENTS = {"now", "utcnow", "today"}
# Events of sys.audit that reach out of the process.
REACHING = ("socket.", "subprocess.", "os.system", "os.exec", "os.fork", "os.posix_spawn")
# The functions of `socket` that ask the resolver. Python has no audit events for them before 3.8.
LOOKUPS = ("getaddr", "gethost", "getname", "getserv")
# Modules whose only such state each run makes anew: the seed, and the time from which log records count.
RENEWED = {"random", "logging"}
# Modules that only find out what the machine can do. The first binds a socket to see whether there is IPv6, and in
# Python 3.6 the second asks ldconfig for a library.
PROBING = {"urllib3.util.connection", "uuid"}


# A step is ("import", level, module, names) or ("path", method, arguments).
def leading(source: "str | bytes", filename: str) -> "list[tuple[Any, ...]]":
    """The imports and changes of sys.path before the first statement that does anything else."""
    import ast

    def inert(node: "ast.AST") -> bool:
        return not any(type(part).__name__ in ("Call", "Await", "NamedExpr") for part in ast.walk(node))

    def imports(node: "ast.AST") -> "list[tuple[Any, ...]] | None":
        if isinstance(node, ast.Import):
            return [("import", 0, alias.name, ()) for alias in node.names]
        if isinstance(node, ast.ImportFrom):
            return [("import", node.level, node.module or "", tuple(alias.name for alias in node.names))]
        return None

    def path_change(node: "ast.AST") -> "tuple[Any, ...] | None":
        if not (isinstance(node, ast.Expr) and isinstance(node.value, ast.Call)):
            return None
        call = node.value
        if call.keywords or not (isinstance(call.func, ast.Attribute) and call.func.attr in ("append", "insert")):
            return None
        if ast.dump(call.func.value) != ast.dump(ast.parse("sys.path", mode="eval").body):
            return None
        try:
            return ("path", call.func.attr, tuple(ast.literal_eval(argument) for argument in call.args))
        except ValueError:
            return None

    steps = []
    for node in ast.parse(source, filename).body:
        found, change = imports(node), path_change(node)
        if found is not None:
            steps += found
        elif change is not None:
            steps.append(change)
        elif isinstance(node, ast.Try):
            parts = [imports(part) for part in node.body]
            if None in parts:
                break
            steps += [step for part in parts for step in part or ()]
        elif isinstance(node, ast.FunctionDef):
            if node.decorator_list or not inert(node.args):
                break
        elif isinstance(node, ast.Assign):
            if not inert(node) or not all(isinstance(target, ast.Name) for target in node.targets):
                break
        elif not (isinstance(node, ast.Expr) and type(node.value).__name__ in ("Constant", "Str")):
            break
    return steps


def change_path(method: str, arguments: "tuple[Any, ...]") -> None:
    import sys
    getattr(sys.path, method)(*arguments)


def imitate_audit_events(hook: "Callable[[str, tuple[Any, ...]], None]") -> None:
    """Reports each file and folder that is opened, as Python does by itself from 3.8 on."""
    import builtins
    import io
    import os

    # A function would become a method if a class stores it, as one of pathlib does.
    class Reporting:
        def __init__(self, function: "Any") -> None:
            self.function = function

        def __call__(self, *arguments: "Any", **keywords: "Any") -> "Any":
            path = arguments[0] if arguments else keywords.get("file", keywords.get("path", "."))
            mode = arguments[1] if len(arguments) > 1 else keywords.get("mode")
            hook("open", (os.fspath(path) if isinstance(path, os.PathLike) else path, mode))
            return self.function(*arguments, **keywords)

    for module, name in ((builtins, "open"), (io, "open"), (os, "open"), (os, "listdir"), (os, "scandir")):
        setattr(module, name, Reporting(getattr(module, name)))


class Trial:
    """Imports what the script would, and notes which module does anything that is not the same in every run."""

    # The modules that each module imports.
    edges: "dict[str | None, set[str]]"
    # The modules that have done such a thing, each with the first reason.
    marks: "dict[str | None, str]"

    def __init__(self) -> None:
        self.edges = {}
        self.marks = {}

    # Blames the innermost module whose top level is running.
    def mark(self, frame: "FrameType | None", why: str) -> None:
        while frame is not None:
            if frame.f_code.co_name == "<module>" and frame.f_globals.get("__name__") != __name__:
                self.marks.setdefault(frame.f_globals.get("__name__"), why)
                return
            frame = frame.f_back

    def watch(self) -> None:
        """Hooks imports, calls, audit events and sys.argv, from here on until the end of this process."""
        import builtins
        import os
        import sys

        trial = self
        real_import, bootstrap = builtins.__import__, sys.modules["_frozen_importlib"]
        real_gcd = bootstrap._gcd_import
        streams = []
        for stream in (sys.stdin, sys.stdout, sys.stderr):
            streams += [stream, stream.buffer, getattr(stream.buffer, "raw", stream.buffer)]
        environment = {id(part.__code__) for part in vars(type(os.environ)).values() if hasattr(part, "__code__")}

        def edge(importer: "str | None", name: str) -> None:
            trial.edges.setdefault(importer, set()).add(name)
            if name == "__main__" and importer != "__main__":
                trial.marks.setdefault(importer, "imports __main__")

        def import_(
            name: str, globals: "Any" = None, locals: "Any" = None, fromlist: "Any" = (), level: int = 0
        ) -> "ModuleType":
            result = real_import(name, globals, locals, fromlist, level)
            context = globals or {}
            absolute = name
            if level:
                package = context.get("__package__") or context.get("__name__", "").rpartition(".")[0]
                for _ in range(level - 1):
                    package = package.rpartition(".")[0]
                absolute = package + "." + name if name else package
            importer = context.get("__name__")
            edge(importer, absolute)
            for part in fromlist or ():
                if absolute + "." + str(part) in sys.modules:
                    edge(importer, absolute + "." + part)
            return result

        def gcd(name: str, package: "str | None" = None, level: int = 0) -> "ModuleType":
            result: ModuleType = real_gcd(name, package, level)
            frame: FrameType | None = sys._getframe(1)
            while frame is not None and frame.f_code.co_name != "<module>":
                frame = frame.f_back
            if frame is not None:
                edge(frame.f_globals.get("__name__"), result.__name__)
            return result

        def profile(frame: "FrameType", event: str, what: "Any") -> None:
            if event == "c_call":
                name, owner = getattr(what, "__name__", ""), getattr(what, "__self__", None)
                if name in TELLING.get(getattr(what, "__module__", None) or "", ()):
                    trial.mark(frame, "calls " + name)
                elif name in MOMENTS and isinstance(owner, type):
                    trial.mark(frame, "calls " + name)
                elif getattr(what, "__module__", None) == "_socket" and name.startswith(LOOKUPS):
                    trial.mark(frame, "calls " + name)
                elif any(owner is stream for stream in streams):
                    trial.mark(frame, "uses a standard stream")
            elif event == "call":
                code = frame.f_code
                if id(code) in environment:
                    trial.mark(frame, "uses the environment")
                elif code.co_name == "__init__" and frame.f_globals.get("__name__") == "socket":
                    trial.mark(frame, "makes a socket")
                elif code.co_name == "__init__" and frame.f_globals.get("__name__") == "random":
                    if type(frame.f_locals.get("self")).__name__ != "SystemRandom":
                        trial.mark(frame, "makes random numbers")

        def audit(event: str, arguments: "tuple[Any, ...]") -> None:
            if event.startswith(REACHING):
                trial.mark(sys._getframe(1), event)
            elif event in ("open", "os.listdir", "os.scandir") and arguments:
                path, mode = arguments[0], arguments[1] if len(arguments) > 1 else "r"
                written = isinstance(mode, str) and set(mode) & set("wax+")
                relative = isinstance(path, (str, bytes)) and path[:1] not in ("/", b"/")
                if relative or written:
                    trial.mark(sys._getframe(1), "opens a file")

        class Arguments(list):  # type: ignore[type-arg]
            def note(self) -> None:
                trial.mark(sys._getframe(2), "uses the arguments")

            def __getitem__(self, at: "Any") -> "Any":
                self.note()
                return list.__getitem__(self, at)

            def __iter__(self) -> "Any":
                self.note()
                return list.__iter__(self)

            def __len__(self) -> int:
                self.note()
                return list.__len__(self)

        sys.argv = Arguments(sys.argv)
        builtins.__import__ = import_
        bootstrap._gcd_import = gcd  # type: ignore[attr-defined]
        getattr(sys, "addaudithook", imitate_audit_events)(audit)
        sys.setprofile(profile)

    def unclean(self) -> "set[str | None]":
        """Those with a mark, and whoever needs one of them."""
        import sys

        unclean = {name for name in self.marks if name not in RENEWED | PROBING}
        while True:
            more = set()
            for name in set(sys.modules) | set(self.edges):
                needs = self.edges.get(name, set()) | {name.rpartition(".")[0]} - {""} if name else set()
                if name not in unclean and needs & unclean:
                    more.add(name)
            if not more:
                return unclean
            unclean |= more


def plan(steps: "list[tuple[Any, ...]]") -> "tuple[list[tuple[Any, ...]], list[str]]":
    """In order: changes of sys.path, and clean modules. Then the names of those that must not be there."""
    import builtins
    import sys

    trial = Trial()
    trial.watch()
    for kind, *step in steps:
        if kind == "path":
            change_path(*step)
        else:
            level, name, parts = step
            try:
                builtins.__import__(name, {"__name__": "__main__", "__package__": None}, None, parts, level)
            except BaseException:
                # The script will say it itself, or do without.
                pass
    sys.setprofile(None)
    unclean = trial.unclean() - {"__main__"}
    order, seen = [], set()

    # A clean module is shared as a whole. Of an unclean one, the leading imports are looked at in turn.
    def take(name: str) -> None:
        if name in seen or name == "__main__" or name not in sys.modules:
            return
        seen.add(name)
        if name not in unclean:
            order.append(("import", name))
            return
        try:
            source = sys.modules[name].__spec__.loader.get_source(name)  # type: ignore[union-attr]
            inner = leading(source, name) if source else []
        except Exception:
            return
        follow(inner, sys.modules[name].__package__ or "")

    def follow(steps: "list[tuple[Any, ...]]", package: str) -> None:
        for kind, *step in steps:
            if kind == "path":
                order.append(("path", *step))
                continue
            level, name, parts = step
            if level:
                for _ in range(level - 1):
                    package = package.rpartition(".")[0]
                name = package + "." + name if name else package
            take(name)
            for part in parts:
                take(name + "." + part)

    follow(steps, "")
    return order, sorted(name for name in unclean if name)
