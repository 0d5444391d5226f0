using System.Runtime.CompilerServices;
using Fabric.Messages;

namespace Fabric.FlowRecords.Agent;

/// <summary>The TCP connections that the datapath has seen lately, as their clients' sockets know them. One thread at a time.</summary>
/// <remarks>A socket has only the address that it dialled. This adds the endpoint that a Service proxy chose.</remarks>
internal sealed class ConnectionIndex
{
    private const int Capacity = 16_384;

    /// <summary>Longer than the interval between two conntrack dumps, which renew the open connections.</summary>
    private static readonly TimeSpan s_retention = TimeSpan.FromSeconds(70);

    private readonly RecentMap<bool> _seen = new(Capacity, s_retention);
    private readonly RecentMap<StrongBox<ConnectionKey>> _translated = new(Capacity, s_retention);

    /// <summary>Lets the many connections to one endpoint share their key.</summary>
    private readonly Dictionary<ConnectionKey, StrongBox<ConnectionKey>> _keys = [];

    public void Add(in ConnectionKey key, ushort sourcePort)
    {
        if (key.Protocol != PortRange.Tcp)
            return;
        _seen.SetNewest(HashCode.Combine(key.Source, sourcePort), true);
        if (key.OriginalTarget is not var (address, port))
            return;
        if (_keys.Count == Capacity / 16)
            _keys.Clear();
        if (!_keys.TryGetValue(key, out var shared))
            _keys[key] = shared = new StrongBox<ConnectionKey>(key);
        _translated.SetNewest(HashCode.Combine(key.Source, sourcePort, address, port), shared);
    }

    public bool Contains(IpAddress source, ushort sourcePort) => _seen.Get(HashCode.Combine(source, sourcePort));

    /// <returns>Null if the connection is not known to have been translated.</returns>
    public ConnectionKey? FindTranslation(IpAddress source, ushort sourcePort, IpAddress target, ushort port) =>
        _translated.Get(HashCode.Combine(source, sourcePort, target, port))?.Value is { } key && key.Source == source && key.OriginalTarget == (target, port)
            ? key
            : null;

    public void Expire(DateTimeOffset now)
    {
        _seen.Expire(now);
        _translated.Expire(now);
    }
}
