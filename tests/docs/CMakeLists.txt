# Tests of the manual: its shell examples and its links.
