namespace Fabric.EndToEnd;

/// <summary>Somebody who answers for a Service.</summary>
/// <param name="Node">Where it runs.</param>
/// <param name="IsPod">Whether it has a pod's network; else it has the node's own.</param>
/// <param name="State">Of its endpoint.</param>
internal sealed record ServingEnd(string Name, string Address, EndToEndNode Node, bool IsPod, ServingState State);

internal enum ServingState
{
    Absent,
    Ready,
    Terminating,
    NotReady,
}

/// <summary>By which of its addresses a Service is asked.</summary>
internal enum AskedAddress
{
    Cluster,
    Balancer,

    /// <summary>A node's, by the node port, or one of <c>externalIPs</c>.</summary>
    Other,
}

/// <summary>Somebody who asks a Service.</summary>
/// <param name="Node">Where it runs; null: on a machine outside.</param>
/// <param name="Address">A pod's or the machine's; null: it is the node itself.</param>
internal sealed record AskingEnd(string Name, EndToEndNode? Node, string? Address);

/// <summary>
/// The answers that a LoadBalancer Service may give, according to the API reference and docs/reference/service-behavior.md.
/// It shares no code with the code under test.
/// </summary>
internal sealed record TracedService(bool IsInternalLocal, bool IsExternalLocal, bool HasRanges, IReadOnlyList<ServingEnd> Ends)
{
    private const string Host = "169.254.1.3";

    /// <param name="asked">The node that leads the client to an endpoint.</param>
    /// <returns>The answers, as <c>NAME ADDRESS</c> with the address that the server sees; none: nobody serves.</returns>
    public IReadOnlySet<string> AnswersTo(AskingEnd client, EndToEndNode asked, AskedAddress by)
    {
        // The external traffic policy applies to a client of another node too.
        var isOutside = client.Node != asked;
        var isLocal = by == AskedAddress.Cluster ? IsInternalLocal : isOutside && IsExternalLocal;
        // A pod's own node chooses for it, and knows another node's terminating endpoints only while none is ready.
        var serving = isLocal && isOutside && IsPod(client) ? Serving(null).FindAll(e => e.Node == asked) : Serving(isLocal ? asked : null);
        return serving.Select(e => $"{e.Name} {SeenBy(e, client, asked, by)}").ToHashSet(StringComparer.Ordinal);
    }

    public override string ToString() => $"a Service with internalTrafficPolicy {(IsInternalLocal ? "Local" : "Cluster")}, externalTrafficPolicy "
        + $"{(IsExternalLocal ? "Local" : "Cluster")}, {(HasRanges ? "" : "no ")}loadBalancerSourceRanges, {string.Join(", ", Ends.Select(e => $"{e.Name} {e.State}"))}";

    /// <param name="at">Null: everywhere.</param>
    private List<ServingEnd> Serving(EndToEndNode? at)
    {
        var near = Ends.Where(e => at is null || e.Node == at).ToList();
        var ready = near.FindAll(e => e.State == ServingState.Ready);
        return ready.Count > 0 ? ready : near.FindAll(e => e.State == ServingState.Terminating);
    }

    private string SeenBy(ServingEnd end, AskingEnd client, EndToEndNode asked, AskedAddress by)
    {
        if (IsPod(client))
            return end.IsPod || end.Node == client.Node ? client.Address! : client.Node!.Lab.Address.ToString();
        var (isOutside, isHere) = (client.Node != asked, end.Node == asked);
        var nodeOfClient = client.Node?.Lab.Address.ToString();
        if (!end.IsPod && !isHere)
            return asked.Lab.Address.ToString();
        if (end.IsPod)
            return isOutside ? nodeOfClient ?? client.Address! : HostIdentityOf(asked);
        var keepsAddresses = isOutside && IsExternalLocal && !Serving(asked).Exists(e => e.IsPod)
            && (by == AskedAddress.Other || (by == AskedAddress.Balancer && !HasRanges));
        return keepsAddresses ? nodeOfClient ?? client.Address! : Host;
    }

    private static bool IsPod(AskingEnd client) => client is { Node: not null, Address: not null };

    private static string HostIdentityOf(EndToEndNode node) => KubernetesLab.PodCidrOf(node).Replace("0/24", "2", StringComparison.Ordinal);
}
