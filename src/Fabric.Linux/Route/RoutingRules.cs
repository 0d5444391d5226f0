using System.Net;
using Fabric.Linux.Interop;
using Fabric.Linux.Netlink;

namespace Fabric.Linux.Route;

/// <summary>Reads and changes routing rules.</summary>
public static class RoutingRules
{
    /// <summary>Lists all rules of IPv4 and IPv6, in the order in which the kernel tries them.</summary>
    public static IReadOnlyList<RoutingRule> ListRules(this RouteNetlink host)
    {
        try
        {
            return host.Socket.List("list rules", RuleMessage.Get, writer => writer.Put(new RouteMessage.Header()), RuleMessage.Parse);
        }
        catch (NetlinkException e) when (e.Errno == Errno.NotSupported)
        {
            // The kernel was built without policy routing.
            return [];
        }
    }

    /// <summary>Lists the caller's own rules. They equal those that it added, even if a later kernel reports further attributes.</summary>
    public static List<RoutingRule> ListOwnRules(this RouteNetlink host, Func<RoutingRule, bool> isOwn) =>
        [.. host.ListRules().Where(isOwn).Select(rule => rule with { HasUnknownSelectors = false })];

    /// <summary>Adds a rule; EEXIST when the same one exists.</summary>
    public static void AddRule(this RouteNetlink host, RoutingRule rule) =>
        Send(host, RuleMessage.New, NetlinkBatch.Create | NetlinkBatch.Exclusive, "add", rule);

    /// <summary>Deletes the first rule that has these properties, if there is one.</summary>
    public static void DeleteRule(this RouteNetlink host, RoutingRule rule) => Send(host, RuleMessage.Delete, 0, "delete", rule);

    /// <summary>Asks the kernel by which link it would send a UDP packet to each destination, as <c>ip route get</c> does.</summary>
    /// <returns>The link's index for each destination; 0 if the kernel would not send the packet.</returns>
    public static int[] FindOutputLinks(this RouteNetlink host, IPAddress source, IReadOnlyList<IPAddress> destinations, ushort port)
    {
        var (batch, links) = (new NetlinkBatch(), new int[destinations.Count]);
        foreach (var (index, destination) in destinations.Index())
        {
            var writer = batch.Add(RouteMessage.Get, 0, "get route", (_, body) => links[index] = RouteMessage.Parse(body, includeCloned: true)?.LinkIndex ?? 0,
                isIgnorable: _ => true);
            RouteMessage.WriteLookup(writer, destination, source, fibMatch: false);
            RouteMessage.WriteUdpPort(writer, port);
        }
        host.Execute(batch);
        return links;
    }

    private static void Send(RouteNetlink host, ushort type, ushort flags, string verb, RoutingRule rule)
    {
        var batch = new NetlinkBatch();
        RuleMessage.Write(batch.Add(type, flags, $"{verb} routing rule {rule}", isIgnorable: e => type == RuleMessage.Delete && e.IsNotFound), rule);
        host.Execute(batch);
    }
}
