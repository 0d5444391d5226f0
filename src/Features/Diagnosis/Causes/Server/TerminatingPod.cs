using Fabric.Policy;
using static Fabric.Diagnosis.DiagnosisText;

namespace Fabric.Diagnosis.Causes;

/// <summary>The server's pod was terminating.</summary>
internal sealed class TerminatingPod() : Hypothesis(Symptom.Refused | Symptom.Unanswered | Symptom.Broken)
{
    protected override Verdict? Test(Case c)
    {
        if (c.Failure.Failures is not [var first, ..])
            return null;
        // A StatefulSet's next pod has the same name, so only the latest run of terminating states counts.
        var began = c.ServerStates.Where(state => state.At <= first.Time + Attempt.Tolerance).Reverse()
            .SkipWhile(state => !state.IsTerminating && first.Time - state.At < Attempt.Tolerance).TakeWhile(state => state.IsTerminating).LastOrDefault();
        if (began is null)
            return null;
        var workload = Workloads.FromPodName(began.Key);
        // The kubelet can stop the server before the agent hears of the deletion.
        var order = first.Time < began.At
            ? $"The first failure was at {Time(first.Time)}, and the node learned at {Time(began.At)} that {began.Key} was terminating."
            : $"{began.Key} began terminating at {Time(began.At)}, and the first failure was at {Time(first.Time)}.";
        var reason = first.IsAfterHandshake ? $"its connections break when a pod of {workload} terminates"
            : $"it connects to a pod of {workload} that is terminating";
        return (c.Explain((workload, first.IsAfterHandshake), reason) with { Evidence = [], Remedy = null })
            .Infer(order, first.Time - began.At < Attempt.Tolerance
            ? "The server stops at SIGTERM, before its clients and proxies have dropped its address. A preStop hook that sleeps avoids that."
            : "The client keeps using the pod until it is killed. The server should close its connections gracefully after SIGTERM.");
    }
}
