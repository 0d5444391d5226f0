using System.Text.Json;
using Fabric.Messages;

namespace Fabric.Policy.Agent;

/// <summary>Sends a request to another node's agent, and returns the response body.</summary>
/// <exception cref="IOException">The agent is unreachable or rejects the request.</exception>
public delegate Task<byte[]> NodeRequestSender(NodeName node, string path, CancellationToken cancellationToken);

/// <summary>The names of other nodes' pods, from their agents. Lives on the event loop.</summary>
/// <param name="sendRequest">Null without remoting.</param>
public sealed class RemotePodNames(NodeRequestSender? sendRequest, TimeProvider time)
{
    /// <summary>Limits the load on a large cluster. Other pods stay unnamed until the next call; their own nodes' records name them.</summary>
    private const int MaxNodes = 32, MaxAddresses = 200;

    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(2);

    /// <summary>How long a response is cached. A node that failed to respond is not queried again during this time.</summary>
    private static readonly TimeSpan s_cacheLifetime = TimeSpan.FromSeconds(30);

    /// <summary>The maximum delay between the start of a connection and its observation.</summary>
    private static readonly TimeSpan s_maxObservationDelay = TimeSpan.FromSeconds(2);

    private readonly Dictionary<(NetworkName?, IpAddress), (PodAddressOwner[]? Pods, DateTimeOffset At)> _cache = [];

    /// <summary>Requests the names that are missing or outdated. Waits at most two seconds, and ignores nodes that do not respond.</summary>
    /// <param name="unnamed">
    /// Each pod with the time for which its name is needed. An older response is not enough, because the address may have been reassigned.
    /// </param>
    public async Task FetchAsync(IEnumerable<(NetworkName? Network, TrafficEnd Pod, DateTimeOffset At)> unnamed, CancellationToken cancellationToken)
    {
        if (sendRequest is null)
            return;
        foreach (var (key, _) in _cache.Where(k => time.GetUtcNow() - k.Value.At > s_cacheLifetime).ToList())
            _cache.Remove(key);
        var missing = unnamed
            .Where(u => u.Pod.Node is not null
                && (!_cache.TryGetValue((u.Network, u.Pod.Address), out var cached) || cached.Pods is not null && cached.At < u.At))
            .GroupBy(u => u.Pod.Node!.Value, u => (u.Network, u.Pod.Address)).Take(MaxNodes).ToArray();
        await Task.WhenAll(missing.Select(node => FetchAsync(sendRequest, node.Key, [.. node.Distinct().Take(MaxAddresses)], cancellationToken)));
    }

    /// <summary>The pod that had an address during a time range.</summary>
    /// <returns>Null if the pod is unknown, or if the address was reassigned during that range.</returns>
    public TrafficEnd? Find(NetworkName? network, IpAddress address, DateTimeOffset first, DateTimeOffset last)
    {
        if (_cache.GetValueOrDefault((network, address)) is not { Pods: [var newest, .. var earlier] } cached || cached.At < last)
            return null;
        var owner = newest;
        foreach (var pod in earlier.Where(pod => cached.At - pod.GoneFor >= first - s_maxObservationDelay))
        {
            if (cached.At - pod.GoneFor < last)
                return null;
            owner = pod;
        }
        return owner.Pod;
    }

    private async Task FetchAsync(
        NodeRequestSender send, NodeName node, (NetworkName? Network, IpAddress Address)[] addresses, CancellationToken cancellationToken)
    {
        using var timeout = new CancellationTokenSource(s_timeout, time);
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellationToken);
        PodNamesResult? result;
        try
        {
            var body = await send(node, $"{PodNamesResult.Path}?{string.Join('&', addresses.Select(a => $"address={a.Address}"))}", linked.Token);
            result = JsonSerializer.Deserialize(body, PodNamesJson.Default.PodNamesResult);
        }
        catch (Exception e) when (e is IOException or JsonException or OperationCanceledException)
        {
            // Failures are cached too, so that a dead node delays only one call.
            result = null;
        }
        foreach (var key in addresses)
            _cache[key] = (result?.Pods.Where(p => (p.Network, p.Pod.Address) == key).ToArray(), time.GetUtcNow());
    }
}
