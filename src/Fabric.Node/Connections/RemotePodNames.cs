using System.Text.Json;
using Fabric.Messages;

namespace Fabric.Node.Connections;

/// <summary>Sends a request to another node's agent, and returns the body of its answer.</summary>
/// <exception cref="IOException">The agent can't be reached, or refuses.</exception>
internal delegate Task<byte[]> AskNode(NodeName node, string path, CancellationToken cancellationToken);

/// <summary>The names of other nodes' pods, from their agents. Lives on the event loop.</summary>
/// <param name="ask">Null without remoting.</param>
internal sealed class RemotePodNames(AskNode? ask, TimeProvider time)
{
    /// <summary>Limits the load on a large cluster. Other pods stay unnamed until the next call; their own nodes' records name them.</summary>
    private const int MaxNodes = 32, MaxAddresses = 200;

    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(2);

    /// <summary>A node assigns a released address last, so a name seldom changes sooner.</summary>
    private static readonly TimeSpan s_valid = TimeSpan.FromSeconds(30);

    private readonly Dictionary<(NetworkName?, IpAddress), (TrafficEnd? Pod, long At)> _known = [];

    /// <summary>Requests the names that are missing or outdated. It waits two seconds at most, and a node that does not answer is no error.</summary>
    public async Task FetchAsync(IEnumerable<(NetworkName? Network, TrafficEnd Pod)> unnamed, CancellationToken cancellationToken)
    {
        if (ask is null)
            return;
        foreach (var (key, _) in _known.Where(k => time.GetElapsedTime(k.Value.At) > s_valid).ToList())
            _known.Remove(key);
        var missing = unnamed.Where(u => u.Pod.Node is not null && !_known.ContainsKey((u.Network, u.Pod.Address)))
            .GroupBy(u => u.Pod.Node!.Value, u => (u.Network, u.Pod.Address)).Take(MaxNodes).ToArray();
        await Task.WhenAll(missing.Select(node => FetchAsync(ask, node.Key, [.. node.Distinct().Take(MaxAddresses)], cancellationToken)));
    }

    /// <returns>Null if the name is not known.</returns>
    public TrafficEnd? Find(NetworkName? network, IpAddress address) => _known.GetValueOrDefault((network, address)).Pod;

    private async Task FetchAsync(AskNode asking, NodeName node, (NetworkName? Network, IpAddress Address)[] wanted, CancellationToken cancellationToken)
    {
        using var timeout = new CancellationTokenSource(s_timeout, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellationToken);
        PodNamesAnswer? answer;
        try
        {
            var body = await asking(node, $"{PodNamesAnswer.Path}?{string.Join('&', wanted.Select(w => $"address={w.Address}"))}", either.Token);
            answer = JsonSerializer.Deserialize(body, TrafficJson.Default.PodNamesAnswer);
        }
        catch (Exception e) when (e is IOException or JsonException or OperationCanceledException)
        {
            // Remembered too, so that a dead node delays only one call.
            answer = null;
        }
        foreach (var key in wanted)
            _known[key] = (answer?.Pods.FirstOrDefault(p => (p.Network, p.Pod.Address) == key)?.Pod, time.GetTimestamp());
    }
}
