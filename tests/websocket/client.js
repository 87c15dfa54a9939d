// Live changes, read with the client that most programs in JavaScript use; and what it may do that we did not think of.
// usage: node client.js HTTP-URL STREAM-URL TOKEN
import assert from "node:assert/strict";
import { once } from "node:events";
import WebSocket from "ws";

const [http, stream, token] = process.argv.slice(2);
const headers = { Authorization: `Bearer ${token}`, "Content-Type": "application/json" };
const subscribe = JSON.stringify({ subscribe: { id: "s", aggregates: [{ type: "player", id: "ada" }] } });

async function open(url = stream, options = { headers }) {
  const socket = new WebSocket(url, options);
  const messages = [];
  socket.on("message", (data, isBinary) => { assert(!isBinary); messages.push(JSON.parse(data)); socket.emit("more"); });
  socket.next = async () => { while (!messages.length) await once(socket, "more"); return messages.shift(); };
  await once(socket, "open");
  return socket;
}

async function write() {
  const body = JSON.stringify({ ops: [{ op: "increment", path: "/gold", by: 1 }] });
  const answer = await fetch(`${http}/state/player/ada`, { method: "PATCH", headers, body });
  assert.equal(answer.status, 200);
  return (await answer.json()).version;
}

async function closes(socket) {
  const [code, reason] = await once(socket, "close");
  return [code, reason.toString()];
}

// A message in pieces, with a ping between them; then changes, until the client says goodbye.
const socket = await open();
socket.send(subscribe.slice(0, 11), { fin: false });
socket.ping("still there?");
socket.send(subscribe.slice(11), { fin: true });
assert.equal((await once(socket, "pong"))[0].toString(), "still there?");
assert("snapshot" in await socket.next());
const version = await write();
assert.equal((await socket.next()).change.version, version);
socket.close(1000, "bye");
assert.deepEqual((await closes(socket))[0], 1000);

// What is no message of ours ends the connection, and says why.
for (const [data, options, code] of [
  [Buffer.from([0x7b, 0xff, 0xfe]), { binary: false }, 1007],
  [Buffer.alloc(70000, " "), { binary: false }, 1009],
  [Buffer.from("{}"), { binary: true }, 1003],
]) {
  const wrong = await open();
  wrong.send(data, options);
  assert.equal((await closes(wrong))[0], code);
}

// A page in a browser: a ticket in place of the token, once.
const { ticket } = await (await fetch(`${http}/stream/ticket`, { method: "POST", headers })).json();
const page = await open(`${stream}?ticket=${ticket}`, { origin: "http://localhost:3000" });
page.send(subscribe);
assert.equal((await page.next()).snapshot.items[0].version, version);
page.terminate();
for (const [url, options, status] of [[`${stream}?ticket=${ticket}`, {}, 401], [stream, {}, 401],
  [stream, { headers, origin: "https://evil.example" }, 403]]) {
  const refused = new WebSocket(url, options);
  const [, answer] = await once(refused, "unexpected-response");
  assert.equal(answer.statusCode, status);
  answer.destroy();
}
console.log("a foreign client is served");
