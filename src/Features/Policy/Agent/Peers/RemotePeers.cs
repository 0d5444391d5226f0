using System.Buffers;
using System.Collections.Immutable;
using System.Text.Json;
using Fabric.Agent.Remoting;
using Fabric.Messages;
using Microsoft.AspNetCore.Http;

namespace Fabric.Policy.Agent;

/// <summary>Requests peers from other agents in the cluster.</summary>
/// <param name="holder">The last known leader node.</param>
internal sealed class RemotePeers(AgentRemoting remoting, Func<NodeName?> holder) : IPeerSource
{
    /// <summary>A request must fit into one message, whose size is limited.</summary>
    private const int MaxSetsPerRequest = 1000;

    public bool IsCutOff => remoting.IsCutOff;

    public bool IsMember => remoting.IsMember;

    public bool IsSuccessor => holder() is { } leader && remoting.IsSuccessorOf(leader);

    public async Task FollowAsync(
        ImmutableSortedDictionary<string, string?> sets, Action begun, Action<PolicyPeersLine> told, CancellationToken cancellationToken)
    {
        var (loop, node) = (SynchronizationContext.Current!, holder());
        using var together = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var requests = sets.Chunk(MaxSetsPerRequest).Select(part => Task.Run(() => AskAsync(part, together.Token), CancellationToken.None)).ToArray();
        // When one request ends, all are restarted.
        await Task.WhenAny(requests);
        await together.CancelAsync();
        await Task.WhenAll(requests);

        async Task AskAsync(KeyValuePair<string, string?>[] part, CancellationToken ended)
        {
            var status = 0;
            await using var lines = new LineStream(line => loop.Post(_ => Take(status, line), null));
            await remoting.AskLeaderAsync(node, isForAll => BuildQuery(part, isForAll), s => status = s, lines, ended);
        }

        void Take(int status, byte[] line)
        {
            if (status != 200 || cancellationToken.IsCancellationRequested)
                return;
            if (line.Length == 0)
                begun();
            else
                told(JsonSerializer.Deserialize(line, PolicyAnswerJson.Default.PolicyPeersLine)!);
        }
    }

    public async Task<bool> CopyPodsAsync(Action<PodIndexLine> take, CancellationToken cancellationToken)
    {
        var (loop, node, status) = (SynchronizationContext.Current!, holder(), 0);
        await using var lines = new LineStream(line =>
        {
            if (status == StatusCodes.Status200OK)
                loop.Post(parsed => take((PodIndexLine)parsed!), Parse(line));
        });
        try
        {
            var query = $"{PodIndexLine.Path}?format={PodIndexLine.Format}";
            await Task.Run(() => remoting.AskLeaderAsync(node, _ => query, s => status = s, lines, cancellationToken), CancellationToken.None);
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

    private static string BuildQuery(KeyValuePair<string, string?>[] sets, bool isForAll)
    {
        var values = sets.Select(s => $"set={Uri.EscapeDataString(s.Value is null ? s.Key : $"{s.Key}@{s.Value}")}");
        return $"{PolicyPaths.PolicyPeers}?{string.Join('&', isForAll ? values.Prepend("for=all") : values)}";
    }

    /// <summary>Delivers each line as soon as it is complete.</summary>
    private sealed class LineStream(Action<byte[]> take) : WriteOnlyStream
    {
        private readonly ArrayBufferWriter<byte> _partialLine = new();

        public override void Write(ReadOnlySpan<byte> buffer)
        {
            while (buffer.IndexOf((byte)'\n') is >= 0 and var end)
            {
                _partialLine.Write(buffer[..end]);
                take(_partialLine.WrittenSpan.ToArray());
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
