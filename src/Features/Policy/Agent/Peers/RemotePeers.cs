using System.Buffers;
using System.Collections.Immutable;
using System.Text.Json;
using Fabric.Agent.Remoting;
using Fabric.Messages;
using Microsoft.AspNetCore.Http;

namespace Fabric.Policy.Agent;

/// <summary>Requests peer sets (the addresses that policy selectors match) from other agents in the cluster.</summary>
/// <param name="currentLeader">The last known leader node.</param>
internal sealed class RemotePeers(AgentRemoting remoting, Func<NodeName?> currentLeader) : IPeerSource
{
    /// <summary>A request must fit into one message, whose size is limited.</summary>
    private const int MaxSetsPerRequest = 1000;

    public bool IsDisconnected => remoting.IsCutOff;

    public bool IsMember => remoting.IsMember;

    public bool IsNextLeader => currentLeader() is { } leader && remoting.IsSuccessorOf(leader);

    public async Task FollowAsync(
        ImmutableSortedDictionary<string, string?> sets, Action onAccepted, Action<PolicyPeersLine> onLine, CancellationToken cancellationToken)
    {
        var (loop, node) = (SynchronizationContext.Current!, currentLeader());
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var requests = sets.Chunk(MaxSetsPerRequest).Select(part => Task.Run(() => RequestAsync(part, linked.Token), CancellationToken.None)).ToArray();
        // When one request ends, all are restarted.
        await Task.WhenAny(requests);
        await linked.CancelAsync();
        await Task.WhenAll(requests);

        async Task RequestAsync(KeyValuePair<string, string?>[] part, CancellationToken token)
        {
            var status = 0;
            await using var lines = new LineStream(line => loop.Post(_ => HandleLine(status, line), null));
            await remoting.QueryLeaderAsync(node, leaderOnly => BuildQuery(part, leaderOnly), s => status = s, lines, token);
        }

        void HandleLine(int status, byte[] line)
        {
            if (status != 200 || cancellationToken.IsCancellationRequested)
                return;
            if (line.Length == 0)
                onAccepted();
            else
                onLine(JsonSerializer.Deserialize(line, PolicyResultJson.Default.PolicyPeersLine)!);
        }
    }

    public async Task<bool> CopyPodsAsync(Action<PodIndexLine> onLine, CancellationToken cancellationToken)
    {
        var (loop, node, status) = (SynchronizationContext.Current!, currentLeader(), 0);
        await using var lines = new LineStream(line =>
        {
            if (status == StatusCodes.Status200OK)
                loop.Post(parsed => onLine((PodIndexLine)parsed!), Parse(line));
        });
        try
        {
            var query = $"{PodIndexLine.Path}?format={PodIndexLine.Format}";
            await Task.Run(() => remoting.QueryLeaderAsync(node, _ => query, s => status = s, lines, cancellationToken), CancellationToken.None);
        }
        finally
        {
            // Let the event loop process the posted lines before this method returns.
            await Task.Yield();
        }
        return status switch
        {
            StatusCodes.Status200OK => true,
            StatusCodes.Status400BadRequest or StatusCodes.Status404NotFound => false,
            _ => throw new IOException($"node {node} answers with status {status}"),
        };

        PodIndexLine Parse(byte[] line)
        {
            try
            {
                return JsonSerializer.Deserialize(line, PodIndexJson.Default.PodIndexLine) ?? throw new JsonException("a line is null");
            }
            catch (JsonException e)
            {
                throw new IOException($"node {node}'s response is malformed: {e.Message}", e);
            }
        }
    }

    private static string BuildQuery(KeyValuePair<string, string?>[] sets, bool leaderOnly)
    {
        var values = sets.Select(s => $"set={Uri.EscapeDataString(s.Value is null ? s.Key : $"{s.Key}@{s.Value}")}");
        return $"{PolicyPaths.PolicyPeers}?{string.Join('&', leaderOnly ? values.Prepend("for=all") : values)}";
    }

    /// <summary>Delivers each line as soon as it is complete.</summary>
    private sealed class LineStream(Action<byte[]> onLine) : WriteOnlyStream
    {
        private readonly ArrayBufferWriter<byte> _partialLine = new();

        public override void Write(ReadOnlySpan<byte> buffer)
        {
            while (buffer.IndexOf((byte)'\n') is >= 0 and var end)
            {
                _partialLine.Write(buffer[..end]);
                onLine(_partialLine.WrittenSpan.ToArray());
                _partialLine.ResetWrittenCount();
                buffer = buffer[(end + 1)..];
            }
            _partialLine.Write(buffer);
        }

        public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
        {
            Write(buffer.Span);
            return ValueTask.CompletedTask;
        }

        public override void Flush()
        {
        }
    }
}
