"""Finds the mutants of a C source, with libclang: the bugs of one line that scripts/mutants.py plants."""
import dataclasses
import re
from typing import Any, Iterator

from clang.cindex import CursorKind, Index  # type: ignore[import]

import profiles

COMPARISONS = {"<": "<=", "<=": "<", ">": ">=", ">=": ">", "==": "!=", "!=": "=="}
NEUTRAL_OPERANDS = {"&&": "1", "||": "0"}
NARROWER_TYPES = {"uint64_t": "uint32_t", "int64_t": "int32_t", "off_t": "uint32_t"}
STATEMENTS = {CursorKind.CALL_EXPR, CursorKind.BINARY_OPERATOR, CursorKind.COMPOUND_ASSIGNMENT_OPERATOR,
              CursorKind.UNARY_OPERATOR, CursorKind.BREAK_STMT, CursorKind.CONTINUE_STMT}
# Assertions and planted bugs are no behaviour of the product.
NO_BEHAVIOUR = re.compile(r"(if \()?\(?(CHECK\w*|static_assert|(S3_)?PLANTED|SWITCHED_OFF)\((?!.*\|\|)|"
                          r"!((S3_)?PLANTED|SWITCHED_OFF)\(\w+\)$")
# Without such a call memory leaks, which only the build with sanitizers notices.
RELEASE = re.compile(r"(\w+_)?(free|unref|decref|fini|destroy)\(")


@dataclasses.dataclass(frozen=True, order=True)
class Mutant:
    path: str
    line: int
    start: int  # the bytes of the source that are replaced
    end: int
    replacement: str
    description: str = dataclasses.field(compare=False)

    def source(self) -> bytes:
        original = (profiles.ROOT / self.path).read_bytes()
        return original[:self.start] + self.replacement.encode() + original[self.end:]


class Source:
    def __init__(self, path: str) -> None:
        self.path = path
        self.content = (profiles.ROOT / path).read_bytes()

    def text(self, node: Any) -> str:
        return " ".join(self.content[node.extent.start.offset:node.extent.end.offset].decode().split())

    def mutant(self, start: int, end: int, replacement: str, description: str) -> Mutant:
        return Mutant(self.path, self.content.count(b"\n", 0, start) + 1, start, end, replacement, description)

    def replace(self, node: Any, replacement: str, description: str) -> Mutant:
        return self.mutant(node.extent.start.offset, node.extent.end.offset, replacement, description)

    def operator(self, node: Any) -> str:
        """Empty unless the node is a binary operator that stands in the source, and not in a macro."""
        if node.kind != CursorKind.BINARY_OPERATOR:
            return ""
        left, right = node.get_children()
        between = self.content[left.extent.end.offset:right.extent.start.offset].decode()
        return re.sub(r"/\*.*?\*/", "", between, flags=re.DOTALL).strip()

    def drop_condition(self, node: Any, constant: str) -> Iterator[Mutant]:
        if self.operator(node) not in NEUTRAL_OPERANDS and not NO_BEHAVIOUR.match(self.text(node)):
            truth = "false" if constant == "0" else "true"
            yield self.replace(node, constant, f"`{self.text(node)}` is always {truth}")

    def drop_statement(self, node: Any) -> Iterator[Mutant]:
        text = self.text(node)
        if node.kind in STATEMENTS and not NO_BEHAVIOUR.match(text) and not RELEASE.match(text):
            yield self.replace(node, "(void)0", f"`{text}` is dropped")

    def narrow(self, node: Any) -> Iterator[Mutant]:
        for child in list(node.get_children())[:1]:
            if child.kind == CursorKind.TYPE_REF and node.type.get_pointee().get_size() < 0:
                if narrower := NARROWER_TYPES.get(self.text(child)):
                    yield self.replace(child, narrower, f"`{self.text(node)}` has {narrower}")

    def mutants_at(self, node: Any) -> Iterator[Mutant]:
        children = list(node.get_children())
        operator = self.operator(node)
        if operator in COMPARISONS:
            changed = COMPARISONS[operator]
            yield self.mutant(children[0].extent.end.offset, children[1].extent.start.offset, f" {changed} ",
                              f"`{self.text(node)}` has {changed}")
        elif operator in NEUTRAL_OPERANDS:
            for operand in children:
                yield from self.drop_condition(operand, NEUTRAL_OPERANDS[operator])
        elif node.kind == CursorKind.IF_STMT:
            yield from self.drop_condition(children[0], "0")
        elif node.kind == CursorKind.COMPOUND_STMT:
            for statement in children:
                yield from self.drop_statement(statement)
        elif node.kind in (CursorKind.FOR_STMT, CursorKind.WHILE_STMT):
            yield from self.drop_statement(children[-1])
        elif node.kind in (CursorKind.VAR_DECL, CursorKind.CSTYLE_CAST_EXPR):
            yield from self.narrow(node)

    def mutants_below(self, node: Any) -> Iterator[Mutant]:
        if not NO_BEHAVIOUR.match(self.text(node)):
            yield from self.mutants_at(node)
            for child in node.get_children():
                yield from self.mutants_below(child)


def mutants_of(path: str) -> list[Mutant]:
    flags = [word for word in profiles.compilations()[path][0].words if word.startswith(("-I", "-D", "-std"))]
    unit = Index.create().parse(str(profiles.ROOT / path), flags)
    source = Source(path)
    functions = [node for node in unit.cursor.get_children()
                 if node.kind == CursorKind.FUNCTION_DECL and node.location.file.name == unit.spelling]
    return sorted({mutant for function in functions for mutant in source.mutants_below(function)})
