"""For `mypy --strict`, which also fails if an ignored error does not occur."""

import odradek


async def uses_the_types() -> int:
    odradek.start_broker(topic=["orders"])  # type: ignore[call-arg]
    with odradek.start_cluster(brokers=3, topics={"orders": 3}) as running, running.use() as cluster:
        assert cluster.messages("orders", decode=True)[0].value == {"orderId": 17}
        assert cluster.messages("orders")[0].value == {"orderId": 17}  # type: ignore[comparison-overlap]
        cluster.wait_for_messages("orders", decode=True, where=lambda one: one.value["orderId"])
    cluster.use(between="nothing")  # type: ignore[arg-type]
    async with cluster.aio.use(services="billing", between="clear", strict=True) as aio:
        assert (await aio.wait_for_messages("orders", decode=True))[0].value == {"orderId": 17}
        await aio.node(2).kill()
        await aio.wait_for_idle(timeot=1)  # type: ignore[call-arg]
        aio.wait_for_idle()  # type: ignore[unused-coroutine]
        fault = await aio.faults.error("Produce", "NOT_ENOUGH_REPLICAS", times=2)
        return await fault.hits()
