import pytest
import pytest_asyncio
from billing import run_async_shop
from cases import OPTIONS, PATIENCE, each_test, has_value, start


@pytest_asyncio.fixture(scope="session", loop_scope="session")
async def running_shop():
    with start() as broker:
        async with run_async_shop(broker.bootstrap_servers):
            yield broker


@pytest_asyncio.fixture(loop_scope="session")
async def shop(running_shop):
    async with running_shop.aio.use(services="billing", timeout=PATIENCE, **OPTIONS) as controls:
        yield controls


@pytest.mark.asyncio(loop_scope="session")
@each_test
async def test_case(shop, steps):
    for step in steps:
        match step:
            case ["write", order]:
                await shop.produce("orders", [order])
            case ["await", order]:
                await shop.wait_for_messages("invoices", where=has_value(order), timeout=PATIENCE)
            case ["idle"]:
                await shop.wait_for_idle(timeout=PATIENCE)
            case ["kill", node]:
                await shop.node(int(node)).kill()
            case ["count", wanted]:
                found = len(await shop.messages("invoices"))
                assert found == int(wanted), f"found {found} invoices"
            case _:
                raise ValueError(step)
