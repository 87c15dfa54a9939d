// Reads one JSON command per line, and prints one JSON result per line.
//   {"generate": KID, "alg": ALG, "bits": N}      -> {"jwk": the public key, "pem": the same as PEM}
//   {"sign": KID, "header": {…}, "claims": [{…}]} -> a token for each set of claims
import { createInterface } from "node:readline";
import { CompactSign, exportJWK, exportSPKI, generateKeyPair } from "jose";

const keys = new Map();

async function generate({ generate: kid, alg, bits }) {
  const { publicKey, privateKey } = await generateKeyPair(alg, { modulusLength: bits });
  keys.set(kid, { alg, privateKey });
  return { jwk: { ...(await exportJWK(publicKey)), kid, alg, use: "sig" }, pem: await exportSPKI(publicKey) };
}

function sign({ sign: kid, header, claims }) {
  const { alg, privateKey } = keys.get(kid);
  const members = Object.entries({ alg, kid, typ: "JWT", ...header }).filter(([, value]) => value !== null);
  return Promise.all(claims.map((each) => new CompactSign(new TextEncoder().encode(JSON.stringify(each)))
    .setProtectedHeader(Object.fromEntries(members)).sign(privateKey)));
}

for await (const line of createInterface({ input: process.stdin })) {
  const command = JSON.parse(line);
  console.log(JSON.stringify(await ("generate" in command ? generate(command) : sign(command))));
}
