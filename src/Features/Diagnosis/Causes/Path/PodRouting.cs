using Fabric.Messages;

namespace Fabric.Diagnosis.Causes;

/// <summary>The interface, the address, a route or a neighbor entry inside the client's or the server's pod is wrong.</summary>
internal sealed class PodRouting() : Hypothesis(Symptom.Idle | Symptom.Unsent | Symptom.Lost)
{
    protected override Verdict? Test(Case c)
    {
        // A sandbox with a kernel of its own leaves the namespace in any state.
        if (c.ClientView is { } ofClient && c.ClientPod?.RuntimeClass is null && FindFault(ofClient, c.Route.Source) is var (kind, fault))
        {
            // A pod may reach the outside through a VPN or a second network, and a VM takes its pod's address.
            var isOutside = c.Route.Frontends.IsEmpty && c.Leg?.Target.Node is null;
            var hasFailed = !c.IsWithoutFailure || c.Route.HasAttempts || kind != Fault.Address && !(kind == Fault.Device && isOutside);
            return hasFailed ? Explain(c, kind, $"its own pod {fault}", c.Route.Client.Pod!) with { Cause = Cause.InsidePod, Leg = null }
                : new Observation($"{c.Route.Client} {fault}, so Fabric can't see its attempts.");
        }
        if (c is { ServerView: { } ofServer, Leg.Target.Pod: { } server } && c.ServerStates.LastOrDefault()?.RuntimeClass is null
            && FindFault(ofServer, c.Leg.Address) is var (serverKind, serverFault))
            return Explain(c, (serverKind, c.Server), $"the pod of {c.Server} {serverFault}", server);
        return c.ClientView is not null && c.Is(Symptom.Unsent) ? new RuledOut("the pod's interface and routes") : null;
    }

    private static (Fault, string)? FindFault(NetworkView view, IpAddress own) => view switch
    {
        { Interface: null } => (Fault.Address, $"has lost its address {own}"),
        { IsInterfaceUp: false } => (Fault.Link, $"has its interface {view.Interface} down"),
        { Route.IsLocal: true } => view.Route.Target == own ? null : (Fault.Local, $"has the address {view.Route.Target} itself"),
        { Route.RejectedBy: { } rule } => (Fault.Route, $"rejects packets to {view.Route.Target} with its own route \"{rule}\""),
        { Route.Device: null } => (Fault.Route, $"has no route to {view.Route.Target}"),
        { Route: var route } when route.Device != view.Interface =>
            (Fault.Device, $"routes {route.Target} into {route.Device} (its route {route.Prefix}), and not to the pod network"),
        { Route.NextHop: { Mac: { } mac } hop } when mac != view.RouterMac =>
            (Fault.Neighbor, $"has a wrong{(hop.IsPermanent ? ", permanent" : "")} neighbor entry for {hop.Address} ({mac})"),
        _ => null,
    };

    private static Finding Explain(Case c, object subject, string reason, string pod) => c.Explain(subject, reason) with
    {
        Remedy = new Remedy($"Find the container of {pod} that changes its network, such as a VPN client. In the pod, this shows the state:",
            c.Route.Source.IsV6 ? "ip -6 address; ip -6 rule; ip -6 route; ip -6 neighbour" : "ip address; ip rule; ip route; ip neighbour"),
    };

    private enum Fault
    {
        Address,
        Link,
        Local,
        Route,
        Device,
        Neighbor,
    }
}
