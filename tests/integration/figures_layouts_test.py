"""The checks of figures_test.py with other numbers of store leaders, and with a rolling restart."""

from figures_test import FiguresCase
from harness import main, ternmq_only


@ternmq_only
class FiguresLayoutsTest(FiguresCase):
    def test_with_the_default_settings(self):
        self.check_figures(1, with_rolling_restart=True)

    def test_with_as_many_store_leaders_as_shards(self):
        self.check_figures(9, shards=9)


if __name__ == "__main__":
    main()
