using System.Collections.Immutable;
using Fabric.Agent.Features;
using Fabric.Datapath.Drivers;
using Fabric.Entities;
using Fabric.Linux.Nftables;
using Fabric.Linux.Route;
using Fabric.Messages;

namespace Fabric.Node.Install;

/// <summary>Removes Fabric's kernel state: host-side veths, nftables tables, and the features' devices, addresses and routes.</summary>
internal sealed class KernelCleanup(IEnumerable<HostCleanup> features) : IDisposable
{
    private static readonly string[] Tables = ["inet fabric", "netdev fabric"];

    private readonly RouteNetlink _host = RouteNetlink.Open();

    /// <summary>The existing pod interfaces. The kernel deletes a veth pair together with the pod's network namespace.</summary>
    public ImmutableArray<AttachmentId> Attachments => [.. _host.ListLinks().Where(l => l.Group != LinkReaper.RemovalGroup)
        .Select(l => LinkAlias.TryParse(l.Alias, out var id) || LinkAlias.TryParseRepresentor(l.Alias, out id) ? id : null).OfType<AttachmentId>()];

    /// <summary>Whether the gateway device exists. It is deleted with its bridge.</summary>
    public bool HasGateway => _host.FindLink(GatewayLayout.Device.Value) is not null;

    /// <exception cref="Linux.Netlink.NetlinkException">The kernel refuses to delete a link or an address.</exception>
    /// <exception cref="NftablesException">The kernel refuses to delete a table.</exception>
    public void Remove(Action<string> report)
    {
        foreach (var link in _host.ListLinks().Where(IsFabricLink))
        {
            if (_host.DeleteLink(link.Index))
                report($"link {link.Name} removed");
        }
        // Keep SR-IOV devices, and clear only their aliases. A virtual function returns to the host when its pod's namespace is deleted.
        foreach (var link in _host.ListLinks().Where(l => LinkAlias.TryParseRepresentor(l.Alias, out _) || LinkAlias.TryParseFunction(l.Alias, out _)))
            _host.ChangeLink(link.Index, new LinkChange { Alias = "" });
        foreach (var change in features.SelectMany(feature => feature.RemoveRoutes(_host)))
            report(change);
        using var nftables = Nftables.Open();
        var existingTables = nftables.Run("list tables").Split('\n').Select(line => line.Trim()).ToHashSet(StringComparer.Ordinal);
        foreach (var table in Tables.Concat(features.SelectMany(feature => feature.Tables)).Where(t => existingTables.Contains($"table {t}")))
        {
            nftables.Run($"delete table {table}");
            report($"nftables' table {table} removed");
        }
    }

    public void Dispose() => _host.Dispose();

    private bool IsFabricLink(Link link) =>
        LinkAlias.TryParse(link.Alias, out _)
            || link.Group is LinkReaper.RemovalGroup or LinuxKernel.HostGroup
                || features.Any(feature => feature.LinkGroups.Contains(link.Group));
}
