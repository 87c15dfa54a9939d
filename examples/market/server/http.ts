// Serves an action over HTTP: a JSON object in, a JSON object out.
import type { IncomingMessage, ServerResponse } from "node:http";
import { asRejection, Rejection } from "./errors.js";
import type { Input } from "./game.js";

const BODY_MAX = 1024;
const STATUS: Record<string, number> = { bad_request: 400, signed_out: 401, unavailable: 503 };

export async function serveJson(request: IncomingMessage, response: ServerResponse,
    action: (token: string, input: Input) => Promise<object>): Promise<void> {
    const send = (status: number, body: object): void => {
        response.writeHead(status, { "Content-Type": "application/json" }).end(JSON.stringify(body));
    };
    try {
        const token = request.headers.authorization?.replace(/^Bearer /, "") ?? "";
        send(200, await action(token, request.method === "GET" ? {} : await readInput(request)));
    } catch (error) {
        const rejection = asRejection(error);
        if (rejection === undefined) {
            console.error(error);
            send(500, { reason: "internal", message: "The game server failed. Its log has the details." });
        } else {
            send(STATUS[rejection.reason] ?? 409, { reason: rejection.reason, message: rejection.message });
        }
    }
}

/** Requiring the JSON content type keeps other websites from posting forms to the game. */
async function readInput(request: IncomingMessage): Promise<Input> {
    const { "content-type": type, "content-length": length } = request.headers;
    if (type === "application/json" && Number(length) <= BODY_MAX) {
        const chunks: Buffer[] = [];
        try {
            for await (const chunk of request) {
                chunks.push(chunk);
            }
            return { ...JSON.parse(Buffer.concat(chunks).toString()) };
        } catch {
            // rejected below
        }
    }
    throw new Rejection("bad_request", `Send an application/json object of at most ${BODY_MAX} bytes, such as {}.`);
}
