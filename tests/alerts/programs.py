"""Makes the programs that feed alerts importable."""

import sys
from pathlib import Path

MODULES = Path(__file__).resolve().parents[2] / "modules"
FOLDERS = "instance-exporter scheduler shared/collector/audit shared/collector/watch shared/common/http shared/common/metrics"
sys.path += [str(MODULES / folder) for folder in FOLDERS.split()]
