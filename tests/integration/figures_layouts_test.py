"""The checks of figures_test.py with other numbers of store leaders, and with a rolling restart."""

from figures_test import FiguresCase
from harness import main, ternmq_only


@ternmq_only
class FiguresLayoutsTest(FiguresCase):
    def test_with_one_store_leader(self):
        self.check_figures(1, with_rolling_restart=True)

    def test_with_one_leader_per_shard(self):
        # Too many sets for a bootstrap, so the cluster changes its layout while it runs.
        self.check_figures(9, shards=9)


if __name__ == "__main__":
    main()
