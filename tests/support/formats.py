"""Asks a ternmq which data formats it supports."""

import re
import subprocess


def read_newest_format(program):
    text = subprocess.run([program, "--help-config"], check=True, capture_output=True, text=True).stdout
    return int(re.search(r"^\| `cluster\.formats` \| a number from 0 to (\d+) ", text, re.MULTILINE).group(1))
