"""A thread's job group, description and job tags, as tags of Spark Connect, by which queries are cancelled."""
from __future__ import annotations

GROUP, DESCRIPTION, TAGS = "spark.jobGroup.id", "spark.job.description", "spark.job.tags"
ALL = "eider-job"
_DESCRIPTION_MAX = 80


def tag(kind: str, name: str) -> str:
    """In hex, since a tag cannot contain every character."""
    return f"eider-{kind}-{name.encode(errors='replace').hex()}"


def tags(properties: dict[str, str]) -> list[str]:
    found = [ALL, *(tag(TAGS, name) for name in properties.get(TAGS, "").split(",") if name)]
    if GROUP in properties:
        found.append(tag(GROUP, properties[GROUP]))
    if properties.get(DESCRIPTION):  # see src/sql/gateway/spark/job_name.c
        text = " ".join(properties[DESCRIPTION].replace(",", " ").split())[:_DESCRIPTION_MAX]
        found.append("eider-description:" + text.encode(errors="replace").decode())
    return found
