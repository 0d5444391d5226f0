using Fabric.Messages;
using static Fabric.Diagnosis.DiagnosisText;

namespace Fabric.Diagnosis.Causes;

/// <summary>Fabric itself has refused to give the destination's pod a network.</summary>
internal sealed class RefusedAttachment() : Hypothesis(Symptom.NoTarget)
{
    public override async Task<Verdict?> TestAsync(Case c)
    {
        var selected = await UnreadyEndpoints.SelectedAsync(c);
        var unstarted = c.Plan.Connection.Target.Instances.Where(end => end.Addresses.IsEmpty).ToList();
        var keys = selected.Select(pod => pod.State.Key).Concat(unstarted.Select(end => end.Pod)).ToHashSet();
        var nodes = selected.Select(pod => pod.Node).Concat(unstarted.Select(end => end.Node)).OfType<NodeName>().Concat(c.Facts.Nodes.Keys);
        var refusals = from node in await c.Source.QueryAsync(nodes, EvidenceRoutes.Node, _ => c.Source.Range)
                       from pod in node.Value.RefusedPods
                       where keys.Contains(pod.Key) || !c.IsOngoing && c.Failure.Period.Contains(pod.At) && IsSelected(pod, UnreadyEndpoints.ServiceOf(c))
                       // A later ADD may have succeeded.
                       where !node.Value.Pods.Any(started =>
                           started.Pod == pod.Key && started.Period.From > pod.At && started.Period.From < c.Span.To - Facts.CurrentTime)
                       orderby pod.At
                       select (Node: node.Key, Pod: pod);
        if (refusals.LastOrDefault() is not (var refuser, { } refused))
            return null;
        return UnreadyEndpoints.Explain(c, refuser, $"Fabric on {refuser} refuses to give its pod a network",
            $"At {Time(refused.At)}, {refused.Key}: {refused.Message}")
            with { Remedy = PodText.Events(refused.Key) };
    }

    private static bool IsSelected(RefusedPod pod, ServiceRecord? service) =>
        service is { Selector: { } selector } && service.Namespace == pod.Namespace && !selector.Split(',').Except(pod.Labels.Split(',')).Any();
}
