using Fabric.Policy;

namespace Fabric.Diagnosis.Causes;

/// <summary>IPv4 connections from the node to the outside work, and no IPv6 connection does.</summary>
internal sealed class NoIpv6() : Hypothesis(Symptom.Unanswered)
{
    public override async Task<Verdict?> TestAsync(Case c)
    {
        if (c is not { Route.Source.IsV6: true, HasWorked: false, Leg.Target.Node: null } || await OtherClients.ReadAsync(c) is not { } attempts)
            return null;
        var node = c.Route.Client.Node;
        var outside = attempts.FindAll(a => a.IsSuccess && a.Node == node && a.Flow.Target.Kind == TrafficEndKind.External);
        var fact = $"No IPv6 connection from {node} to the outside has succeeded in that time";
        return outside.Exists(a => a.Flow.Source.Address.IsV6) ? null : outside.Count == 0 ? new Observation($"{fact}.")
            : c.Failure.Infer($"{fact}, and IPv4 connections have.", $"The network beyond {node} lacks IPv6 connectivity, or admits only IPv4.");
    }
}
