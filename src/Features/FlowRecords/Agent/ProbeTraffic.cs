using System.Collections.Concurrent;
using Fabric.Messages;

namespace Fabric.FlowRecords.Agent;

/// <summary>The connections that the agent itself makes in a pod's name. Flow records leave them out, because they are not the pod's. Thread-safe.</summary>
public sealed class ProbeTraffic(TimeProvider time)
{
    /// <summary>Conntrack reports the end of a connection after its TIME_WAIT of two minutes.</summary>
    private static readonly TimeSpan s_connectionTime = TimeSpan.FromSeconds(150), s_pingTime = TimeSpan.FromSeconds(65),
        s_lookupTime = TimeSpan.FromSeconds(15);

    private readonly ConcurrentDictionary<Key, DateTimeOffset> _expiries = [];
    private volatile bool _isUsed;

    /// <param name="ports">The dialled port, and those to which it may be translated.</param>
    public void AddConnection(IpAddress source, byte protocol, ushort sourcePort, IEnumerable<ushort> ports)
    {
        foreach (var port in ports)
            Add(new Key(source, protocol, sourcePort, port), s_connectionTime);
    }

    public void AddPings(IpAddress source, IpAddress target) => Add(new Key(source, PingTarget: target), s_pingTime);

    public void AddLookup(IpAddress source, string name) => Add(new Key(source, Name: name), s_lookupTime);

    internal bool Includes(in ConnectionKey key, ushort sourcePort) => Includes(key.Source, key.Protocol, sourcePort, key.Target, key.Port);

    internal bool Includes(IpAddress source, byte protocol, ushort sourcePort, IpAddress target, ushort port) =>
        _isUsed && Has(protocol is PortRange.Icmp or PortRange.Icmpv6 ? new Key(source, PingTarget: target) : new Key(source, protocol, sourcePort, port));

    internal bool IncludesLookup(IpAddress source, string name) => _isUsed && Has(new Key(source, Name: name));

    private bool Has(Key key) => _expiries.TryGetValue(key, out var expiry) && time.GetUtcNow() < expiry;

    private void Add(Key key, TimeSpan duration)
    {
        var now = time.GetUtcNow();
        foreach (var expired in _expiries.Where(entry => entry.Value < now))
            _expiries.TryRemove(expired);
        (_expiries[key], _isUsed) = (now + duration, true);
    }

    private readonly record struct Key(
        IpAddress Source, byte Protocol = 0, ushort SourcePort = 0, ushort Port = 0, IpAddress? PingTarget = null, string? Name = null);
}
