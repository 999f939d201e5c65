# Prints "same" if two versions of a Python file differ only in help texts, and in the imports that those texts need.
#
# The argument is JSON: for each version, its path and the texts that differ between two copies of that version.
# Nothing of the files is run.
import ast
import json
import sys
import warnings
from typing import Any, List, Optional, Set

# The tables from which ClusterLabs' library makes the metadata, and the keys whose values are written for people.
TABLES = ("all_opt", "docs")
HELP_KEYS = ("help", "shortdesc", "longdesc", "vendorurl")
# A help text may contain the name of the program, as in `"{} is an agent".format(os.path.basename(__file__))`.
HELP_MODULES = {"os", "sys"}
HELP_NAMES = HELP_MODULES | {"format", "path", "basename", "argv", "__file__"}


def names_in(node: ast.AST) -> Set[str]:
    return {getattr(it, "id", "") or getattr(it, "attr", "") for it in ast.walk(node)} - {""}


def is_help(key: Any, value: ast.AST) -> bool:
    # Before Python 3.9, the key of a subscript is wrapped.
    key = key.value if type(key).__name__ == "Index" else key
    is_constant = type(key).__name__ in ("Constant", "Str")
    return is_constant and ast.literal_eval(key) in HELP_KEYS and names_in(value) <= HELP_NAMES


class HelpRemover(ast.NodeTransformer):
    """Removes the help texts from a module. What is left decides what the agent does."""

    def visit_Assign(self, node: ast.Assign) -> Optional[ast.AST]:
        target = table = node.targets[0]
        while isinstance(table, ast.Subscript):
            table = table.value
        if len(node.targets) > 1 or getattr(table, "id", None) not in TABLES:
            return node
        if isinstance(target, ast.Subscript) and is_help(target.slice, node.value):
            return None
        for part in ast.walk(node.value):
            if isinstance(part, ast.Dict):
                entries = [entry for entry in zip(part.keys, part.values) if not is_help(*entry)]
                part.keys, part.values = [key for key, _ in entries], [value for _, value in entries]
        return node


def code_without_help(path: str, volatile: List[str]) -> str:
    with open(path, "rb") as file:
        tree = HelpRemover().visit(ast.parse(file.read(), path))

    unused = HELP_MODULES - names_in(tree)
    for node in [node for node in tree.body if isinstance(node, ast.Import)]:
        node.names = [alias for alias in node.names if alias.asname or alias.name not in unused]
        if not node.names:
            tree.body.remove(node)

    code = ast.dump(tree)
    for text in filter(None, volatile):
        code = code.replace(text, "\0")
    return code


warnings.simplefilter("ignore")
new, old = (code_without_help(*version) for version in json.loads(sys.argv[1]))
print("same" if new == old else "different")
