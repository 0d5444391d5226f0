using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Text;
using Akka.Actor;

namespace Fabric.Remoting;

/// <summary>Selects the member that a cluster client contacts. Thread-safe.</summary>
/// <remarks>
/// Akka keeps a connection until either end shuts down. So each client sticks to a few members, chosen by rendezvous hashing to spread the load.
/// </remarks>
public sealed class ContactSelector(string node)
{
    /// <summary>The number of members that a client rotates among. It tries others only after this many consecutive connection failures.</summary>
    private const int PreferredCount = 3;

    private readonly Lock _gate = new();
    private ImmutableArray<Address> _ranked = [];
    private int _position;
    private int _failures;

    /// <summary>Null while no member is known.</summary>
    public Address? Current
    {
        get
        {
            lock (_gate)
                return _ranked.IsEmpty ? null : _ranked[_position % _ranked.Length];
        }
    }

    public void Update(IEnumerable<Address> members)
    {
        lock (_gate)
        {
            var current = Current;
            _ranked = [.. members.OrderBy(member => BitConverter.ToUInt64(SHA256.HashData(Encoding.UTF8.GetBytes($"{node} {member}"))))];
            _position = current is not null && _ranked.IndexOf(current) is >= 0 and < PreferredCount and var rank ? rank : 0;
        }
    }

    /// <summary>Resets the failure count after the member has served a request.</summary>
    public void RecordSuccess()
    {
        lock (_gate)
            _failures = 0;
    }

    /// <summary>Moves to the next preferred member, because this one has refused a request.</summary>
    public void RecordRefusal(Address member)
    {
        lock (_gate)
        {
            _failures = 0;
            if (member == Current)
                _position = (_position + 1) % PreferredCount;
        }
    }

    public void RecordUnreachable(Address member)
    {
        lock (_gate)
        {
            if (member != Current)
                return;
            _failures++;
            _position = _failures < PreferredCount ? (_position + 1) % PreferredCount : Math.Max(_position + 1, PreferredCount);
        }
    }
}
