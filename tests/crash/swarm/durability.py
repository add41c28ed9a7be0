"""What a restart must bring back, as docs/durability.md promises it."""

from swarm.model import Image, Model


class Durability:
    """Follows the log and the snapshots of one server process.

    With the log on, a restart brings back the model itself. With the log off it brings back
    `saved`, the image of the last snapshot. That image records while a newer snapshot may replace
    it without the test knowing when.
    """

    def __init__(self, model, logged, on_disk=None):
        self.model = model
        self.saved = None if logged else Image(model)
        self.saves_by_itself = False
        if on_disk is not None:  # The process has not read the data set of its directory.
            self.saved.states = Image(on_disk).states

    @property
    def logged(self):
        return self.saved is None

    def allow_snapshot(self):
        """From now until the next completed snapshot, the server may make one at any moment."""
        if self.saved:
            self.saved.record()

    def allow_snapshots_for_good(self):
        self.saves_by_itself = True
        self.allow_snapshot()

    def begin_snapshot(self):
        self.allow_snapshot()
        return Image(self.model).record()

    def complete_snapshot(self, image):
        image.stop()
        if self.saved:
            self.saved.stop()
            self.saved = image
            if self.saves_by_itself:
                image.record()

    def turn_log_off(self):
        """The log ends a moment after the command, so its last state is not known exactly."""
        if self.logged:
            self.saved = Image(self.model).record()

    def complete_log(self):
        """The log is on, and the rewrite that it needed has ended."""
        if self.saved:
            self.saved.stop()
            self.saved = None

    def on_disk(self, saved_at_stop=False) -> Model:
        """The contents of the data directory after the process has ended."""
        return self.model.copy() if self.logged or saved_at_stop else self.saved.restored()
