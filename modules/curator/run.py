"""Runs Curator.

run.py PRODUCT ARGUMENT…    PRODUCT is elasticsearch or opensearch; the arguments are Curator's own
"""

import sys

import yaml

# PyYAML asks which loader reads a file; this program does not say.
load = yaml.load
yaml.load = lambda text, Loader=yaml.SafeLoader: load(text, Loader=Loader)

if sys.argv.pop(1) == "opensearch":
    # Curator refuses versions that it does not know. The first OpenSearch was Elasticsearch 7.10.2.
    import curator.utils

    curator.utils.get_version = lambda client: (7, 10, 2)

from curator.cli import cli  # noqa: E402

cli()
