"""Builds the agent from the current templates of a source tree."""

import re
import shutil
import sys
from pathlib import Path

from finding import AGENT, LIBRARY_FOLDER, PLACEHOLDERS, SOURCE_FILE
from run import as_program


def fill_in_template(template: Path, folder: Path) -> str:
    """Replaces the placeholders as `make` would."""
    values = {**PLACEHOLDERS, "FENCEAGENTSLIBDIR": str(folder)}
    if not shutil.which(values.get("PYTHON", "").split(" ")[0]):
        values["PYTHON"] = sys.executable
    text = template.read_text("utf-8", "surrogateescape")
    for name, value in values.items():
        text = text.replace(f"@{name}@", value)
    unknown = re.search(r"^(?!\s*#).*(@[A-Z][A-Z0-9_]+@)", text, re.MULTILINE)
    if unknown:
        raise LookupError(f"{template} has the unknown placeholder {unknown[1]}")
    if "perl" in text.partition("\n")[0]:
        return text
    version = f'RELEASE_VERSION="{values["RELEASE_VERSION"]}"; BUILD_DATE=""; REDHAT_COPYRIGHT=""'
    return text.replace("\n#END_VERSION_GENERATION", "\n" + version)


def from_tree(name: str, folder: Path) -> Path:
    """Builds the agent that a tree, its template or TREE/NAME stands for. Any other program runs as it is."""
    path, agent = Path(name).resolve(), folder / Path(AGENT).name
    root = next((it for it in [path, *path.parents] if (it / SOURCE_FILE).is_file()), None)
    if root is None or (root / agent.name == path and path.is_file()):
        return as_program(name, folder)
    source = root / SOURCE_FILE
    if path not in (root, root / agent.name, source, source.parent):
        return as_program(name, folder)
    if source.read_bytes().startswith(b"\x7fELF"):
        agent.symlink_to(source)
        return agent
    # In this order, a template replaces the file that was once built from it.
    for template in sorted((root / LIBRARY_FOLDER).glob("*.py")):
        try:
            text = fill_in_template(template, folder)
        except LookupError as error:
            text = f"raise ImportError({str(error)!r})"
        (folder / template.name.replace(".py.py", ".py")).write_text(text, "utf-8", "surrogateescape")
    agent.write_text(fill_in_template(source, folder), "utf-8", "surrogateescape")
    agent.chmod(0o700)
    return agent
