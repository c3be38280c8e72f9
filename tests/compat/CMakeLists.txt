# Compatibility tests: data directories and programs of earlier releases.
