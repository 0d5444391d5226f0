using Fabric.Messages;
using static Fabric.Diagnosis.DiagnosisText;

namespace Fabric.Diagnosis.Causes;

/// <summary>The Pod's hostAliases give the destination's name another address.</summary>
internal sealed class HostAliases() : Hypothesis(Symptom.Idle)
{
    /// <returns>Null unless the Pod's spec has an address for a name of the destination.</returns>
    public static (string Name, IpAddress Address)? Find(PodRecord? pod, ResolvedEndpoint target) => (
        from entry in NameSettings.Split(pod?.Names?.HostAliases)
        let parts = entry.Split('=', 2)
        let address = IpAddress.ParseOrNull(parts[^1])
        where address is not null && (target.Domain is { } domain ? parts[0] == domain
            : target.Service is { Versions: [.., var last] } && ClusterName.Means(parts[0], pod!.Namespace, last.Service))
        select ((string, IpAddress)?)(parts[0], address.Value)).FirstOrDefault();

    protected override Verdict? Test(Case c)
    {
        if (c.Plan.Role != PlanRole.Connection || c.Route.HasAttempts || Find(c.ClientPod, c.Plan.Connection.Target) is not var (name, address)
            || c.Plan.HasAddress(address))
            return null;
        var attempts = c.RecentAttempts.FindAll(attempt => attempt.Flow.RequestedAddress == address);
        var reason = $"the hostAliases of its Pod give {name} the address {address}";
        // Outside the cluster, the alias may be the right address.
        if (c.Plan.Connection.Target.Service is null && attempts.TrueForAll(attempt => attempt.IsSuccess))
            return new Observation($"{Sentence(reason)} Ask about that address.");
        string[] evidence = attempts is [.., var last] ? [$"Its last attempt to that address {(last.IsSuccess ? "succeeded" : "failed")} at {Time(last.Time)}."]
            : [];
        return c.Explain((name, address), reason, evidence).Since(c.Route.Client.Period.From) with
        {
            Cause = Cause.OtherAddress, Leg = null, Failures = [.. attempts.Where(attempt => !attempt.IsSuccess)],
            Remedy = new Remedy("Remove or correct the entry of hostAliases in the pod's template."),
        };
    }
}
