"""Compares two answers of answer.py."""
import math
import re
import struct

NUMBER = re.compile(r"(-?\d+\.\d+(?:E-?\d+)?)")


def same_value(one, other, type):
    """Doubles may differ in their last digits. Before version 19, Java prints some floats with a digit too many."""
    if one == other or one is None or other is None or type not in ("float", "double"):
        return one == other
    if type == "float":
        return struct.pack("f", float(one)) == struct.pack("f", float(other))
    parts = NUMBER.split(one), NUMBER.split(other)
    return len(parts[0]) == len(parts[1]) and all(
        a == b or (n % 2 == 1 and math.isclose(float(a), float(b), rel_tol=1e-14))
        for n, (a, b) in enumerate(zip(*parts)))


def shape(type):
    """A type without what it says of NULLs."""
    if isinstance(type, list):
        return [shape(item) for item in type]
    if isinstance(type, dict):
        return {key: shape(value) for key, value in type.items() if "null" not in key.lower()}
    return type


def difference(spark, eider):
    """The worst way in which they differ, or None."""
    if "error" in spark or "error" in eider:
        if any(vague in eider.get("error", "") for vague in ("INTERNAL_ERROR", "[INVALID_INPUT]")):
            return "internal"
        return None if "error" in spark and "error" in eider else "answered" if "error" in spark else "refused"
    names, types, nulls = (zip(ours, theirs) for ours, theirs in zip(zip(*spark["columns"]), zip(*eider["columns"])))
    types = list(types)
    if len(spark["columns"]) != len(eider["columns"]) or any(shape(a) != shape(b) for a, b in types):
        return "type"
    if len(spark["rows"]) != len(eider["rows"]) or not all(
            same_value(a, b, type) for rows in zip(spark["rows"], eider["rows"])
            for a, b, (type, _) in zip(*rows, types)):
        return "value"
    if any(a != b for a, b in names):
        return "name"
    return "nullability" if any(a != b for a, b in [*nulls, *types]) else None
