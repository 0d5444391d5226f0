using System.Collections.Immutable;

namespace Fabric.Encryption.Agent;

/// <summary>Notices when the host's firewall drops all tunnel packets of a WireGuard device.</summary>
/// <remarks>Lives on the event loop.</remarks>
internal sealed class FirewallMonitor(TimeProvider time)
{
    /// <summary>
    /// The readings needed to report drops. A single reading may catch a packet in flight between the counters before and after the firewall.
    /// </summary>
    private const int MinReadings = 2;

    /// <summary>How long a drop is reported while idle, since only new traffic can show a fix. Exceeds TCP's retransmission interval.</summary>
    private static readonly TimeSpan DropLifetime = TimeSpan.FromMinutes(3);

    private Observation[] _observations = [];

    /// <summary>What is dropped, and the remedy; null if nothing is.</summary>
    public string? Fault => Array.Find(_observations, o => o.ReadingsWithDrops >= MinReadings) is { } found ? Explain(found.Count.Path) : null;

    public void Observe(ImmutableArray<FirewallCount> counts)
    {
        var previous = _observations.ToDictionary(o => o.Count.Path);
        _observations = [.. counts.Select(count => Next(previous.GetValueOrDefault(count.Path), count))];
    }

    private static string Explain(FirewallPath path) => path switch
    {
        { Stage: FirewallStage.Prerouting } =>
            $"the host's firewall drops the decrypted {(path.IsV6 ? "IPv6" : "IPv4")} packets from {path.Device} before routing: "
            + $"exempt {WireGuardLayout.DevicePrefix}* from its reverse path filter{(path.IsV6 ? " (firewalld: IPv6_rpfilter=no)" : "")}",
        { Stage: FirewallStage.Input } =>
            $"the host's firewall drops the decrypted packets from {path.Device}: accept input from the interfaces {WireGuardLayout.DevicePrefix}*",
        _ => $"the host's firewall drops the tunnel packets to {path.Device}: accept output to the interfaces {WireGuardLayout.DevicePrefix}*",
    };

    private Observation Next(Observation? previous, FirewallCount count)
    {
        if (previous is null || count.Passed != previous.Count.Passed)
            return new Observation(count);
        if (count.Entered > previous.Count.Entered)
            return new Observation(count, previous.ReadingsWithDrops + 1, time.GetTimestamp());
        return time.GetElapsedTime(previous.LastDrop) < DropLifetime ? previous with { Count = count } : new Observation(count);
    }

    /// <param name="ReadingsWithDrops">The number of readings with drops since a packet last passed.</param>
    private sealed record Observation(FirewallCount Count, int ReadingsWithDrops = 0, long LastDrop = 0);
}
