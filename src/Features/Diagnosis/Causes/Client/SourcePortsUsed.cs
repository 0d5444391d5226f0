using Fabric.FlowRecords;

namespace Fabric.Diagnosis.Causes;

/// <summary>Says what holds the client's source ports.</summary>
internal sealed class SourcePortsUsed() : Hypothesis(Symptom.NoSourcePort)
{
    protected override Verdict? Test(Case c)
    {
        if (c.TargetErrors.FindLast(error => error.Limit > 0) is not { } ports)
            return null;
        var used = $"All {ports.Limit:N0} ports of its range are used by connections to {ports.Peer}, port {ports.Port}";
        return ports.Kind == NetworkErrorKind.SourcePortsOpen ? c.Failure.Infer($"{used}, which are still open.", "The client leaks connections.")
            : c.Failure.Infer($"{used}, most of them closed and in the state TIME_WAIT.", "The client opens a new connection for each request.");
    }
}
