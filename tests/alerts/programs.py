"""Makes the programs that feed alerts importable."""

import sys
from pathlib import Path

MODULES = Path(__file__).resolve().parents[2] / "modules"
sys.path += [str(MODULES / module) for module in ("instance-exporter", "scheduler")]
sys.path += [str(MODULES / "shared/collector" / fragment) for fragment in ("audit", "watch")]
sys.path += [str(MODULES / "shared/common" / fragment) for fragment in ("http", "metrics")]
