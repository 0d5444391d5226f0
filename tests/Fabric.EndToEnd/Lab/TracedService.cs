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
        // What comes from another node has that node's address, and is like everything that comes from outside.
        var isOutside = client.Node != asked;
        var isLocal = by == AskedAddress.Cluster ? IsInternalLocal : isOutside && IsExternalLocal;
        return Serving(isLocal ? asked : null).Select(e => $"{e.Name} {SeenBy(e, client, asked, by)}").ToHashSet(StringComparer.Ordinal);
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
        var (isOutside, isHere) = (client.Node != asked, end.Node == asked);
        var nodeOfClient = client.Node?.Lab.Address.ToString();
        if (!end.IsPod && !isHere)
            return asked.Lab.Address.ToString();
        if (!isOutside && client.Address is { } pod)
            return pod;
        if (end.IsPod)
            return !isOutside ? Gateway(asked, 2) : isHere ? nodeOfClient ?? client.Address! : Gateway(asked, 1);
        var keepsAddresses = isOutside && IsExternalLocal && !Serving(asked).Exists(e => e.IsPod)
            && (by == AskedAddress.Other || (by == AskedAddress.Balancer && !HasRanges));
        return keepsAddresses ? nodeOfClient ?? client.Address! : Host;
    }

    private static string Gateway(EndToEndNode node, int host) => KubernetesLab.PodCidrOf(node).Replace("0/24", $"{host}", StringComparison.Ordinal);
}
