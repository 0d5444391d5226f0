using System.Collections.Immutable;

namespace Fabric.Remoting;

/// <summary>Connection statistics since the agent started, across all its actor systems. Thread-safe.</summary>
public sealed class TransportCounters
{
    private readonly long[] _refusals = new long[Enum.GetValues<ConnectionRefusal>().Length];
    private int _connections;

    /// <summary>Authenticated connections that are open now.</summary>
    public int Connections => Volatile.Read(ref _connections);

    public long this[ConnectionRefusal refusal] => Interlocked.Read(ref _refusals[(int)refusal]);

    /// <summary>The number of refusals by reason, without zero counts.</summary>
    public ImmutableSortedDictionary<ConnectionRefusal, long> Refusals =>
        Enum.GetValues<ConnectionRefusal>().Where(r => this[r] > 0).ToImmutableSortedDictionary(r => r, r => this[r]);

    internal void RecordRefusal(ConnectionRefusal refusal) => Interlocked.Increment(ref _refusals[(int)refusal]);

    internal void RecordOpened() => Interlocked.Increment(ref _connections);

    internal void RecordClosed() => Interlocked.Decrement(ref _connections);
}
