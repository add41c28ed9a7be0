"""Sets the wall clock of the programs that a test starts, also while they run."""

import struct
import time
from pathlib import Path

from harness.preloading import preloading_wrapper


class ShiftedClock:
    def __init__(self, folder: Path) -> None:
        self._path = folder / "clock-shift"
        self._path.write_bytes(bytes(8))
        self.shift_s = 0
        self.wrapper = preloading_wrapper("shifted_clock", folder, SHIFTED_CLOCK_FILE=self._path)

    def jump(self, seconds: int) -> None:
        self.shift_s += seconds
        with open(self._path, "r+b") as file:
            file.write(struct.pack("q", self.shift_s))

    def now(self) -> float:
        return time.time() + self.shift_s
