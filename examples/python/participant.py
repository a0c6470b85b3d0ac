"""Serves the calls of an Assent coordinator. Copy this file as it is.

It checks the signature over the raw body, and answers after the COMMIT.
"""

import json
import time
from collections.abc import Awaitable, Callable, Mapping
from dataclasses import dataclass
from typing import Any

from fastapi import APIRouter, BackgroundTasks, Request, Response
from fastapi.responses import JSONResponse
from psycopg import AsyncConnection
from psycopg_pool import AsyncConnectionPool
from pydantic import BaseModel, ValidationError
from standardwebhooks import Webhook, WebhookVerificationError

from barrier import Call, Refused, purge, run_once

HOUR_MS = 3_600_000
RETENTION_MS = 30 * 24 * HOUR_MS
MAX_BODY_BYTES = 3 * 1_048_576  # the largest call to a saga as code


@dataclass(frozen=True)
class Contract:
    payload: type[BaseModel]
    # By op. The functions get the local transaction and the payload.
    ops: Mapping[str, Callable[[AsyncConnection, Any], Awaitable[Any]]]


# A saga as code: gets its input and the steps that have ended, and returns status and answer.
Saga = Callable[[dict[str, Any], dict[str, Any]], tuple[int, Any]]

# The op "run" or "undo" of an inline step: gets an idempotency key, which is the same for both
# ops, and the call, with the saga's "payload" and "steps". It may be called more than once.
Inline = Callable[[AsyncConnection, str, dict[str, Any]], Awaitable[Any]]


def participant(
    pool: AsyncConnectionPool,
    key: str,
    contracts: Mapping[str, Contract],
    sagas: Mapping[str, Saga],
    inline: Mapping[tuple[str, str, str], Inline] | None = None,
) -> APIRouter:
    """Serves contracts and sagas by name. `key` is the coordinator's key for this service.

    `inline` has the functions of inline steps, by saga, step id and op.
    """
    webhook = Webhook(key)
    router = APIRouter()
    next_purge_ms = 0

    @router.post("/assent/{name}/{op}")
    async def answer(name: str, op: str, request: Request, background: BackgroundTasks) -> Response:
        nonlocal next_purge_ms
        body = await read_body(request)
        if body is None:
            return problem(413, "body_too_large", f"the body has more than {MAX_BODY_BYTES} bytes")
        try:
            webhook.verify(body, dict(request.headers), json_parse=False)
            begun_ms = read_begun(webhook, request)
        except WebhookVerificationError as error:
            return problem(401, "signature_invalid", str(error))
        # The signed id says which call this is.
        call_id = [part.replace(":", ".") for part in request.headers["webhook-id"].split("/")]
        if call_id[2:4] != [name, op]:
            return problem(400, "path_mismatch", "the path differs from the signed id")
        if op == "next" and name in sagas:
            called = json.loads(body)
            status, answer = sagas[name](called["payload"], called["steps"])
            return JSONResponse(answer, status)
        if inline and (function := inline.get((name, call_id[1], op))):
            try:
                async with pool.connection() as db:
                    result = await function(db, "/".join(call_id[:2]), json.loads(body))
            except Refused as refused:
                return problem(409, refused.code, refused.message)
            return Response(status_code=204) if result is None else JSONResponse(result)
        if name not in contracts or op not in contracts[name].ops:
            return problem(404, "op_unknown", f"{name} does not serve {op}")

        async def work(db: AsyncConnection) -> Any:
            try:
                payload = contracts[name].payload.model_validate_json(body)
            except ValidationError as error:
                raise Refused("payload_invalid", str(error)) from error
            return await contracts[name].ops[op](db, payload)

        now_ms = time.time_ns() // 1_000_000
        expired_ms = min(now_ms - RETENTION_MS, read_ended_before(webhook, request))
        if expired_ms > 0 and now_ms >= next_purge_ms:
            next_purge_ms = now_ms + HOUR_MS
            background.add_task(purge, pool, expired_ms - HOUR_MS)  # the clocks may differ
        try:
            call = Call(call_id[0], call_id[1], op, is_expired=begun_ms < expired_ms)
            result = await run_once(pool, call, work)
        except Refused as refused:
            return problem(409, refused.code, refused.message)
        return Response(status_code=204) if result is None else JSONResponse(result)

    return router


async def read_body(request: Request) -> bytes | None:
    """The bytes as they were signed, or None if there are too many."""
    body = bytearray()
    async for chunk in request.stream():
        body += chunk
        if len(body) > MAX_BODY_BYTES:
            return None
    return bytes(body)


def read_begun(webhook: Webhook, request: Request) -> int:
    """When the transaction began, in milliseconds. Raises WebhookVerificationError."""
    headers = request.headers
    begun = headers.get("assent-begun", "")
    signature = headers.get("assent-begun-signature", "")
    signed_id = "begun/" + headers["webhook-id"]
    return signed_time(webhook, begun, signed_id, headers["webhook-timestamp"], signature)


def read_ended_before(webhook: Webhook, request: Request) -> int:
    """Every transaction that began before this time, in milliseconds, has ended. 0 if unknown."""
    try:
        ended, timestamp, signature = request.headers["assent-ended-before"].split(" ")
        return signed_time(webhook, ended, "assent-ended-before", timestamp, signature)
    except (KeyError, ValueError, WebhookVerificationError):
        return 0


def signed_time(webhook: Webhook, ms: str, signed_id: str, timestamp: str, signature: str) -> int:
    """A time with a signature of its own. Raises WebhookVerificationError."""
    signed = {"webhook-id": signed_id, "webhook-timestamp": timestamp}
    webhook.verify(ms, {**signed, "webhook-signature": signature}, json_parse=False)
    return int(ms)


def problem(status: int, code: str, message: str) -> JSONResponse:
    """Only a 409 with a code is a refusal. After any other error the coordinator calls again."""
    return JSONResponse({"code": code, "message": message}, status)
