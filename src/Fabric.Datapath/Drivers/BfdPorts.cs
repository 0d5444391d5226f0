using System.Collections.Immutable;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.Ovsdb.OpenVSwitch;

namespace Fabric.Datapath.Drivers;

/// <summary>Manages the tunnel ports on which BFD monitors the paths to peers (RFC 5880).</summary>
/// <remarks>
/// Each peer has a port with the overlay's encapsulation and UDP port, but with a VNI that no network has. The port carries only BFD's packets, so no
/// flow refers to it, and pods' packets still use the one tunnel port. For incoming packets Open vSwitch prefers the port with remote_ip and key.
/// </remarks>
internal sealed class BfdPorts(OpenVSwitchDatabase db, BridgeEvent.BridgeConfigured bridge)
{
    /// <summary>
    /// After three lost packets a path counts as down. A node with 1,000 peers sends and receives 1,000 packets of 66 bytes per second.
    /// </summary>
    private const int BfdIntervalMilliseconds = 1_000;

    /// <summary>
    /// How many ports one call removes. Open vSwitch takes about 15 ms for each, one after the other, so a thousand at once would block pod setup
    /// for 15 s.
    /// </summary>
    private const int MaxRemovalsPerCall = 4;

    /// <inheritdoc cref="ISwitch.SyncBfdPortsAsync"/>
    public async Task<bool> ReconcileAsync(ImmutableArray<BfdPath> paths, CancellationToken cancellationToken)
    {
        var desired = paths.ToDictionary(p => NameOf(p.Peer).Value, StringComparer.Ordinal);
        var owned = db.View.Interfaces.Values.Where(i => i.ExternalIds.ContainsKey(ExternalIds.Peer)
            && i.ExternalIds.GetValueOrDefault(ExternalIds.Owner) == bridge.Bridge).ToArray();
        var kept = owned.Where(i => desired.TryGetValue(i.Name, out var path) && BridgeSetup.Matches(i, SpecOf(path, (int)(i.OfPortRequest ?? 0))))
            .ToDictionary(i => i.Name, StringComparer.Ordinal);
        var stale = owned.Select(i => i.Name).Where(n => !kept.ContainsKey(n)).ToArray();
        await db.RemovePortsAsync(bridge.Bridge, [.. stale.Take(MaxRemovalsPerCall)], cancellationToken);
        var existing = owned.Select(i => i.Name).Except(stale.Take(MaxRemovalsPerCall)).ToHashSet(StringComparer.Ordinal);
        using var numbers = FreeNumbers(owned).GetEnumerator();
        var missing = ImmutableArray.CreateBuilder<PortSpec>();
        foreach (var (name, path) in desired)
        {
            if (!existing.Contains(name) && numbers.MoveNext())
                missing.Add(SpecOf(path, numbers.Current));
        }
        if (missing.Count > 0)
            await db.AddPortsAsync(bridge.Bridge, missing.ToImmutable(), cancellationToken);
        return stale.Length <= MaxRemovalsPerCall;
    }

    private static IEnumerable<int> FreeNumbers(IEnumerable<InterfaceRow> existing)
    {
        var taken = existing.Select(i => i.OfPortRequest).ToHashSet();
        for (int number = Bridge.FirstBfdOfPort; number <= Messages.OfPort.Max; number++)
        {
            if (!taken.Contains(number))
                yield return number;
        }
    }

    /// <summary>The port's name: <c>fabp</c> and 11 hex digits of the peer name's SHA-256, because interface names have at most 15 characters.</summary>
    private static InterfaceName NameOf(NodeName peer) =>
        new("fabp" + Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(peer.Value)))[..11]);

    private static string Text(int number) => number.ToString(CultureInfo.InvariantCulture);

    private PortSpec SpecOf(BfdPath path, int ofPort)
    {
        var ids = ImmutableSortedDictionary<string, string>.Empty
            .Add(ExternalIds.Owner, bridge.Bridge)
            .Add(ExternalIds.Peer, path.Peer.Value);
        var options = ImmutableSortedDictionary<string, string>.Empty
            .Add("remote_ip", path.Remote.ToString())
            .Add("local_ip", path.Local.ToString())
            .Add("key", Vni.Bfd.ToString());
        if (bridge.Overlay != OverlayKind.Gre)
            options = options.Add("dst_port", Text(bridge.OverlayPort));
        return new PortSpec(NameOf(path.Peer).Value)
        {
            Type = TunnelPortSpec.TypeOf(bridge), Options = options, OfPortRequest = ofPort, PortExternalIds = ids, InterfaceExternalIds = ids,
            Bfd = ImmutableSortedDictionary<string, string>.Empty
                .Add("enable", "true").Add("min_rx", Text(BfdIntervalMilliseconds)).Add("min_tx", Text(BfdIntervalMilliseconds)),
        };
    }
}
