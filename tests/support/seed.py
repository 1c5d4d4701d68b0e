"""The seed of every randomised Python test; seed.h is the same for C++.

It is 1, unless the environment variable TERN_TEST_SEED is a 32-bit number or "random".

    from support.seed import RANDOM
    payload = RANDOM.randbytes(1000)
"""

import os
import random
import sys


def read_seed():
    text = os.environ.get("TERN_TEST_SEED", "1")
    if text == "random":
        seed = random.SystemRandom().randrange(1 << 32)
    elif text.isdecimal() and int(text) < 1 << 32:
        seed = int(text)
    else:
        sys.exit('TERN_TEST_SEED must be a number below 2^32 or "random"')
    if "TERN_TEST_SEED" in os.environ:
        print(f"TERN_TEST_SEED={seed}", file=sys.stderr, flush=True)
    return seed


SEED = read_seed()
RANDOM = random.Random(SEED)
