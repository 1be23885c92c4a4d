"""Publishes the metrics of an instance. The exporter of its host serves them for two minutes."""

import json
import os
from typing import Dict, Iterable, Tuple

# A name, which gets the prefix `es_cluster_`, with its labels and its value.
Metric = Tuple[str, Dict[str, str], float]


def publish(run_folder: str, metrics: Iterable[Metric]) -> None:
    path = os.path.join(run_folder, "metrics.json")
    with open(path + ".new", "w", encoding="utf-8") as file:
        json.dump(list(metrics), file)
    # The exporter may have another user.
    os.chmod(path + ".new", 0o644)
    os.replace(path + ".new", path)
