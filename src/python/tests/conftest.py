"""Every test works in a folder of its own, with the small scenario and its campaigns."""

import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

os.environ["MPLBACKEND"] = "Agg"


@pytest.fixture(autouse=True)
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    for file in Path(__file__).parent.glob("*.toml"):
        shutil.copy(file, tmp_path)
    monkeypatch.chdir(tmp_path)
    # No test may reach a developer's cluster or account.
    for name in [name for name in os.environ if name.startswith(("AWS_", "RAY_")) or name.lower().endswith("_proxy")]:
        monkeypatch.delenv(name)


def command(line: str, code: int = 0) -> str:
    """Run the wheel's command; return stdout, or stderr if it is to fail."""
    ended = subprocess.run([sys.executable, "-m", "hms", *line.split()], capture_output=True, text=True, timeout=300)
    assert ended.returncode == code, ended.stderr
    return ended.stderr if code else ended.stdout


def files(folder: str) -> dict[Path, bytes]:
    found = {path.relative_to(folder): path.read_bytes() for path in Path(folder).rglob("*") if path.is_file()}
    assert found
    return found
