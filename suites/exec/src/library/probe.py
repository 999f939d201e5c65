# Runs a script as its interpreter would, and notes where it looks for modules, and which files it has loaded.
#
# A library is a single module from outside the interpreter's own folders, or one whose name begins with "fencing".
# The arguments are the script, the file for the notes, and the modules that must not be imported outside a sandbox.
# A note is a kind and a value, each followed by NUL.
import os
import sys


class ImportWatch:
    """Sees each import before the real finders do, and finds nothing itself."""

    def __init__(self, result: str, forbidden: "list[str]") -> None:
        self.result = result
        self.forbidden = forbidden
        self.folders = set(sys.path)
        self.files = {result}

    def audit(self, event: str, arguments: "tuple[object, ...]") -> None:
        if event != "open":
            return
        path, _, flags = arguments
        if isinstance(path, str) and isinstance(flags, int) and not flags & (os.O_WRONLY | os.O_RDWR):
            self.files.add(os.path.abspath(path))

    def note(self, kind: str, *values: str) -> None:
        with open(self.result, "ab") as output:
            output.writelines(os.fsencode(kind + "\0" + value + "\0") for value in values)

    def note_folders(self) -> None:
        for folder in sys.path:
            if isinstance(folder, str) and folder not in self.folders:
                self.folders.add(folder)
                self.note("folder", os.path.abspath(folder))

    def find_spec(self, name: str, path: object = None, target: object = None) -> None:
        self.note_folders()
        if name in self.forbidden:
            self.note("forbidden", name)
            # The script could catch an exception, and go on.
            os._exit(1)


def note_modules(watch: ImportWatch, standard: "set[str]") -> None:
    watch.note("module", *(name for name, module in list(sys.modules.items()) if module is not None))
    for name, module in sorted(sys.modules.items()):
        # Asking a module for an attribute could run its code.
        file = vars(module).get("__file__") if type(module) is type(sys) else None
        if not isinstance(file, str) or name == "__main__":
            continue
        watch.files.add(os.path.abspath(file))
        if "." in name:
            continue
        is_single = os.path.basename(file).startswith(name + ".")
        if name.startswith("fencing") or (is_single and os.path.dirname(file) not in standard):
            watch.note("library", os.path.abspath(file))


def note_files(watch: ImportWatch, preloaded: "set[str]") -> None:
    standard = tuple(os.path.dirname(file) + "/" for file in (os.__file__, os.path.realpath(os.__file__)))
    files = set()
    for file in watch.files - preloaded - {watch.result}:
        # Whether Python has read a module or its cache must make no difference.
        folder, is_cache, name = file.partition("/__pycache__/")
        source = folder + "/" + name.split(".")[0] + ".py" if is_cache else file
        if "-packages/" in source or not (source.startswith(standard) or "/lib-dynload/" in source):
            files.add(source)
    watch.note("file", *files)


def run(script: str, watch: ImportWatch) -> None:
    given = {os.path.abspath(folder) for folder in os.environ.get("PYTHONPATH", "").split(":") if folder}
    standard = set(sys.path) - given - {""}
    sys.argv = [script]
    if sys.path[:1] == [""]:
        sys.path[0] = os.path.dirname(os.path.realpath(script))
    main = vars(sys.modules["__main__"])
    main["__file__"] = script
    with open(script, "rb") as source:
        code = compile(source.read(), script, "exec")

    preloaded = {getattr(module, "__file__", None) or "" for module in list(sys.modules.values())}
    # Python has this since 3.8.
    if hasattr(sys, "addaudithook"):
        sys.addaudithook(watch.audit)  # novermin
    sys.meta_path.insert(0, watch)
    try:
        exec(code, main)
    finally:
        watch.note_folders()
        note_modules(watch, standard)
        note_files(watch, preloaded)


run(sys.argv[2], ImportWatch(sys.argv[3], sys.argv[4].split()))
