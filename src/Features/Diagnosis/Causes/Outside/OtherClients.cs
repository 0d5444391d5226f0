using Fabric.Policy;

namespace Fabric.Diagnosis.Causes;

/// <summary>
/// The recent attempts of the cluster's other clients to addresses outside the pod network. What works beside a failure says what it depends on.
/// </summary>
internal static class OtherClients
{
    /// <summary>The number of other nodes whose clients are compared with the failing one.</summary>
    private const int MaxNodes = 8;

    /// <returns>Null unless the failure is ongoing and lies beyond the client's node. Other clients' traffic is also hidden from a team.</returns>
    public static async Task<List<Attempt>?> ReadAsync(Case c)
    {
        if (c is not { ExitNode: { } node, IsOngoing: true, Source: { Team: null } source, LastAttempt.IsProbe: false })
            return null;
        var nodes = source.Nodes.Where(other => other.LeftAt is null && source.IsLive).Select(other => other.Name).Take(MaxNodes).Append(node);
        var recent = source.Range with { Since = source.EndTime - Attempt.MaxGap };
        return [.. Attempt.Extract(await source.QueryAsync(nodes, EvidenceRoutes.Attempts, _ => recent), recent).Where(a =>
            a.Flow is { Lookup: null, Target.Kind: not TrafficEndKind.Pod } && a.Node == a.Flow.Source.Node && a.Protocol == c.Route.Protocol)];
    }

    /// <summary>Those to the failing address and port, oldest first.</summary>
    public static async Task<List<Attempt>> ToTargetAsync(Case c) =>
        (await ReadAsync(c))?.FindAll(a => (a.Flow.Target.Address, a.Flow.Port) == (c.Leg!.Address, c.Leg.Port) && a.Flow.Source.Address != c.Route.Source)
            ?? [];
}
