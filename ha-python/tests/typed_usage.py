"""The types that users get. mypy checks this file, and nothing runs it."""

from __future__ import annotations

from typing import Any

from typing_extensions import assert_type

import hatk


def blocking() -> None:
    def handler(attempt: hatk.Attempt) -> None:
        assert_type(attempt.wait_lost(1), "str | None")

    with hatk.connect() as node:
        assert_type(node, hatk.Node)
        assert_type(node.mutex("a").try_acquire(), "hatk.Grant | None")
        with node.slots("a", 2) as slot, node.election("a").campaign() as term:
            assert_type(slot.number, int)
            assert_type(term, hatk.Term)
        for change in node.group("a").changes():
            assert_type(change, hatk.Change)
        for news in node.registry("a").watch("b/"):
            assert_type(news.published[0].text, str)
        assert_type(node.store["a"].get("b"), "hatk.Entry[bytes] | None")
        assert_type(node.election("a").leading(), "hatk.Grant | None")
        node.work_set("a").run(handler, concurrency=2)
        node.work_set("a").run(lambda attempt: attempt.nothing)  # type: ignore[attr-defined]
        node.work_set("a").add(1.5)  # type: ignore[arg-type]
        assert_type(node.as_async(), hatk.Node[hatk.Async])


async def asynchronous() -> None:
    async def handler(attempt: hatk.Attempt[hatk.Async]) -> None:
        await attempt.extend("1m")

    async with hatk.connect() as node:
        assert_type(node, hatk.Node[hatk.Async])
        assert_type(await node.mutex("a").acquire(), hatk.Grant[hatk.Async])
        async with node.rw_lock("a").write() as writer:
            assert_type(await writer.downgrade(), hatk.Grant[hatk.Async])
        async for term in node.election("a"):
            assert_type(term, hatk.Term[hatk.Async])
        assert_type(await node.store.documents("a").entries(), list[hatk.Entry[Any]])
        await node.work_set("a").run(handler)
        node.close()  # type: ignore[unused-coroutine]
        with node.mutex("a"):  # type: ignore[misc]
            pass
        with await node.mutex("a").acquire():  # type: ignore[misc]
            pass
        async with node.as_blocking().mutex("a"):  # type: ignore[misc]
            pass
