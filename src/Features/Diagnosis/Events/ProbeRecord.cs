using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.Diagnosis;

/// <summary>The agent is about to send packets in a pod's name, for <c>fabric why --probe</c>.</summary>
/// <param name="User">As the command states it. The API server's audit log has the authenticated user of the exec request.</param>
/// <param name="Pod">Null for the node's own network.</param>
/// <param name="Targets">The addresses and resolvers that the command named.</param>
/// <param name="Name">The name that is looked up. The probe also connects to its addresses.</param>
public sealed record ProbeRecord(DateTimeOffset At, [property: Redact(Sensitive.Uid)] string User, [property: Redact(Sensitive.PodKey)] string? Pod,
    ImmutableArray<IpAddress> Targets, ushort Port, [property: Redact(Sensitive.Domain)] string? Name)
{
    public override string ToString() =>
        $"{User} probed {DiagnosisText.List(Targets.Select(target => $"{target}").Prepend(Name).OfType<string>())}, port {Port}, from {Pod ?? "the node"}";
}
