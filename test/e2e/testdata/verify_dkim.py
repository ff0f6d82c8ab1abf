"""Verifies the DKIM signatures of the emails in a directory, and prints their number.

Usage: verify_dkim.py DIRECTORY TXT_RECORD
"""
import pathlib
import sys

import dkim


def verify(message):
    return dkim.verify(message, dnsfunc=lambda name, timeout=5: sys.argv[2].encode() if name == b"news._domainkey.example.com." else None)


paths = list(pathlib.Path(sys.argv[1]).iterdir())
for path in paths:
    if not verify(path.read_bytes()):
        sys.exit(f"{path}: the signature is not valid")
for header in (b"\r\nList-Unsubscribe:", b"\r\nList-Unsubscribe-Post:"):
    if verify(paths[0].read_bytes().replace(header, header + b"x")):
        sys.exit(f"the signature does not cover {header}")
print(len(paths))
