"""The directory has records that no fixture has written, so the test must fail."""

import odradek
import pytest


@pytest.fixture
def odradek_broker_options(tmp_path):
    with odradek.start_broker(data_dir=tmp_path) as broker:
        broker.produce("notes", ["mine"])
    return {"data_dir": tmp_path}


def test_would_remove_them(odradek_broker):
    pass
