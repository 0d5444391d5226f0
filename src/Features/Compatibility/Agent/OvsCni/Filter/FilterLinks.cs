using Fabric.Datapath.Drivers;
using Fabric.Linux;
using Fabric.Linux.Netlink;
using Fabric.Linux.Nftables;
using Fabric.Linux.Route;
using Fabric.Ovs.Ovsdb.OpenVSwitch;

namespace Fabric.Compatibility.Agent;

/// <summary>The veth pairs that join filter bridges to mirrored ports. Open vSwitch mirrors no packet that crosses a patch.</summary>
/// <param name="host">The network namespace of the devices.</param>
internal sealed class FilterLinks(NetworkNamespace host)
{
    public const uint Group = 0xFABB;

    /// <summary>The pair must never be the narrowest link, whatever the MTU of the pod's device.</summary>
    private const int MtuBytes = ushort.MaxValue;

    /// <summary>The databases that had no pair at the last listing. Most nodes never have one.</summary>
    private readonly HashSet<string> _withoutLinks = [];

    /// <summary>Creates the missing pairs, and sets them up.</summary>
    public Task EnsureAsync(string database, IReadOnlyList<(FilterBridge Filter, bool IsUserspace)> pairs, CancellationToken cancellationToken)
    {
        if (pairs.Count == 0)
            return Task.CompletedTask;
        _withoutLinks.Remove(database);
        return RunAsync("join a filter bridge to a mirrored port", (links, drop) =>
        {
            foreach (var (filter, isUserspace) in pairs.Where(pair => links.FindLink(pair.Filter.UserEnd) is not { IsLowerUp: true }))
            {
                if (links.FindLink(filter.UserEnd) is null)
                {
                    links.CreateVeth(
                        new VethPair { Name = filter.UserEnd, PeerName = filter.NetworkPort, MtuBytes = MtuBytes, Group = Group, PeerGroup = Group });
                }
                foreach (var end in (string[])[filter.NetworkPort, filter.UserEnd])
                {
                    if (isUserspace)
                        drop.Add(end);
                    links.ChangeLink(links.FindLink(end)!.Index, new LinkChange { Alias = AliasOf(database), WithoutLinkLocal = true, Up = true });
                }
            }
            return pairs.Count;
        }, cancellationToken);
    }

    public bool MayHaveAny(string database) => !_withoutLinks.Contains(database);

    /// <summary>Deletes the pairs that the database's bridges no longer use.</summary>
    public async Task PruneAsync(string database, OpenVSwitchView view, CancellationToken cancellationToken)
    {
        var remaining = await RunAsync("remove the links of filter bridges", (links, drop) =>
        {
            var byUse = links.ListLinks().Where(link => link.Group == Group && link.Alias == AliasOf(database))
                .ToLookup(link => view.Interfaces.GetValueOrDefault(link.Name) is { Type: "" }, link => link.Name);
            foreach (var unused in byUse[false])
            {
                links.DeleteLink(unused);
                drop.Remove(unused);
            }
            return byUse[true].Count();
        }, cancellationToken);
        if (remaining == 0)
            _withoutLinks.Add(database);
    }

    private static string AliasOf(string database) => $"filter bridge link {database}".TrimEnd();

    private Task<int> RunAsync(string operation, Func<RouteNetlink, IngressDrop, int> work, CancellationToken cancellationToken) => Task.Run(() =>
    {
        try
        {
            using var links = RouteNetlink.OpenIn(host);
            using var drop = IngressDrop.OpenIn(host);
            return work(links, drop);
        }
        catch (Exception e) when (e is NetlinkException or SystemCallException)
        {
            throw new SwitchException(operation, e.Message, isTransient: true, e);
        }
    }, cancellationToken);
}
