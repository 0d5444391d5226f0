using Fabric.Linux.Netlink;

namespace Fabric.Linux.Route;

public sealed partial class RouteNetlink
{
    /// <summary>Lists every link of the namespace, in the kernel's order.</summary>
    public IReadOnlyList<Link> ListLinks() => _socket.List(
        "list links", LinkMessage.Get, LinkMessage.WriteList, static body => LinkMessage.Parse(body));

    /// <summary>Returns the link of this name, or null when there is none.</summary>
    public Link? FindLink(string name) => Find(0, name, $"get link {name}");

    /// <summary>Returns the link of this index, or null when there is none.</summary>
    public Link? FindLink(int index) => Find(index, null, $"get link {index}");

    /// <summary>Creates a veth pair, with the peer directly in its namespace, and returns this end. Both ends are down.</summary>
    /// <remarks>The kernel ignores an alias at creation and refuses an address generation mode; set both with
    /// <see cref="ChangeLink(int, LinkChange)"/>.</remarks>
    public Link CreateVeth(VethPair pair)
    {
        Link? link = null;
        var batch = new NetlinkBatch();
        LinkMessage.WriteVeth(
            batch.Add(LinkMessage.New, NetlinkBatch.Create | NetlinkBatch.Exclusive, DescribeCreate(pair)), pair);
        // Read the link in the same sendmsg, so that nothing can rename it in between.
        LinkMessage.WriteGet(
            batch.Add(LinkMessage.Get, 0, $"get link {pair.Name}", (_, body) => link = LinkMessage.Parse(body)),
            0, pair.Name);
        _socket.Execute(batch);
        GC.KeepAlive(pair.PeerNamespace);
        return link ?? throw new NetlinkException($"get link {pair.Name}", Interop.Errno.BadMessage);
    }

    /// <summary>Changes a link. The kernel applies the properties one after the other, so a failure may leave some of them changed.</summary>
    public void ChangeLink(int index, LinkChange change)
    {
        var batch = new NetlinkBatch();
        if (change.WithoutLinkLocal)
            LinkMessage.DisableLinkLocal(batch, index);
        LinkMessage.WriteChange(batch.Add(LinkMessage.Set, 0, $"change link {index}"), index, change);
        _socket.Execute(batch);
        GC.KeepAlive(change.Namespace);
    }

    /// <summary>Deletes a link, and with a veth its peer. About 20 ms, spent in the kernel.</summary>
    /// <returns>False when there was none.</returns>
    public bool DeleteLink(int index) => Delete($"delete link {index}", index, null);

    /// <inheritdoc cref="DeleteLink(int)"/>
    public bool DeleteLink(string name) => Delete($"delete link {name}", 0, name);

    /// <summary>Deletes every link of a group of this namespace in one step: 100 veths take about 40 ms.</summary>
    /// <param name="group">The link group. Must not be 0, the default group of all links.</param>
    /// <returns>False when the group was empty.</returns>
    public bool DeleteGroup(uint group)
    {
        ArgumentOutOfRangeException.ThrowIfZero(group);
        try
        {
            Request(LinkMessage.Delete, 0, $"delete links of group {group}",
                writer => LinkMessage.WriteDeleteGroup(writer, group));
            return true;
        }
        catch (NetlinkException exception) when (exception.IsNotFound)
        {
            return false;
        }
    }

    internal static string DescribeCreate(VethPair pair) =>
        $"create veth {pair.Name} with peer {pair.PeerName} in {pair.PeerNamespace?.Name ?? "the same namespace"}";

    private Link? Find(int index, string? name, string operation)
    {
        Link? link = null;
        var batch = new NetlinkBatch();
        LinkMessage.WriteGet(
            batch.Add(LinkMessage.Get, 0, operation, (_, body) => link = LinkMessage.Parse(body)), index, name);
        try
        {
            _socket.Execute(batch);
        }
        catch (NetlinkException exception) when (exception.IsNotFound)
        {
            return null;
        }
        return link;
    }

    private bool Delete(string operation, int index, string? name)
    {
        try
        {
            Request(LinkMessage.Delete, 0, operation, writer => LinkMessage.WriteDelete(writer, index, name));
            return true;
        }
        catch (NetlinkException exception) when (exception.IsNotFound)
        {
            return false;
        }
    }
}
