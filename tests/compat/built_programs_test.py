#!/usr/bin/env python3
"""The suites and benchmarks find what was built, whichever presets that were."""

import os
import tempfile
import unittest
from unittest import mock

from harness import server_process


class BuiltPrograms(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.root = folder.name
        kept = {name: value for name, value in os.environ.items()
                if name not in ("HOLDFAST_SERVER", "HOLDFAST_BUILD", "AOF_CHECK")}
        for patch in (mock.patch.object(server_process, "REPOSITORY", self.root),
                      mock.patch.dict(os.environ, kept, clear=True)):
            patch.start()
            self.addCleanup(patch.stop)

    def make(self, *path):
        path = os.path.join(self.root, "build", *path)
        os.makedirs(os.path.dirname(path), exist_ok=True)
        with open(path, "w", encoding="ascii"):
            os.chmod(path, 0o755)
        return path

    def test_nothing(self):
        self.assertIsNone(server_process.holdfast_server())
        self.assertIsNone(server_process.built("bench", "paced_load"))

    def test_the_bench_preset_alone(self):
        server = self.make("bench", "server", "holdfast-server")
        self.assertEqual(server_process.holdfast_server(), server)

    def test_a_release_server_and_benchmarks(self):
        server = self.make("release", "server", "holdfast-server")
        check = self.make("release", "tools", "aof-check")
        self.make("bench", "tools", "aof-check")
        load = self.make("bench", "bench", "paced_load")
        self.assertEqual(server_process.holdfast_server(), server)
        self.assertEqual(server_process.aof_check(), check)
        self.assertEqual(server_process.built("bench", "paced_load"), load)

    def test_the_folder_that_is_given_alone(self):
        self.make("release", "server", "holdfast-server")
        self.make("bench", "bench", "paced_load")
        os.environ["HOLDFAST_BUILD"] = os.path.dirname(
            os.path.dirname(self.make("tsan", "server", "holdfast-server")))
        self.assertIn("/tsan/", server_process.holdfast_server())
        self.assertIsNone(server_process.built("bench", "paced_load"))


if __name__ == "__main__":
    unittest.main()
