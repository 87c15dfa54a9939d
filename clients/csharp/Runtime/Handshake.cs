using System;
using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.IO;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Text;
using System.Threading;
using System.Threading.Tasks;

namespace GlobalState
{
    /// <summary>
    /// Opens WebSocket connections. ClientWebSocket is unsuitable: in .NET Standard 2.1 it does not report the status
    /// of a rejected handshake, and it has no setting for Nagle's algorithm.
    /// </summary>
    internal static class Handshake
    {
        private const int MaxResponseBytes = 16 * 1024;

        /// <summary>Takes at most 5 s. Throws ProblemException if the server rejects the handshake.</summary>
        public static async Task<Wire> OpenAsync(Link link, string token, CancellationToken cancel)
        {
            Uri uri = link.Region.Stream;
            TcpClient tcp = uri.HostNameType == UriHostNameType.IPv4 || !Socket.OSSupportsIPv6
                ? new TcpClient(AddressFamily.InterNetwork)
                : new TcpClient(AddressFamily.InterNetworkV6) { Client = { DualMode = true } };
            try
            {
                Task<Stream> opening = Task.Run(() => UpgradeAsync(tcp, uri, token), cancel);
                if (!await Timing.EndsBy(opening, Timing.Now + Attempt.TimeoutMs, cancel).ConfigureAwait(false))
                    throw new TimeoutException($"{uri} did not respond.");
                return new Wire(tcp, await opening.ConfigureAwait(false), link.Replacements);
            }
            catch (Exception)
            {
                tcp.Dispose();
                throw;
            }
        }

        /// <summary>True if the address belongs to a node that serves no WebSocket there.</summary>
        public static bool IsMissing(Exception error) =>
            error is ProblemException problem && problem.Code == "unknown_route";

        public static bool IsDenial(Exception error) =>
            error is ProblemException problem && (problem.Status == 401 || problem.Status == 403);

        public static bool IsMisrouted(Exception error) =>
            error is ProblemException problem && (problem.Code == "wrong_shard" || problem.Code == "shard_required");

        private static async Task<Stream> UpgradeAsync(TcpClient tcp, Uri uri, string token)
        {
            await tcp.ConnectAsync(uri.IdnHost, uri.Port).ConfigureAwait(false);
            tcp.NoDelay = true;
            Stream stream = tcp.GetStream();
            if (uri.Scheme == "wss")
            {
                var tls = new SslStream(stream);
                await tls.AuthenticateAsClientAsync(uri.IdnHost).ConfigureAwait(false);
                stream = tls;
            }
            string key = Convert.ToBase64String(Guid.NewGuid().ToByteArray());
            byte[] request = Encoding.ASCII.GetBytes(
                $"GET {uri.PathAndQuery} HTTP/1.1\r\nHost: {uri.Authority}\r\n" +
                "Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\n" +
                $"Sec-WebSocket-Key: {key}\r\n" +
                (token == null ? "" : $"Authorization: Bearer {token}\r\n") + "\r\n");
            await stream.WriteAsync(request.AsMemory()).ConfigureAwait(false);
            string head = await ReadAsync(stream, MaxResponseBytes, "\r\n\r\n").ConfigureAwait(false);
            if (!head.StartsWith("HTTP/1.", StringComparison.Ordinal) ||
                !head.EndsWith("\r\n\r\n", StringComparison.Ordinal))
                throw new IOException($"{uri} did not send an HTTP response.");
            int status = int.Parse(head.Split(' ', '\r')[1], CultureInfo.InvariantCulture);
            if (status == 101 && Header(head, "Sec-WebSocket-Accept") == AcceptFor(key))
                return stream;
            int length = int.TryParse(Header(head, "Content-Length"), out int declared) ? declared : 0;
            string body = await ReadAsync(stream, Math.Min(length, MaxResponseBytes), null).ConfigureAwait(false);
            throw new ProblemException(status, body.StartsWith('{') ? Json.Parse(body) : Json.Null);
        }

        [SuppressMessage("Security", "CA5350", Justification = "RFC 6455 requires SHA-1, and it protects no secret.")]
        private static string AcceptFor(string key)
        {
            byte[] text = Encoding.ASCII.GetBytes(key + "258EAFA5-E914-47DA-95CA-C5AB0DC85B11");
            using (var sha1 = SHA1.Create())
                return Convert.ToBase64String(sha1.ComputeHash(text));
        }

        // Reads single bytes, because the bytes after the response belong to the WebSocket.
        private static async Task<string> ReadAsync(Stream stream, int limit, string end)
        {
            var bytes = new byte[Math.Max(limit, 0)];
            int count = 0;
            while (count < limit && await stream.ReadAsync(bytes.AsMemory(count, 1)).ConfigureAwait(false) == 1)
            {
                count++;
                if (count >= end?.Length && Encoding.ASCII.GetString(bytes, count - end.Length, end.Length) == end)
                    break;
            }
            return Encoding.UTF8.GetString(bytes, 0, count);
        }

        private static string Header(string head, string name)
        {
            foreach (string line in head.Split('\n'))
            {
                if (line.StartsWith(name + ":", StringComparison.OrdinalIgnoreCase))
                    return line.Substring(name.Length + 1).Trim();
            }
            return null;
        }
    }
}
