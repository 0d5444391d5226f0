using System.Text.Json;
using Fabric.Messages;

namespace Fabric.Policy.Agent;

/// <summary>Sends a request to another node's agent, and returns the response body.</summary>
/// <exception cref="IOException">The agent is unreachable or rejects the request.</exception>
public delegate Task<byte[]> AskNode(NodeName node, string path, CancellationToken cancellationToken);

/// <summary>The names of other nodes' pods, from their agents. Lives on the event loop.</summary>
/// <param name="ask">Null without remoting.</param>
public sealed class RemotePodNames(AskNode? ask, TimeProvider time)
{
    /// <summary>Limits the load on a large cluster. Other pods stay unnamed until the next call; their own nodes' records name them.</summary>
    private const int MaxNodes = 32, MaxAddresses = 200;

    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(2);

    /// <summary>How long a response is cached. A node that failed to respond is not queried again during this time.</summary>
    private static readonly TimeSpan s_cacheLifetime = TimeSpan.FromSeconds(30);

    /// <summary>The maximum delay between the start of a connection and its observation.</summary>
    private static readonly TimeSpan s_delay = TimeSpan.FromSeconds(2);

    private readonly Dictionary<(NetworkName?, IpAddress), (PodName[]? Pods, DateTimeOffset At)> _known = [];

    /// <summary>Requests the names that are missing or outdated. Waits at most two seconds, and ignores nodes that do not respond.</summary>
    /// <param name="unnamed">
    /// Each pod with the time for which its name is needed. An older response is not enough, because the address may have been reassigned.
    /// </param>
    public async Task FetchAsync(IEnumerable<(NetworkName? Network, TrafficEnd Pod, DateTimeOffset At)> unnamed, CancellationToken cancellationToken)
    {
        if (ask is null)
            return;
        foreach (var (key, _) in _known.Where(k => time.GetUtcNow() - k.Value.At > s_cacheLifetime).ToList())
            _known.Remove(key);
        var missing = unnamed
            .Where(u => u.Pod.Node is not null && (!_known.TryGetValue((u.Network, u.Pod.Address), out var known) || known.Pods is not null && known.At < u.At))
            .GroupBy(u => u.Pod.Node!.Value, u => (u.Network, u.Pod.Address)).Take(MaxNodes).ToArray();
        await Task.WhenAll(missing.Select(node => FetchAsync(ask, node.Key, [.. node.Distinct().Take(MaxAddresses)], cancellationToken)));
    }

    /// <summary>The pod that had an address during a time range.</summary>
    /// <returns>Null if the pod is unknown, or if the address was reassigned during that range.</returns>
    public TrafficEnd? Find(NetworkName? network, IpAddress address, DateTimeOffset first, DateTimeOffset last)
    {
        if (_known.GetValueOrDefault((network, address)) is not { Pods: [var newest, .. var earlier] } known || known.At < last)
            return null;
        var owner = newest;
        foreach (var pod in earlier.Where(pod => known.At - pod.GoneFor >= first - s_delay))
        {
            if (known.At - pod.GoneFor < last)
                return null;
            owner = pod;
        }
        return owner.Pod;
    }

    private async Task FetchAsync(AskNode send, NodeName node, (NetworkName? Network, IpAddress Address)[] wanted, CancellationToken cancellationToken)
    {
        using var timeout = new CancellationTokenSource(s_timeout, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellationToken);
        PodNamesAnswer? answer;
        try
        {
            var body = await send(node, $"{PodNamesAnswer.Path}?{string.Join('&', wanted.Select(w => $"address={w.Address}"))}", either.Token);
            answer = JsonSerializer.Deserialize(body, PodNamesJson.Default.PodNamesAnswer);
        }
        catch (Exception e) when (e is IOException or JsonException or OperationCanceledException)
        {
            // Failures are cached too, so that a dead node delays only one call.
            answer = null;
        }
        foreach (var key in wanted)
            _known[key] = (answer?.Pods.Where(p => (p.Network, p.Pod.Address) == key).ToArray(), time.GetUtcNow());
    }
}
